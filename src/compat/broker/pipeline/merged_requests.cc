// The broker merges no requests, so an exchange always stands for one.
#include <cstddef>
#include <memory>
#include <utility>

#include "broker/exchange.h"
#include "broker/pipeline/request_pipeline.h"

namespace cordwood::broker {

BytesView Exchange::read_ahead() {
  return {};
}

std::unique_ptr<protocol::Frame> Exchange::merge(std::size_t /*count*/, std::size_t /*size*/) {
  return nullptr;
}

std::size_t Exchange::request_count() const {
  return 1;
}

void Exchange::answer_merged(protocol::Payload responses, const protocol::ErrorCounts& errors) {
  complete(Ending::response, errors, ByteCount{responses.size()});
  request_.responder.send(std::move(responses));
}

bool RequestPipeline::allows_merging() const {
  return false;
}

void RequestPipeline::admit_merged(const Exchange& exchange, std::size_t count) {
  metrics_.record_received(exchange.admission().api_index, count);
}

}  // namespace cordwood::broker
