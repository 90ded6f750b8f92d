// The bare server's topics: one file per partition, with no index, no segments and no recovery.
#pragma once

#include <sys/uio.h>

#include <cstdint>
#include <deque>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/uuid.h"
#include "flusher.h"
#include "net/unique_fd.h"

namespace cordwood::bench {

// A fetch of one partition that waits at the log end.
struct Waiter {
  std::shared_ptr<net::UniqueFd> socket;
  std::int32_t correlation_id = 0;
  std::int64_t offset = 0;
  std::int64_t max_bytes = 0;
};

// Thread safety: safe for all threads.
class Log {
 public:
  struct Range {
    int fd = -1;
    std::int64_t position = 0;
    std::int64_t size = 0;
    std::int64_t end_offset = 0;  // of the log
  };

  explicit Log(net::UniqueFd file) : file_(std::move(file)) {}

  // Sets the base offset of each batch and writes them with one call. Returns the fetches that were waiting.
  Result<std::vector<Waiter>> append(std::span<const iovec> batches);
  // Returns `max_bytes` from the batch at `offset`, but at least that batch. The position is computed, so this fails
  // unless all batches have the same size.
  Result<Range> locate(std::int64_t offset, std::int64_t max_bytes) const;
  // Keeps the waiter if it is at the log end. It never times out.
  bool wait_if_at_end(const Waiter& waiter);
  std::int64_t end_offset() const;

 private:
  net::UniqueFd file_;
  mutable std::mutex mutex_;
  std::int64_t size_ = 0;
  std::int64_t end_offset_ = 0;
  std::int64_t batch_bytes_ = 1;  // of the first batch
  std::int64_t batch_records_ = 1;
  bool is_uniform_ = true;
  std::vector<Waiter> waiters_;
};

struct BareTopic {
  std::string name;
  Uuid id;
  std::deque<Log> logs;
  std::deque<Flusher> flushers;  // one for each log, or none
};

// Where a batch is when it is acknowledged.
enum class Durability : std::uint8_t { page_cache, disk };

// Thread safety: safe for all threads.
class Topics {
 public:
  explicit Topics(std::filesystem::path folder) : folder_(std::move(folder)) {}

  // Errors: exists, invalid, io.
  Result<void> create(const std::string& name, std::int32_t partitions, Durability durability);
  void remove(const std::string& name);
  // Both return null for an unknown topic.
  std::shared_ptr<BareTopic> find(const std::string& name) const;
  std::shared_ptr<BareTopic> find(Uuid id) const;

 private:
  std::filesystem::path file_of(const std::string& name, std::size_t partition) const;

  std::filesystem::path folder_;
  mutable std::mutex mutex_;
  std::map<std::string, std::shared_ptr<BareTopic>> topics_;
  std::uint64_t created_ = 0;
};

}  // namespace cordwood::bench
