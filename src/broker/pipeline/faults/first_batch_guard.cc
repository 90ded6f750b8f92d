#include "broker/pipeline/faults/first_batch_guard.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "broker/api/partition_errors.h"
#include "broker/pipeline/faults/request_contents.h"
#include "broker/produce/produced_batch.h"
#include "protocol/messages/produce.h"

namespace cordwood::broker {

using protocol::ErrorCode;

void FirstBatchGuard::apply(Exchange& exchange) {
  const PartitionErrors* const injected = exchange.partition_errors();
  if (exchange.api_key() != protocol::ProduceRequest::kApiKey || (injected == nullptr && !has_failures())) return;
  // The limiter has not seen the request yet, so it may be too large to decode.
  if (!outline_body(exchange, exchange.body())) return;
  const auto request = peek_request<protocol::ProduceRequest>(exchange);
  if (!request) return;

  auto errors = std::make_shared<PartitionErrors>(injected != nullptr ? *injected : PartitionErrors());
  for (const auto& topic : request->topic_data) {
    for (const auto& partition : topic.partition_data) {
      const auto header = peek_batch_header(partition.records ? partition.records->bytes : BytesView());
      if (!header || !header->has_producer_id() || header->base_sequence < 0 || header->last_offset_delta < 0) continue;
      const PartitionId index{partition.index};
      const ErrorCode error = observe({header->producer_id, header->producer_epoch, topic.name, topic.topic_id, index},
                                      *header, preset_error(exchange, topic.name, topic.topic_id, index));
      if (error != ErrorCode::NONE) errors->add({topic.name, topic.topic_id, partition.index}, error);
    }
  }
  exchange.set_partition_errors(std::move(errors));
}

bool FirstBatchGuard::has_failures() {
  const MutexLock lock(mu_);
  return !failures_.empty();
}

ErrorCode FirstBatchGuard::observe(const Stream& stream, const record::BatchHeader& batch, ErrorCode injected) {
  // A producer that gives up leaves its failure here.
  constexpr std::size_t kMaxFailures = 4096;
  const MutexLock lock(mu_);
  ErrorCode error = ErrorCode::NONE;
  if (const auto failure = std::ranges::find(failures_, stream, &Failure::stream); failure != failures_.end()) {
    if (batch.base_sequence == failure->next_sequence) error = failure->error;
    failures_.erase(failure);
  }
  if (batch.base_sequence == 0 && protocol::is_retriable(injected)) error = injected;
  if (error != ErrorCode::NONE) failures_.push_front({stream, error, record::add_sequence(batch.last_sequence(), 1)});
  if (failures_.size() > kMaxFailures) failures_.pop_back();
  return error;
}

}  // namespace cordwood::broker
