// What the actions share: their view of the broker, a Kafka client with its authority, and the wording of errors.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "client/cluster.h"
#include "client/producer/producer.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

// Valid for one request, on one thread.
struct ActionContext {
  Source& source;  // a running broker
  const Clock& clock;
  std::function<Result<client::ClusterOptions>()> cluster_options;
};

// An action reports only its outcome, not the client's retries.
class QuietListener final : public client::ProducerListener {
 public:
  void cannot_connect(const client::Node& /*node*/, const std::string& /*address*/) override {}
  void unresolvable(const client::HostPort& /*server*/) override {}
  void metadata_mistakes(std::int32_t /*id*/, const std::vector<client::TopicMistake>& /*mistakes*/) override {}
  void will_retry(const TopicPartition& /*partition*/, const client::Failure& /*failure*/,
                  std::int32_t /*attempts*/) override {}
};

// Translates a broker's error into the one whose HTTP status fits.
Error error_of(const client::Failure& failure);

// Fails with Errc::unsupported for a topic that the inspector must not change.
Result<void> check_not_internal(const std::string& topic);

// Returns `partition`, or without it all partitions of the topic in ascending order.
// Fails with Errc::not_found for an unknown topic, and with Errc::invalid for an unknown partition.
Result<std::vector<PartitionId>> chosen_partitions(const Placement& placement, const std::string& topic,
                                                   std::optional<std::int64_t> partition);

// Returns why a request to the partition's leader could only time out, as in "has no leader".
std::optional<std::string> why_unavailable(Source& source, const TopicPartition& partition);

}  // namespace cordwood::inspector
