// The input side of a connection: reads from the socket and yields one request frame at a time, within the memory
// budget.
//
// It holds at most one frame, whole or in part, and the rest of one read. Anything else that a client has sent stays in
// the kernel. Without input it holds no buffer.
//
// Thread safety: one thread, the loop.
#pragma once

#include <cstdint>
#include <memory>

#include "base/bytes.h"
#include "base/types.h"
#include "net/byte_budget.h"
#include "net/frame_reader.h"
#include "protocol/exchange.h"
#include "security/transport/transport.h"

namespace cordwood::net {

class ConnectionSet;

class RequestReader {
 public:
  enum class State : std::uint8_t {
    reading,       // advance() can make progress.
    drained,       // It can after the next event.
    needs_memory,  // It can once the budget or the large pools have space.
    has_frame,     // It can after take_frame().
    bad_size,      // The next frame has an invalid size. This state and the next two are final.
    ended,         // The client has closed its side, and everything has been read.
    failed,
  };

  // `set` lends its read buffer and its limits, and must outlive the reader.
  explicit RequestReader(ConnectionSet& set);

  // Small reads and another budget, for a client that has not logged in. Call both between frames.
  void set_login_limits(std::shared_ptr<ByteBudget> budget, ByteCount largest);
  void set_ordinary_limits();

  // Events of the socket.
  void note_readable();
  void note_shutdown() { socket_ = Socket::shut_down; }

  State state() const;
  // Continues the next frame, with at most one read. Returns what that counts for in the connection's turn.
  ByteCount advance(Transport& transport);
  // For State::has_frame.
  BytesView frame() const { return frame_->bytes(); }
  std::unique_ptr<protocol::Frame> take_frame();
  // Copies unused input out of the loop's read buffer. Call it before another connection reads.
  void end_turn();

  // Whether it holds any bytes of a request.
  bool has_input() const { return frame_ || frames_.inside_frame() || !input_.empty(); }
  // The memory of that input, unless the budget or the large pools have admitted it.
  ByteCount unadmitted_memory() const;
  std::int64_t bytes_read() const { return bytes_read_; }
  // The frame that is arriving.
  const FrameReader& frames() const { return frames_; }

 private:
  // After a shutdown, no further event announces the end of the stream.
  enum class Socket : std::uint8_t { drained, readable, shut_down };

  ByteCount read(Transport& transport);
  void take_input();
  // Takes the next frame off input_ without a copy, if it is whole and the read buffer lends it.
  bool borrow_frame();
  void note_progress(FrameReader::State progress);

  ConnectionSet& set_;
  FrameReader frames_;
  std::unique_ptr<protocol::Frame> frame_;
  BytesView input_;      // read, but not in a frame yet; a part of leftover_ or, during a turn, of the read buffer
  ByteVector leftover_;  // empty while input_ is in the read buffer
  std::int64_t bytes_read_ = 0;
  State state_ = State::reading;  // never State::drained, which state() derives
  Socket socket_ = Socket::drained;
  bool has_login_limits_ = false;
};

}  // namespace cordwood::net
