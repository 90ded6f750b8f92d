// A frame that owns its bytes.
#pragma once

#include <utility>

#include "base/bytes.h"
#include "protocol/exchange.h"

namespace cordwood::broker::simulation {

class OwnedFrame final : public protocol::Frame {
 public:
  explicit OwnedFrame(ByteVector bytes) : bytes_(std::move(bytes)) {}
  MutableBytesView bytes() override { return bytes_; }

 private:
  ByteVector bytes_;
};

}  // namespace cordwood::broker::simulation
