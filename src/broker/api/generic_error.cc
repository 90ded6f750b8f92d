#include "broker/api/generic_error.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/api/served_apis.h"
#include "protocol/messages/every_message.h"
#include "protocol/request_scan.h"

namespace cordwood::broker {
namespace rejection_parts {
namespace {

// Fills in the parts of a response.
class Rejection {
 public:
  Rejection(const protocol::EntryPath& entry, protocol::ErrorCode code, std::string message)
      : entry_(entry), code_(code), message_(std::move(message)) {}

  protocol::ErrorCode code() const { return code_; }

  // Depth 1 is an entry of the request, depth 2 an entry inside that, and so on.
  std::string name(std::size_t depth = 1) const { return std::string(entry_[depth].name.value_or("")); }
  Uuid id() const { return entry_[1].id.value_or(Uuid{}); }
  std::int32_t number(std::size_t depth) const { return entry_[depth].number.value_or(-1); }

  // Sets the error code and the message, as far as `part` has fields for them.
  template <class Part>
  Part& mark(Part& part) const {
    if constexpr (requires { part.error_code; }) part.error_code = code_;
    if constexpr (requires { part.error_message; }) part.error_message = message_;
    return part;
  }

  // Returns the topic's entry, which is added unless the response has it already.
  template <class Topic>
  Topic& add_topic(std::vector<Topic>& topics) const {
    for (std::size_t back = 1; back <= std::min(topics.size(), kMaxSearchedTopics); ++back) {
      if (Topic& topic = topics[topics.size() - back]; is_own_topic(topic)) return topic;
    }
    Topic& topic = mark(topics.emplace_back());
    if constexpr (requires { topic.name; }) topic.name = name();
    if constexpr (requires { topic.topic; }) topic.topic = name();
    if constexpr (requires { topic.topic_id; }) topic.topic_id = id();
    return topic;
  }

  template <class Partition>
  Partition& add_partition(std::vector<Partition>& partitions, std::int32_t Partition::* index,
                           std::size_t depth = 2) const {
    Partition& partition = mark(partitions.emplace_back());
    partition.*index = number(depth);
    return partition;
  }

  // For the usual layout, which is `topics[].partitions[].partition_index`.
  template <class Topic>
  auto& add_topic_partition(std::vector<Topic>& topics) const {
    return add_partition(add_topic(topics).partitions, &decltype(Topic::partitions)::value_type::partition_index);
  }

  template <class Resource>
  void add_config_resource(std::vector<Resource>& resources) const {
    Resource& resource = mark(resources.emplace_back());
    resource.resource_type = static_cast<std::int8_t>(number(1));
    resource.resource_name = name();
  }

 private:
  // Keeps the work for a huge request linear. A response that lists a topic twice is still valid.
  static constexpr std::size_t kMaxSearchedTopics = 100;

  template <class Topic>
  bool is_own_topic(const Topic& topic) const {
    const std::string_view own_name = entry_[1].name.value_or("");
    bool is_own = true;
    if constexpr (requires { topic.name; }) is_own = topic.name == own_name;
    if constexpr (requires { topic.topic; }) is_own = topic.topic == own_name;
    if constexpr (requires { topic.topic_id; }) is_own = is_own && topic.topic_id == id();
    return is_own;
  }

  const protocol::EntryPath& entry_;
  protocol::ErrorCode code_;
  std::string message_;
};

using namespace protocol;

// The APIs without an overload below have a top-level error code in every version.
template <class Response>
void add_entry(Response&, const Rejection&) {}

void add_entry(ProduceResponse& response, const Rejection& rejection) {
  auto& partitions = rejection.add_topic(response.responses).partition_responses;
  rejection.add_partition(partitions, &ProduceResponse::Partition::index).base_offset = -1;
}
void add_entry(FetchResponse& response, const Rejection& rejection) {
  FetchResponse::Partition& partition = rejection.add_topic_partition(response.responses);
  partition.high_watermark = -1;
  partition.records.emplace();
}
void add_entry(ListOffsetsResponse& response, const Rejection& rejection) {
  rejection.add_topic_partition(response.topics);
}
void add_entry(MetadataResponse& response, const Rejection& rejection) {
  rejection.add_topic(response.topics);
}
void add_entry(OffsetCommitResponse& response, const Rejection& rejection) {
  rejection.add_topic_partition(response.topics);
}
void add_entry(OffsetFetchResponse& response, const Rejection& rejection) {
  rejection.add_topic_partition(response.topics).committed_offset = -1;
  rejection.mark(response.groups.emplace_back()).group_id = rejection.name();
}
void add_entry(FindCoordinatorResponse& response, const Rejection& rejection) {
  auto& coordinator = rejection.mark(response.coordinators.emplace_back());
  coordinator.key = rejection.name();
  coordinator.node_id = coordinator.port = response.node_id = response.port = -1;
}
void add_entry(DescribeGroupsResponse& response, const Rejection& rejection) {
  rejection.mark(response.groups.emplace_back()).group_id = rejection.name();
}
void add_entry(CreateTopicsResponse& response, const Rejection& rejection) {
  rejection.add_topic(response.topics).configs.emplace();
}
void add_entry(DeleteTopicsResponse& response, const Rejection& rejection) {
  rejection.add_topic(response.responses);
}
void add_entry(DeleteRecordsResponse& response, const Rejection& rejection) {
  rejection.add_topic_partition(response.topics).low_watermark = -1;
}
void add_entry(OffsetForLeaderEpochResponse& response, const Rejection& rejection) {
  rejection.add_partition(rejection.add_topic(response.topics).partitions,
                          &OffsetForLeaderEpochResponse::Partition::partition);
}
void add_entry(AddPartitionsToTxnResponse& response, const Rejection& rejection) {
  auto& partitions = rejection.add_topic(response.results_by_topic_v3_and_below).results_by_partition;
  rejection.add_partition(partitions, &AddPartitionsToTxnResponse::Partition::partition_index).partition_error_code =
      rejection.code();
}
void add_entry(WriteTxnMarkersResponse& response, const Rejection& rejection) {
  auto& marker = response.markers.emplace_back();
  marker.producer_id = -1;
  auto& topic = marker.topics.emplace_back();
  topic.name = rejection.name(2);
  rejection.add_partition(topic.partitions, &WriteTxnMarkersResponse::Partition::partition_index, 3);
}
void add_entry(TxnOffsetCommitResponse& response, const Rejection& rejection) {
  rejection.add_topic_partition(response.topics);
}
void add_entry(CreateAclsResponse& response, const Rejection& rejection) {
  rejection.mark(response.results.emplace_back());
}
void add_entry(DeleteAclsResponse& response, const Rejection& rejection) {
  rejection.mark(response.filter_results.emplace_back());
}
void add_entry(AlterClientQuotasResponse& response, const Rejection& rejection) {
  rejection.mark(response.entries.emplace_back());
}
void add_entry(AlterUserScramCredentialsResponse& response, const Rejection& rejection) {
  rejection.mark(response.results.emplace_back()).user = rejection.name();
}
void add_entry(DescribeConfigsResponse& response, const Rejection& rejection) {
  rejection.add_config_resource(response.results);
}
void add_entry(AlterConfigsResponse& response, const Rejection& rejection) {
  rejection.add_config_resource(response.responses);
}
void add_entry(AlterReplicaLogDirsResponse& response, const Rejection& rejection) {
  auto& topic = response.results.emplace_back();
  topic.topic_name = rejection.name(2);
  rejection.add_partition(topic.partitions, &AlterReplicaLogDirsResponse::Partition::partition_index, 3);
}
void add_entry(DescribeLogDirsResponse& response, const Rejection& rejection) {
  rejection.mark(response.results.emplace_back());
}
void add_entry(CreatePartitionsResponse& response, const Rejection& rejection) {
  rejection.add_topic(response.results);
}
void add_entry(DeleteGroupsResponse& response, const Rejection& rejection) {
  rejection.mark(response.results.emplace_back()).group_id = rejection.name();
}
void add_entry(ElectLeadersResponse& response, const Rejection& rejection) {
  rejection.add_partition(rejection.add_topic(response.replica_election_results).partition_result,
                          &ElectLeadersResponse::PartitionResult::partition_id);
}
void add_entry(IncrementalAlterConfigsResponse& response, const Rejection& rejection) {
  rejection.add_config_resource(response.responses);
}
void add_entry(DescribeProducersResponse& response, const Rejection& rejection) {
  rejection.add_topic_partition(response.topics);
}
void add_entry(DescribeTransactionsResponse& response, const Rejection& rejection) {
  rejection.mark(response.transaction_states.emplace_back()).transactional_id = rejection.name();
}
void add_entry(ConsumerGroupDescribeResponse& response, const Rejection& rejection) {
  rejection.mark(response.groups.emplace_back()).group_id = rejection.name();
}
void add_entry(DescribeTopicPartitionsResponse& response, const Rejection& rejection) {
  rejection.add_topic(response.topics);
}
// The five APIs of the share coordinator.
template <class Response>
  requires requires(Response response) { response.results.front().partitions; }
void add_entry(Response& response, const Rejection& rejection) {
  auto& partitions = rejection.add_topic(response.results).partitions;
  rejection.mark(partitions.emplace_back()).partition = rejection.number(2);
}
void add_entry(ShareGroupDescribeResponse& response, const Rejection& rejection) {
  rejection.mark(response.groups.emplace_back()).group_id = rejection.name();
}
void add_entry(StreamsGroupDescribeResponse& response, const Rejection& rejection) {
  rejection.mark(response.groups.emplace_back()).group_id = rejection.name();
}
void add_entry(DescribeShareGroupOffsetsResponse& response, const Rejection& rejection) {
  rejection.mark(response.groups.emplace_back()).group_id = rejection.name();
}

// Two APIs need their entries only if the top-level error code stays NONE.
template <class Response>
void add_result(Response& response, const Rejection& rejection) {
  add_entry(response, rejection);
}
void add_result(AlterPartitionReassignmentsResponse& response, const Rejection& rejection) {
  rejection.add_topic_partition(response.responses);
}
void add_result(OffsetDeleteResponse& response, const Rejection& rejection) {
  rejection.add_topic_partition(response.topics);
}

template <class Response>
void add_results(Response& response, const FailedEntries& failed) {
  for (const EntryPath& entry : failed.entries) add_result(response, Rejection(entry, failed.code, failed.message));
}

void respond(Exchange& exchange, ErrorCode code, const std::string& message, ErrorEntry entry) {
  const ApiEntry& api = *find_api(exchange.api_key());
  // A JoinGroup that waited has released its frame, and its response repeats nothing from it.
  const RequestScan scan = api.key == JoinGroupRequest::kApiKey
                               ? RequestScan()
                               : scan_request(api.key, exchange.version(), exchange.body(), api.limits.max_size());
  const Rejection parts(scan.first_entries, code, message);
  // The first number of a Produce request is `acks`.
  if (api.key == ProduceRequest::kApiKey && parts.number(0) == 0) return exchange.close(message);
  // Old versions of FindCoordinator have their only entry at the top level.
  const bool has_entry =
      entry == ErrorEntry::always || scan.size.entries > 0 || api.key == FindCoordinatorRequest::kApiKey;
  for_each_response([&]<class Response>() {
    if (Response::kApiKey != api.key) return;
    Response response;
    parts.mark(response);
    if (has_entry) add_entry(response, parts);
    exchange.answer(response);
  });
}

}  // namespace
}  // namespace rejection_parts

void respond_with_error(Exchange& exchange, protocol::ErrorCode code, const std::string& message, ErrorEntry entry) {
  rejection_parts::respond(exchange, code, message, entry);
}

void respond_with_failed_entries(Exchange& exchange, const FailedEntries& failed, TopLevelError top_level) {
  protocol::for_each_response([&]<class Response>() {
    if (Response::kApiKey != exchange.api_key()) return;
    Response response;
    if (top_level == TopLevelError::set) rejection_parts::Rejection({}, failed.code, failed.message).mark(response);
    rejection_parts::add_results(response, failed);
    exchange.answer(response);
  });
}

void add_failed_entries(std::int16_t api_key, std::int16_t version, const FailedEntries& failed,
                        protocol::Decoder& from, protocol::Encoder& into) {
  protocol::for_each_response([&]<class Response>() {
    if (Response::kApiKey != api_key) return;
    Response response;
    decode(response, from, version);
    rejection_parts::add_results(response, failed);
    encode(response, into, version);
  });
}

}  // namespace cordwood::broker
