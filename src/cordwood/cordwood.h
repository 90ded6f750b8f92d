// Cordwood as a library: Kafka logs, or a whole broker, inside your program. Link cordwood::cordwood; see
// docs/reference/embedding.md.
//
//   cordwood::Store store = TRY(cordwood::Store::open("data"));
//   cordwood::Log log = TRY(store.open_log("orders", {{"retention.ms", "86400000"}}));
//   TRY(log.append({.key = "order-1", .value = "2 apples"}));
//   for (const auto& record : log.read()) {
//     if (!record) return record.error();
//     use(record->offset, record->key, record->value);
//   }
//   return store.close();
//
// Functions that can fail return a Result (base/result.h). TRY yields its value, or returns its error from the calling
// function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <initializer_list>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"

namespace cordwood {

class Logger;  // base/log.h

namespace embedding {
class ClusterEngine;
class Engine;
class LogHandle;
class RecordCursor;
}  // namespace embedding

// Topic or broker settings with Kafka's names and values, such as {"cleanup.policy", "compact"}.
using Settings = std::map<std::string, std::string>;

// The codec of an appended batch. A topic's compression.type overrides it.
enum class Compression : std::uint8_t { none, gzip, snappy, lz4, zstd };

struct RecordHeader {
  std::string key = {};
  std::optional<std::string> value = {};
  bool operator==(const RecordHeader&) const = default;
};

// A record to append. Keys and values are any bytes, and are not copied before the append. An absent one is Kafka's
// null, which differs from an empty one. In a compacted topic, a null value deletes its key.
struct NewRecord {
  std::optional<std::string_view> key = {};
  std::optional<std::string_view> value = {};
  std::vector<RecordHeader> headers = {};
  std::optional<TimestampMs> timestamp = {};  // Milliseconds since 1970. The default is the time of the append.
};

// A record that was read. It owns its contents.
struct Record {
  Offset offset;
  TimestampMs timestamp;  // kNoTimestamp if its producer gave none.
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<RecordHeader> headers;
  bool operator==(const Record&) const = default;
};

// A position in a log, and a range of Result<Record> from there to the end that the log has when the loop starts.
//
// It sees what a read_committed consumer sees: no transaction markers, no aborted records, and nothing from the first
// open transaction on. A failure is the last element of the loop, and leaves the position unchanged:
//   Errc::out_of_range  The position is beyond the end, or retention has deleted it.
//   Errc::corrupt       A batch does not match its checksum or format.
//   Errc::closed        The store was closed, the topic was deleted, or the disk has failed.
//
// Looping again continues after the last record, also after a `break`, and sees what has been appended since.
// Thread safety: one thread at a time. Readers and appends do not wait for each other.
class Reader {
 public:
  // An element stays valid until the iterator is incremented. Copy the Record to keep it.
  class Iterator {
   public:
    using value_type = Result<Record>;
    using difference_type = std::ptrdiff_t;

    const Result<Record>& operator*() const { return *current_; }
    Iterator& operator++();
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return current_ == nullptr; }

   private:
    friend class Reader;
    explicit Iterator(embedding::RecordCursor& cursor);

    embedding::RecordCursor* cursor_;
    const Result<Record>* current_;
  };

  Reader(Reader&&) noexcept;
  Reader& operator=(Reader&&) noexcept;
  ~Reader();

  Iterator begin();
  static std::default_sentinel_t end() { return {}; }

  // The offset at which reading continues. Save it to resume later with Log::read_from().
  Offset position() const;

 private:
  friend class Log;
  explicit Reader(std::unique_ptr<embedding::RecordCursor> cursor);

  std::unique_ptr<embedding::RecordCursor> cursor_;
};

// One partition of a topic. Copies refer to the same partition.
// Thread safety: safe for all threads.
class Log {
 public:
  // Appends one record and returns its offset. Readers see it at once. It survives a crash of the process, but it
  // survives a power cut only after flush(), or if the topic has flush.messages=1. Errors:
  //   Errc::invalid   The topic does not accept the timestamp, or it is compacted and the record has no key.
  //   Errc::limit     The batch is larger than max.message.bytes or segment.bytes.
  //   Errc::no_space  The disk is full or nearly full. Nothing was appended, and a later append may succeed.
  //   Errc::io        The disk has failed. Later calls fail with Errc::closed.
  Result<Offset> append(const NewRecord& record) const;

  // Appends all records as one batch with consecutive offsets, or none of them. Returns the first offset, or
  // end_offset() if there are no records. This is much faster than separate appends. Errors are those of append().
  Result<Offset> append_batch(std::span<const NewRecord> records, Compression compression = Compression::none) const;
  Result<Offset> append_batch(std::initializer_list<NewRecord> records,
                              Compression compression = Compression::none) const {
    return append_batch(std::span(records), compression);
  }

  // Returns when every record that was appended before the call is on the disk.
  Result<void> flush() const;

  // Reads from the oldest record.
  Reader read() const;
  // Reads from `offset`, or from the next record if compaction has removed that one.
  Reader read_from(Offset offset) const;
  // Reads from the first record whose timestamp is at least `time`, or from the end if there is none. Later records may
  // have earlier timestamps.
  Reader read_since(TimestampMs time) const;

  // The lowest offset that can be read. Retention raises it.
  Offset start_offset() const;
  // The offset that the next record will get.
  Offset end_offset() const;

 private:
  friend class Store;
  explicit Log(std::shared_ptr<const embedding::LogHandle> handle);

  std::shared_ptr<const embedding::LogHandle> handle_;
};

struct StoreOptions {
  // Broker settings, as in server.properties. They are not saved in the directory, so pass them every time.
  Settings settings = {};
  // Receives the engine's log lines, and must outlive the store. By default, warnings and errors go to stderr.
  Logger* logger = nullptr;
};

// A data directory with its topics. It has the same files as a broker's, and is locked while it is open. Retention,
// compaction and checkpoints run on background threads. A store opens no network port.
//
// Copies refer to the same store. It closes when close() is called, or when the last Store, Log and Reader is
// destroyed. Thread safety: safe for all threads.
class Store {
 public:
  // Creates the directory if necessary, and recovers its logs if it was not closed cleanly.
  // Errors: Errc::locked if a store or broker has it open; Errc::invalid for a bad setting; Errc::io.
  static Result<Store> open(const std::filesystem::path& directory, const StoreOptions& options = {});

  // Returns partition 0 of `topic`, and creates the topic with one partition if it does not exist. `settings` are saved
  // with the topic, and those that are not named keep their values. Kafka's default retention.ms deletes records after
  // seven days. Errors: Errc::invalid for a bad name or setting, or for one of Kafka's internal topics. Nothing is
  // changed then.
  Result<Log> open_log(std::string_view topic, const Settings& settings = {}) const;

  // Creates a topic with several partitions, or applies `settings` if it exists with that many.
  // Errors: Errc::exists if it has another number of partitions; those of open_log().
  Result<void> create_topic(std::string_view topic, std::int32_t partitions, const Settings& settings = {}) const;

  // Returns a partition of an existing topic, and changes nothing. Errors: Errc::not_found.
  Result<Log> open_partition(std::string_view topic, std::int32_t partition) const;

  // Waits for running calls, flushes every log and unlocks the directory. Later calls on the store and its logs fail
  // with Errc::closed, and so do readers once their buffers are empty. Closing twice is harmless. Without this call, a
  // failure to flush can only be logged.
  Result<void> close() const;

 protected:
  explicit Store(std::shared_ptr<embedding::Engine> engine);

 private:
  std::shared_ptr<embedding::Engine> engine_;
};

// A store that also serves Kafka clients. They and the store's logs see each other's records. close() stops it.
class EmbeddedBroker : public Store {
 public:
  // Listens on a free port of 127.0.0.1, unless the setting `listeners` says otherwise. Requests succeed when this
  // returns. Errors: those of Store::open(), and a port that is in use.
  static Result<EmbeddedBroker> start(const std::filesystem::path& directory, const StoreOptions& options = {});

  // "HOST:PORT" of the first listener, for a client's bootstrap.servers.
  const std::string& bootstrap_servers() const { return bootstrap_servers_; }

 private:
  explicit EmbeddedBroker(const std::shared_ptr<embedding::Engine>& engine);

  std::string bootstrap_servers_;
};

// Several brokers and a controller in this process, with real replication over loopback, for tests of Kafka clients.
// The brokers have the ids 1 to `brokers`. Topics get up to three replicas unless their creator or a setting says
// otherwise.
//
// Copies refer to the same cluster. It stops when close() is called, or when the last copy is destroyed.
// Thread safety: safe for all threads.
class EmbeddedCluster {
 public:
  // Keeps the data in subdirectories of `directory`, and opens what it finds there. Each broker listens on a free port
  // of 127.0.0.1, which it keeps across restarts. Requests succeed when this returns.
  // Errors: those of EmbeddedBroker::start(); Errc::invalid if the directory holds a single broker or more brokers.
  static Result<EmbeddedCluster> start(const std::filesystem::path& directory, std::int32_t brokers = 3,
                                       const StoreOptions& options = {});

  // The addresses of all brokers, for a client's bootstrap.servers.
  const std::string& bootstrap_servers() const;

  // These return when the other brokers know about the change, and succeed if there is nothing to do.
  // Errors: Errc::not_found for an unknown id; Errc::closed after close().
  //
  // A controlled shutdown: the broker hands its leaderships over first.
  Result<void> stop_broker(std::int32_t id) const;
  // As in a crash: nothing is handed over or flushed.
  Result<void> kill_broker(std::int32_t id) const;
  // The broker serves requests when this returns, but may still be catching up with the leaders.
  Result<void> start_broker(std::int32_t id) const;

  // Flushes every log and stops all brokers. Closing twice is harmless.
  Result<void> close() const;

 private:
  explicit EmbeddedCluster(std::shared_ptr<embedding::ClusterEngine> engine);

  std::shared_ptr<embedding::ClusterEngine> engine_;
};

}  // namespace cordwood
