// A decoded Produce request, its response, and the entries that connect their partitions.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/bytes.h"
#include "broker/replication/partition.h"
#include "protocol/messages/produce.h"
#include "record/validation.h"

namespace cordwood::broker {

struct BatchLink;

// One partition of a request.
struct ProduceEntry {
  PartitionId index() const { return PartitionId{data->index}; }
  // Empty if they are null. They lie in the request's frame.
  BytesView records() const { return data->records ? data->records->bytes : BytesView(); }
  bool has_failed() const { return result->error_code != protocol::ErrorCode::NONE; }

  const protocol::ProduceRequest::Topic* topic = nullptr;
  const protocol::ProduceRequest::Partition* data = nullptr;
  protocol::ProduceResponse::Partition* result = nullptr;
  std::shared_ptr<Partition> partition = nullptr;  // set by the authorization, if this broker has it
  storage::TransactionRules transaction_rules{};   // set by the BatchChain and the TransactionCheck
  std::shared_ptr<BatchLink> link = nullptr;       // set by the BatchChain for an idempotent batch
};

enum class TopicsNamed : std::uint8_t { by_name, by_id };

// A thread reuses these from one request to the next, for the capacity of their vectors and strings.
struct ProduceMessages {
  struct Release {
    void operator()(ProduceMessages* messages) const;
  };
  using Lease = std::unique_ptr<ProduceMessages, Release>;
  static Lease take();

  // Fills `entries` from `request`, and gives `response` an empty result for each. The entries keep the order of the
  // request, unless it repeats a topic or a partition. Then they are sorted, and only the last entry of each partition
  // counts, as in Kafka.
  void lay_out(TopicsNamed naming);
  // Empties the results again.
  void reset_results();

  protocol::ProduceRequest request;
  protocol::ProduceResponse response;
  std::vector<ProduceEntry> entries;
  record::ValidationRules rules;  // of the entry that is being validated
};

}  // namespace cordwood::broker
