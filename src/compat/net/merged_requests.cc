// A connection offers no input to a handler, so no request can be merged into another. The helpers for merged requests
// still work.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <variant>

#include "net/connection.h"
#include "net/frame_reader.h"
#include "net/payload_writer.h"
#include "protocol/request_queue.h"

namespace cordwood::net {
namespace {

class ChargedFrame final : public protocol::Frame {
 public:
  ChargedFrame(BytesView bytes, std::shared_ptr<ByteBudget> budget)
      : bytes_(to_vector(bytes)), budget_(std::move(budget)) {
    budget_->take({std::ssize(bytes_)});
  }
  ~ChargedFrame() override { budget_->give_back({std::ssize(bytes_)}); }
  MutableBytesView bytes() override { return bytes_; }

 private:
  ByteVector bytes_;
  std::shared_ptr<ByteBudget> budget_;
};

}  // namespace

static_assert(Connection::kMaxPipelinedRequests == protocol::RequestQueue::kMaxRequests);

BytesView Connection::read_ahead(std::uint64_t /*sequence*/) const {
  return {};
}

std::unique_ptr<protocol::Frame> Connection::merge(std::uint64_t /*sequence*/, std::size_t /*count*/,
                                                   std::size_t /*size*/) {
  return nullptr;
}

BytesView ConnectionChannel::read_ahead(std::uint64_t /*sequence*/) {
  return {};
}

std::unique_ptr<protocol::Frame> ConnectionChannel::merge(std::uint64_t /*sequence*/, std::size_t /*count*/,
                                                          std::size_t /*size*/) {
  return nullptr;
}

std::unique_ptr<protocol::Frame> FrameReader::frame_of(BytesView bytes) {
  return std::make_unique<ChargedFrame>(bytes, sources_->budget);
}

void PayloadWriter::start_framed(protocol::Payload payload) {
  start(std::move(payload));
  length_sent_ = sizeof length_;
}

bool PayloadWriter::join_framed(protocol::Payload& payload) {
  const std::int64_t at = payload_.size();
  if (!join(payload)) return false;
  auto& bytes = std::get<ByteVector>(payload_.pieces.front());
  bytes.erase(bytes.begin() + at, bytes.begin() + at + std::ssize(length_));
  return true;
}

}  // namespace cordwood::net
