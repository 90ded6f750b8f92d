#include "broker/exchange.h"

#include <algorithm>
#include <variant>

#include "base/check.h"
#include "broker/pipeline/request_pipeline.h"

namespace cordwood::broker {

void Exchange::set_fetch_kind(FetchKind kind) {
  fetch_kind_ = kind;
  if (admission_.pipeline != nullptr) admission_.pipeline->count_fetch(kind);
}

void Exchange::answer_nothing() {
  complete(Ending::no_response, {}, ByteCount{0});
  request_.responder.send_nothing();
}

void Exchange::close(std::string why) {
  close_with_errors(std::move(why), {});
}

void Exchange::close_with_errors(std::string why, const protocol::ErrorCounts& errors) {
  complete(Ending::closed, errors, ByteCount{0});
  request_.responder.close(std::move(why));
}

DurationMs Exchange::complete(Ending ending, const protocol::ErrorCounts& errors, ByteCount response_bytes) {
  if (admission_.pipeline == nullptr || !pending()) return DurationMs{0};
  const DurationMs pause = admission_.pipeline->complete(*this, ending, errors, response_bytes);
  // This precedes the response, because sending it lets the connection read the next request.
  if (pause.value > 0) request_.responder.mute(pause);
  return pause;
}

void Exchange::set_throttle_time(protocol::Payload& response, std::size_t position, DurationMs pause) {
  auto& bytes = std::get<ByteVector>(response.pieces.front());
  CHECK(position + sizeof(std::int32_t) <= bytes.size(), "throttle_time_ms is not in the first piece of the response");
  // A handler may have set a throttle time of its own.
  const auto longest = std::max(load_be<std::int32_t>(bytes, position), static_cast<std::int32_t>(pause.value));
  store_be<std::int32_t>(bytes, position, longest);
}

}  // namespace cordwood::broker
