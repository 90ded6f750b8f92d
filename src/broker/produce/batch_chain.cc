#include "broker/produce/batch_chain.h"

#include <string>

#include "broker/produce/produced_batch.h"

namespace cordwood::broker {

using protocol::ErrorCode;

namespace {

// The protocol counts CORRUPT_MESSAGE as retriable, but the header of such a batch cannot be trusted.
bool is_passed_on(ErrorCode error) {
  return protocol::is_retriable(error) && error != ErrorCode::CORRUPT_MESSAGE;
}

}  // namespace

BatchChain::~BatchChain() {
  for (const auto& [stream, last] : last_) {
    if (last->result) --*all_failures_;
  }
}

ErrorCode BatchChain::link(ProduceEntry& entry) {
  const std::optional<record::BatchHeader> batch = peek_batch_header(entry.records());
  if (!batch || !batch->has_producer_id() || batch->base_sequence < 0 || batch->last_offset_delta < 0) {
    return ErrorCode::NONE;
  }
  entry.link = make_shared_reused<BatchLink>();
  entry.link->stream = {entry.index().value, std::hash<std::string>()(entry.topic->name) ^ entry.topic->topic_id.low,
                        batch->producer_id};
  entry.link->producer_epoch = batch->producer_epoch;
  entry.link->next_sequence = record::add_sequence(batch->last_sequence(), 1);

  const MutexLock lock(mu_);
  Link last = std::exchange(last_[entry.link->stream], entry.link);
  if (last && last->result) --*all_failures_;
  if (!last || last->producer_epoch != batch->producer_epoch || last->next_sequence != batch->base_sequence) {
    return ErrorCode::NONE;
  }
  entry.transaction_rules.needs_predecessor = true;
  entry.link->predecessor = std::move(last);
  return entry.link->predecessor->result.value_or(ErrorCode::NONE);
}

ErrorCode BatchChain::settle(const ProduceEntry& entry) {
  const ErrorCode error = entry.result->error_code;
  if (!entry.link) return error;
  const bool is_out_of_order = error == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER;

  const MutexLock lock(mu_);
  BatchLink& own = *entry.link;
  own.result = error;
  const auto predecessor = std::exchange(own.predecessor, nullptr);
  // The gap before this batch also lies before the next one, whatever else is wrong with this batch.
  if (predecessor && error != ErrorCode::NONE && !is_passed_on(error)) {
    const bool is_forgotten = is_out_of_order && predecessor->result == ErrorCode::NONE;
    const ErrorCode inherited = is_forgotten ? kSendAgain : predecessor->result.value_or(kSendAgain);
    if (is_passed_on(inherited)) own.result = inherited;
  }
  if (const auto last = last_.find(own.stream); last != last_.end() && last->second == entry.link) {
    if (is_passed_on(*own.result)) {
      ++*all_failures_;
    } else {
      last_.erase(last);
    }
  }
  return is_out_of_order ? *own.result : error;
}

}  // namespace cordwood::broker
