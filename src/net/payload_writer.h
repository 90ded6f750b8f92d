// net/payload_writer.h — sends one answer through a Transport, as far as the socket takes it at a time.
//
// A file range of kSendFileFrom bytes and more goes by sendfile. The bytes before it are sent with MSG_MORE, so that they
// share its first packet. Everything else is joined in one buffer of the thread, kGatherAtMost bytes at a time: the frame's
// length, the memory pieces, and the ranges that are small or cannot go by sendfile, as under TLS. Reading a small range
// costs less than sending it separately, and full TLS records cost less than short ones.
//
// A range of that size whose source keeps it in memory, as one from remote storage does, is written from there.
//
// A range holds no descriptor while the socket is full. If its file has been closed meanwhile, it counts as cold.
//
// Known limit: without TLS, bytes that have left the page cache since the handler checked them are read from the disk on
// the loop, while its other connections wait.
// One thread: the connection's loop.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "net/frames/shared_reads.h"
#include "protocol/payload.h"
#include "security/transport/transport.h"

namespace cordwood::net {

class PayloadWriter {
 public:
  enum class Progress {
    done,
    blocked,      // the socket is full: call again when it is writable
    used_turn,    // `at_most` bytes are out and there are more: call again after others had their turn
    failed,       // error() says why; the stream is broken in the middle of a frame
    cold_file,    // read cold_range() where blocking is allowed, and pass the result to set_cold_bytes()
  };

  PayloadWriter() = default;
  // `shared_reads` must outlive the writer, and must have noted each payload that the writer gets.
  explicit PayloadWriter(SharedReads& shared_reads) : shared_reads_(&shared_reads) {}

  // Takes over the next answer. The one before must be done. If it is too large for a frame (2 GiB), write() fails
  // without sending a byte.
  void start(protocol::Payload payload);
  // Takes a further response, so that both leave in one system call. Call it between start() and write(). Returns
  // false, and leaves `payload` alone, unless it is small and in memory.
  bool join(protocol::Payload& payload);
  bool busy() const { return busy_; }
  // `mode` applies to opening a file, and under TLS also to reading it. Only with ReadMode::cached_only can the result be cold_file.
  Progress write(Transport& transport, ByteCount at_most, ReadMode mode);
  Progress write(Transport& transport, ByteCount at_most) { return write(transport, at_most, ReadMode::may_wait); }

  // After cold_file: the next bytes to send from files, at most kMaxColdBytes. They may come from several ranges.
  FileRange cold_range() const;
  void set_cold_bytes(Result<ByteVector> bytes);
  // Blocks until all of `range` is read. Errors: those of the source; io if the file is shorter.
  static Result<ByteVector> read_cold_range(const FileRange& range);

  // Of the response that is being sent: its size on the wire, and the memory that it takes.
  ByteCount response_size() const { return {load_be<std::int32_t>(length_, 0)}; }
  ByteCount memory_held() const;
  // Whether it has ranges left whose sources keep them in memory. memory_held() does not count those.
  bool holds_source_memory() const;

  std::uint64_t bytes_sent() const { return bytes_sent_; }  // of all answers
  const std::string& error() const { return error_; }
  // True when the failure is the peer's going away, which is nothing to report.
  bool peer_is_gone() const { return peer_is_gone_; }

  static constexpr std::int64_t kSendFileFrom = 16 * KiB;
  static constexpr std::int64_t kReadPiece = 64 * KiB;
  static constexpr std::int64_t kGatherAtMost = 256 * KiB;
  static constexpr std::int64_t kMaxColdBytes = 1 * MiB;

  // For released programs (compat/). start() and join() for a payload that has the size in front of each response.
  void start_framed(protocol::Payload payload);
  bool join_framed(protocol::Payload& payload);

 private:
  struct Joined {
    BytesView bytes;
    More more = More::no;  // yes if a range follows that goes by sendfile
  };

  Moved send_rest(Transport& transport);
  Moved send_range(Transport& transport, const ByteSource& file, const FileRange& range, ByteCount at_most);
  Moved send_joined(Transport& transport, const Joined& joined);
  Result<Joined> join_pieces(const Transport& transport, ReadMode mode) const;
  Result<void> read_start_of(const FileRange& range, MutableBytesView into, const Transport& transport,
                             ReadMode mode) const;
  void advance(std::size_t count);
  Progress fail_to_send(const Moved& moved, const Transport& transport);
  Progress fail(std::string why, bool peer_is_gone = false);

  SharedReads* shared_reads_ = nullptr;
  protocol::Payload payload_;
  ByteVector rest_;  // joined bytes that the socket did not take; they come before everything else
  std::size_t rest_sent_ = 0;
  std::byte length_[4]{};
  std::size_t length_sent_ = 0;
  std::size_t piece_ = 0;     // the first one that is not sent completely
  std::size_t piece_at_ = 0;  // how much of it is sent, when it is memory; a range is shortened instead
  std::uint64_t bytes_sent_ = 0;
  ByteCount max_cold_bytes_{kMaxColdBytes};
  bool busy_ = false;
  bool peer_is_gone_ = false;
  std::string error_;
};

}  // namespace cordwood::net
