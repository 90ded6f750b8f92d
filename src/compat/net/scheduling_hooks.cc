// Members that served ways of scheduling which the event loops do not use.
#include <cstdint>
#include <utility>

#include "net/connection_set.h"
#include "net/event_loop.h"
#include "net/frame_reader.h"

namespace cordwood::net {

// A posted function always wakes its own loop.
void EventLoop::cancel_stand_in() {}

bool ConnectionSet::begin_driving() {
  return !std::exchange(driving_, true);
}

void ConnectionSet::end_driving() {
  read_buffer_.release();
  driving_ = false;
}

MutableBytesView ConnectionSet::scratch() {
  return read_buffer_.prepare();
}

void ConnectionSet::wake_when_memory_is_there(std::uint64_t id, ByteCount wanted) {
  wake_when_memory_is_there(id, wanted, *budget_);
}

std::int64_t FrameReader::missing_bytes() const {
  return size_bytes_ == sizeof(size_field_) ? size_ - static_cast<std::int64_t>(filled_) : 0;
}

}  // namespace cordwood::net
