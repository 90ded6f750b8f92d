#include "broker/pipeline/faults/first_batch_guard.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "broker/api/partition_errors.h"
#include "broker/api/served_apis.h"
#include "broker/pipeline/faults/request_contents.h"
#include "broker/produce/produced_batch.h"
#include "protocol/messages/produce.h"
#include "protocol/request_scan.h"

namespace cordwood::broker {

using protocol::ErrorCode;

void FirstBatchGuard::apply(Exchange& exchange) {
  const PartitionErrors* const injected = exchange.partition_errors();
  if (exchange.api_key() != protocol::ProduceRequest::kApiKey || (injected == nullptr && !has_failures())) return;
  const protocol::RequestSize limit = find_api(exchange.api_key())->limits.max_size();
  if (!protocol::scan_request(exchange.api_key(), exchange.version(), exchange.body(), limit).is_well_formed) return;
  const auto request = peek_request<protocol::ProduceRequest>(exchange);
  if (!request) return;

  auto errors = std::make_shared<PartitionErrors>(injected != nullptr ? *injected : PartitionErrors());
  for (const auto& topic : request->topic_data) {
    for (const auto& partition : topic.partition_data) {
      const auto header = peek_batch_header(partition.records ? partition.records->bytes : BytesView());
      if (!header || !header->has_producer_id()) continue;
      const PartitionId index{partition.index};
      const ErrorCode error = observe({header->producer_id, header->producer_epoch, topic.name, topic.topic_id, index},
                                      header->base_sequence, preset_error(exchange, topic.name, topic.topic_id, index));
      if (error != ErrorCode::NONE) errors->add({topic.name, topic.topic_id, partition.index}, error);
    }
  }
  exchange.set_partition_errors(std::move(errors));
}

bool FirstBatchGuard::has_failures() {
  const MutexLock lock(mu_);
  return !failures_.empty();
}

ErrorCode FirstBatchGuard::observe(const Stream& stream, std::int32_t base_sequence, ErrorCode injected) {
  // A producer that gives up leaves its failure here.
  constexpr std::size_t kMaxFailures = 4096;
  const MutexLock lock(mu_);
  const auto failure = std::ranges::find(failures_, stream, &Failure::stream);
  if (base_sequence != 0) return failure == failures_.end() ? ErrorCode::NONE : failure->error;
  if (failure != failures_.end()) failures_.erase(failure);
  if (protocol::is_retriable(injected)) failures_.push_front({stream, injected});
  if (failures_.size() > kMaxFailures) failures_.pop_back();
  return ErrorCode::NONE;
}

}  // namespace cordwood::broker
