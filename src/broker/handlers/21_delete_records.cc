// DeleteRecords (key 21), versions 0-2: v2 flexible.
//
// Moves the log start offset; data leaves the disk when whole segments lie below it. -1 is the high watermark. A cluster
// member waits until the followers have done the same (record_deletion.h). On a single node TimeoutMs never matters.
// The answer waits for the checkpoint of the log starts: no crash brings the records back.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/replication/leader/record_deletion.h"
#include "broker/replication/partition_locator.h"
#include "protocol/messages/delete_records.h"

namespace cordwood::broker {

void handle_delete_records(Broker& broker, Exchange exchange) {
  protocol::DeleteRecordsRequest request;
  if (!exchange.decode(request)) return;
  // Of a partition that is named twice the last one counts; each is answered once.
  std::map<std::string, std::map<std::int32_t, std::int64_t>> asked;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) asked[topic.name][partition.partition_index] = partition.offset;
  }
  protocol::DeleteRecordsResponse response;
  std::vector<RecordDeletion> deletions;
  for (const auto& [topic, partitions] : asked) {
    auto& results = response.topics.emplace_back();
    results.name = topic;
    const bool denied = authorise(exchange, Operation::remove, Resource::topic, topic) == Verdict::denied;
    for (const auto& [index, offset] : partitions) {
      const Located located = denied ? Located{nullptr, protocol::ErrorCode::TOPIC_AUTHORIZATION_FAILED}
                                     : broker.locator().locate(topic, PartitionId{index});
      if (located.partition) {
        deletions.push_back({located.partition, response.topics.size() - 1, results.partitions.size(), Offset{offset}});
      }
      results.partitions.push_back({.partition_index = index, .low_watermark = -1, .error_code = located.error});
    }
  }
  const DeletionDependencies deps{broker.service_environment(), broker.cluster_role(), broker.locator(), broker.logs(),
                                  broker.log_failures(), broker.delayed_operations()};
  delete_records(deps, std::move(exchange), std::move(response), std::move(deletions), DurationMs{std::max(0, request.timeout_ms)});
}

}  // namespace cordwood::broker
