#include "inspector/cluster/cluster_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "broker/config.h"
#include "broker/replication_health.h"
#include "protocol/client_connection.h"

namespace cordwood::inspector {
namespace {

using BrokerRows = std::map<NodeId, api::BrokerRow>;

api::BrokerRow registered_broker_row(const broker::metadata::BrokerRegistration& registration) {
  api::BrokerRow row;
  row.id = registration.id.value;
  if (!registration.endpoints.empty()) {
    const broker::metadata::Endpoint& endpoint = registration.endpoints.front();
    row.address = protocol::NodeAddress{endpoint.host, endpoint.port}.to_string();
  }
  row.rack = registration.rack;
  row.state = registration.in_controlled_shutdown ? api::BrokerState::shutting_down : api::BrokerState::running;
  if (registration.fenced) row.state = api::BrokerState::fenced;
  return row;
}

// This process knows of a start or a stop before the controller does.
void add_process_state(const node::LocalBroker& local, api::BrokerRow& row) {
  using State = node::LocalBroker::State;
  row.id = local.id.value;
  row.address = local.address;
  if (!local.inspector_url.empty()) row.inspector_url = local.inspector_url;
  if (!local.failure.empty()) row.failure = local.failure;
  if (local.state == State::stopped) row.state = api::BrokerState::stopped;
  if (local.state == State::starting) row.state = api::BrokerState::starting;
  if (local.state == State::stopping) row.state = api::BrokerState::shutting_down;
}

void count_replicas_by_broker(const broker::metadata::PartitionState& state, BrokerRows& brokers) {
  for (const NodeId replica : state.replicas) {
    const auto found = brokers.find(replica);
    if (found == brokers.end()) continue;
    ++found->second.replicas;
    if (state.leader == replica) ++found->second.leaders;
    if (!broker::is_in_sync(state, replica)) ++found->second.out_of_sync;
  }
}

api::ActiveController view_controller(const Placement& placement, const Peers& peers,
                                      const broker::metadata::Image& image) {
  api::ActiveController controller;
  controller.epoch = image.epoch;
  controller.embedded = peers.cluster != nullptr || (peers.own != nullptr && !placement.in_cluster);
  std::optional<broker::QuorumStatus> quorum;
  peers.look_at_all([&](const broker::View& view) {
    if (!quorum) quorum = view.quorum();
  });
  if (!quorum) return controller;
  if (quorum->leader) controller.id = quorum->leader->value;
  if (!quorum->address.empty()) controller.address = quorum->address;
  controller.epoch = quorum->epoch;
  if (!quorum->problem.empty()) controller.problem = quorum->problem;
  return controller;
}

// A partition that needs attention. It points into an image.
struct Attention {
  const std::string* topic;
  PartitionId partition;
  const broker::metadata::PartitionState* state;
  bool is_under_replicated;
  bool is_under_min_isr;

  // Sorts the most urgent first, and the internal topics, which have many partitions, after the user's.
  auto rank() const {
    return std::tuple(state->leader.has_value(), !is_under_min_isr, !is_under_replicated, topic->starts_with("__"));
  }

  api::ClusterPartition row() const {
    return {.topic = *topic,
            .partition = partition.value,
            .leader = state->leader ? std::optional<std::int64_t>(state->leader->value) : std::nullopt,
            .replicas = node_numbers(state->replicas),
            .isr = node_numbers(state->isr),
            .eligible = node_numbers(state->eligible_leader_replicas),
            .adding = node_numbers(state->adding_replicas),
            .removing = node_numbers(state->removing_replicas),
            .under_replicated = is_under_replicated,
            .under_min_isr = is_under_min_isr};
  }
};

void add_partition_health(const broker::metadata::Image& image, const Peers& peers, Page page, api::Cluster& cluster) {
  std::vector<Attention> listed;
  for (const auto& [name, topic] : image.topics) {
    std::optional<std::int32_t> min_isr;  // computed only for a topic that needs it
    for (const auto& [id, state] : topic->partitions) {
      ++cluster.partitions;
      const bool is_reassigning = broker::is_reassigning(state);
      const bool is_under_replicated = state.leader && state.isr.size() < broker::replication_factor(state);
      if (state.leader && !is_under_replicated && !is_reassigning) continue;
      if (!min_isr) min_isr = peers.min_insync_replicas(image, name);
      const bool is_under_min_isr = state.leader && state.isr.size() < broker::effective_min_isr(state, *min_isr);
      if (!state.leader) ++cluster.offline;
      if (is_under_replicated) ++cluster.under_replicated;
      if (is_under_min_isr) ++cluster.under_min_isr;
      if (is_reassigning) ++cluster.reassigning;
      listed.push_back({&name, id, &state, is_under_replicated, is_under_min_isr});
    }
  }
  std::ranges::stable_sort(listed, {}, &Attention::rank);
  cluster.total = std::ssize(listed);
  for (std::size_t i = page.from; i < page.end(listed.size()); ++i) cluster.rows.push_back(listed[i].row());
  cluster.next = page.next(listed.size());
}

std::pair<node::BrokerAction, const char*> action_and_words(api::BrokerAction action) {
  switch (action) {
    case api::BrokerAction::start:
      return {node::BrokerAction::start, "is starting"};
    case api::BrokerAction::stop:
      return {node::BrokerAction::stop, "is handing its leaderships over and will then stop"};
    case api::BrokerAction::kill:
      break;
  }
  return {node::BrokerAction::kill, "is being killed. It will recover its logs at the next start"};
}

}  // namespace

api::Cluster view_cluster(const Placement& placement, const Peers& peers, Page page) {
  // The states come first, so that the metadata already reflects every start and stop that they report as complete.
  const std::vector<node::LocalBroker> local_brokers = peers.local_brokers();
  const auto image = peers.cluster != nullptr ? peers.cluster->image() : placement.image;
  BrokerRows brokers;
  for (const auto& [id, registration] : image->brokers) brokers.emplace(id, registered_broker_row(registration));
  for (const node::LocalBroker& local : local_brokers) add_process_state(local, brokers[local.id]);
  for (const auto& [name, topic] : image->topics) {
    for (const auto& [id, state] : topic->partitions) count_replicas_by_broker(state, brokers);
  }
  peers.look_at_all([&](const broker::View& view) {
    const auto found = brokers.find(view.config().node_id);
    if (found == brokers.end()) return;
    const broker::IsrChanges changes = view.isr_changes();
    found->second.max_lag = view.follower_totals().max_lag.value;
    found->second.isr_shrinks = static_cast<std::int64_t>(changes.shrinks);
    found->second.isr_expands = static_cast<std::int64_t>(changes.expands);
  });

  api::Cluster cluster;
  for (auto& [id, row] : brokers) cluster.brokers.push_back(std::move(row));
  cluster.controller = view_controller(placement, peers, *image);
  add_partition_health(*image, peers, page, cluster);
  return cluster;
}

Result<api::Done> request_broker_action(const Peers& peers, std::int64_t broker_id, api::BrokerAction action) {
  if (peers.cluster == nullptr) {
    return Error{Errc::unsupported, "only the brokers of `cordwood --brokers N` can be stopped and started here"};
  }
  const std::vector<node::LocalBroker> brokers = peers.local_brokers();
  const auto found = std::ranges::find(brokers, broker_id, [](const node::LocalBroker& one) { return one.id.value; });
  if (found == brokers.end()) {
    return Error{Errc::not_found, fmt::format("there is no broker {}; the ids are 1 to {}", broker_id, brokers.size())};
  }
  const auto [requested, words] = action_and_words(action);
  // A failure appears in LocalBroker::failure. Waiting would deadlock, because a stop waits for this request.
  peers.cluster->request(found->id, requested, [](const Result<void>& /*outcome*/) {});
  return api::Done{.says = fmt::format("Broker {} {}.", broker_id, words)};
}

}  // namespace cordwood::inspector
