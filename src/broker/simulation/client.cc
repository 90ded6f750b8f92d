#include "broker/simulation/client.h"

#include <algorithm>

#include "base/check.h"

namespace cordwood::broker::simulation {

std::vector<std::string> SimulatedClient::Fetched::values() const {
  std::vector<std::string> all;
  for (const FetchedRecord& fetched : records) all.push_back(fetched.value);
  return all;
}

protocol::ClientConnection& SimulatedClient::connection(NodeId node) {
  std::unique_ptr<protocol::ClientConnection>& entry = connections_[node];
  if (entry == nullptr) entry = cluster_.client_loop().connect(cluster_.machine(node).address(), client_id_);
  return *entry;
}

Result<protocol::ResponseBody> SimulatedClient::exchange(NodeId node, std::int16_t api_key, std::int16_t version,
                                                         protocol::Payload body) {
  std::optional<Result<protocol::ResponseBody>> outcome;
  connection(node).send(api_key, version, std::move(body), timeout_,
                        [&outcome](Result<protocol::ResponseBody> result) { outcome = std::move(result); });
  cluster_.scheduler().run_until([&outcome] { return outcome.has_value(); }, timeout_ + timeout_);
  CHECK(outcome.has_value(), "a request ends at its timeout");
  return *std::move(outcome);
}

Result<void> SimulatedClient::create_topic(const std::string& topic, const Assignment& assignment,
                                           const TopicConfigs& configs) {
  const auto is_awake = [this](NodeId node) {
    const Machine& machine = cluster_.machine(node);
    return machine.state() == MachineState::running && !machine.is_frozen();
  };
  const auto broker = std::ranges::find_if(cluster_.brokers(), is_awake);
  if (broker == cluster_.brokers().end()) return Error{Errc::io, "no broker is running"};
  const auto reply = TRY(call<protocol::CreateTopicsResponse>(*broker, create_topic_request(topic, assignment, configs),
                                                              protocol::CreateTopicsRequest::kMaxVersion));
  const auto& result = reply.message.topics.at(0);
  if (result.error_code != protocol::ErrorCode::NONE) {
    return Error{Errc::invalid, fmt::format("cannot create topic {}: {} {}", topic, name_of(result.error_code),
                                            result.error_message.value_or(""))};
  }
  const auto has_applied_it = [&](NodeId node) {
    if (!is_awake(node)) return true;
    Broker& member = *cluster_.machine(node).broker();
    if (member.image()->topic(result.topic_id) == nullptr) return false;
    for (std::size_t index = 0; index < assignment.size(); ++index) {
      const TopicPartition partition{topic, PartitionId{static_cast<std::int32_t>(index)}};
      const bool is_replica = std::ranges::count(assignment[index], node.value) > 0;
      if (is_replica && member.partitions().find(partition) == nullptr) return false;
    }
    return true;
  };
  if (cluster_.scheduler().run_until([&] { return std::ranges::all_of(cluster_.brokers(), has_applied_it); },
                                     timeout_)) {
    return {};
  }
  return Error{Errc::io, fmt::format("a running broker has not applied topic {} after {} ms", topic, timeout_)};
}

Result<SimulatedClient::Produced> SimulatedClient::produce(NodeId broker, const TopicPartition& partition,
                                                           const std::vector<std::string>& values, Acks acks,
                                                           DurationMs timeout) {
  const ByteVector batch = make_batch(values, cluster_.scheduler().now());
  const auto reply =
      TRY(call<protocol::ProduceResponse>(broker, produce_request(partition, batch, acks, timeout), kProduceVersion));
  const auto& result = reply.message.responses.at(0).partition_responses.at(0);
  return Produced{result.error_code, Offset{result.base_offset}};
}

Result<SimulatedClient::Fetched> SimulatedClient::fetch(NodeId broker, const TopicPartition& partition, Offset offset,
                                                        Isolation isolation) {
  const auto reply =
      TRY(call<protocol::FetchResponse>(broker, fetch_request(partition, offset, isolation), kFetchVersion));
  if (reply.message.error_code != protocol::ErrorCode::NONE) return Fetched{.error = reply.message.error_code};
  const auto& result = reply.message.responses.at(0).partitions.at(0);
  FetchedRecords fetched = TRY(read_fetched_records(result, offset));
  return Fetched{.error = result.error_code,
                 .high_watermark = {result.high_watermark},
                 .last_stable_offset = {result.last_stable_offset},
                 .log_start_offset = {result.log_start_offset},
                 .next_offset = fetched.next_offset,
                 .records = std::move(fetched.records)};
}

}  // namespace cordwood::broker::simulation
