// ListOffsets (key 2), versions 1-11: v2 isolation level, v4 leader epochs, v7 -3, v8 -4, v9 -5, v10 timeout, v11 -6.
//
// A timestamp >= 0 asks for the first record at or after it; negative ones have meanings of their own. A search result
// that this reader may not see yet is answered as "none". After DeleteRecords -3 may still name an offset below the log
// start, since it looks at segments only (seen on Apache Kafka 4.4.0, like every other answer here).
#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "broker/api/request_worker.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/fetch/offset_lookups.h"
#include "broker/fetch/service.h"
#include "broker/handlers/api_table.h"
#include "broker/replication/repair/held_replica_requests.h"
#include "broker/role/cluster_role.h"
#include "protocol/messages/list_offsets.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::ListOffsetsRequest;

bool searches_a_log(const ListOffsetsRequest& request) {
  return std::ranges::any_of(request.topics, [](const auto& topic) {
    return std::ranges::any_of(topic.partitions, needs_log_search, &ListOffsetsRequest::Partition::timestamp);
  });
}

std::set<TopicPartition> repeated_partitions(const ListOffsetsRequest& request) {
  std::set<TopicPartition> seen;
  std::set<TopicPartition> repeated;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      const TopicPartition name{topic.name, PartitionId{partition.partition_index}};
      if (!seen.insert(name).second) repeated.insert(name);
    }
  }
  return repeated;
}

// A partition that is named several times gets one entry, with INVALID_REQUEST.
void look_up_offsets(const ListOffsetsRequest& request, OffsetLookups& lookups) {
  const std::set<TopicPartition> repeated = repeated_partitions(request);
  std::set<TopicPartition> rejected;
  auto& topics = lookups.response().topics;
  topics.reserve(request.topics.size());
  for (const auto& topic : request.topics) {
    auto& results = topics.emplace_back();
    results.name = topic.name;
    results.partitions.reserve(topic.partitions.size());  // searches keep references to the entries
    const bool denied = authorise(lookups.exchange(), Operation::describe, Resource::topic, topic.name) == Verdict::denied;
    for (const auto& asked : topic.partitions) {
      const TopicPartition name{topic.name, PartitionId{asked.partition_index}};
      if (denied) {
        results.partitions.push_back({asked.partition_index, ErrorCode::TOPIC_AUTHORIZATION_FAILED});
      } else if (!repeated.contains(name)) {
        auto& into = results.partitions.emplace_back(OffsetLookups::Entry{asked.partition_index});
        into.error_code = lookups.look_up(name, asked, into);
      } else if (rejected.insert(name).second) {
        results.partitions.push_back({asked.partition_index, ErrorCode::INVALID_REQUEST});
      }
    }
    if (results.partitions.empty() && !topic.partitions.empty()) topics.pop_back();
  }
}

}  // namespace

void handle_list_offsets(Broker& broker, Exchange exchange) {
  ListOffsetsRequest request;
  if (!exchange.decode(request)) return;
  if (broker.cluster_role().repairs_replicas() &&
      list_offsets_of_held_replica(broker.service_environment(), broker.logs(), exchange, request)) {
    return;
  }
  if (!RequestWorker::is_current_thread() && searches_a_log(request)) {
    return broker.request_worker().post(std::move(exchange), std::bind_front(handle_list_offsets, std::ref(broker)));
  }
  const auto lookups = std::make_shared<OffsetLookups>(broker.fetches().dependencies(), std::move(exchange), request);
  look_up_offsets(request, *lookups);
  lookups->respond();
}

}  // namespace cordwood::broker
