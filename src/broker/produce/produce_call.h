// One Produce request from its decoding to its response. The steps of the handler record each partition's result here.
//
// Thread safety: one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "broker/exchange.h"
#include "broker/produce/context.h"
#include "broker/produce/messages.h"
#include "broker/produce/produced_batch.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

class ProduceCall {
 public:
  static constexpr std::int16_t kAcksNone = 0;
  static constexpr std::int16_t kAcksLeader = 1;
  static constexpr std::int16_t kAcksAll = -1;

  ProduceCall(ProduceContext& context, Exchange&& exchange) : context_(context), exchange_(std::move(exchange)) {}

  // Returns false, and closes the connection, if the request is malformed.
  bool decode();

  ProduceContext& context() const { return context_; }
  Exchange& exchange() { return exchange_; }
  const protocol::ProduceRequest& request() const { return messages_->request; }
  const protocol::ProduceResponse& response() const { return messages_->response; }
  std::span<ProduceEntry> entries() const { return messages_->entries; }
  record::ValidationRules& validation_rules() { return messages_->rules; }
  std::int16_t acks() const { return request().acks; }
  bool names_topics_by_id() const { return exchange_.version() >= kTopicIdsProduceVersion; }

  BatchChain& chain() const;  // of the connection
  // Makes the results final, and passes them on to the connection's later batches.
  void settle();

  // Looks up the partition that the entry names, unless the pipeline has chosen an error for it.
  Located locate(const ProduceEntry& entry) const;

  // Sets the entry's error. NOT_LEADER_OR_FOLLOWER also names the current leader (KIP-951).
  void fail(const ProduceEntry& entry, protocol::ErrorCode error);
  // The same for a batch that does not reach its log. It is counted in the metrics.
  void reject(const ProduceEntry& entry, protocol::ErrorCode error);
  // Replaces the results of all entries.
  void reject_all(protocol::ErrorCode error, const std::optional<std::string>& message);

 private:
  ProduceContext& context_;
  Exchange exchange_;
  const ProduceMessages::Lease messages_ = ProduceMessages::take();
};

}  // namespace cordwood::broker
