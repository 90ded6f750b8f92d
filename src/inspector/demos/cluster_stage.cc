#include "inspector/demos/cluster_stage.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "inspector/demos/stage.h"
#include "storage/manager/held_logs.h"

namespace cordwood::inspector::demos {
namespace {

namespace simulation = broker::simulation;

constexpr DurationMs kMaxStepDuration{60'000};

std::string list_of_brokers(std::vector<NodeId> nodes) {
  std::ranges::sort(nodes);
  return fmt::format("{}", fmt::join(nodes, ", "));
}

}  // namespace

bool DemoWrite::is_acknowledged() const {
  return response && response->has_value() && (*response)->error == protocol::ErrorCode::NONE;
}

std::string DemoWrite::outcome() const {
  if (!response) return "waiting";
  if (!response->has_value()) return response->error().message();
  if (!is_acknowledged()) return std::string(name_of((*response)->error));
  return fmt::format("acknowledged at offset {}", (*response)->base_offset);
}

ClusterStage::ClusterStage(api::Demo demo, TopicPartition partition,
                           std::unique_ptr<simulation::SimulatedCluster> cluster)
    : demo_(std::move(demo)), partition_(std::move(partition)), cluster_(std::move(cluster)) {}

Result<std::unique_ptr<ClusterStage>> ClusterStage::start(api::Demo demo, const std::string& topic,
                                                          const simulation::ClusterOptions& options) {
  auto cluster = TRY(simulation::SimulatedCluster::create(options));
  TRY(cluster->start_all());
  std::unique_ptr<ClusterStage> stage(new ClusterStage(std::move(demo), {topic, PartitionId{0}}, std::move(cluster)));
  simulation::TopicConfigs configs;
  for (const api::Setting& one : stage->demo_.settings) configs[one.name] = one.value;
  simulation::Assignment assignment(1);
  for (const NodeId node : stage->cluster_->brokers()) assignment.front().push_back(node.value);
  TRY(stage->connect().create_topic(topic, assignment, configs));
  TRY(stage->wait_for("the first leader", [&] { return stage->replica(NodeId{1}).leadership().is_leader; }));
  stage->demo_.starts_ms = stage->cluster_->scheduler().now().value;
  return stage;
}

broker::metadata::PartitionState ClusterStage::state() {
  const std::shared_ptr<const broker::metadata::Image> image = cluster_->image();
  const broker::metadata::PartitionState* found = image->partition(partition_);
  CHECK(found != nullptr, "a demo never deletes its topic");
  return *found;
}

broker::Broker& ClusterStage::broker_on(NodeId node) {
  broker::Broker* running = cluster_->machine(node).broker();
  CHECK(running != nullptr, "a demo never stops a broker");
  return *running;
}

broker::Partition& ClusterStage::replica(NodeId node) {
  const std::shared_ptr<broker::Partition> found = broker_on(node).partitions().find(partition_);
  CHECK(found != nullptr, "every broker of a demo has a replica");
  return *found;
}

Result<void> ClusterStage::wait_for(std::string_view event, const std::function<bool()>& condition) {
  if (cluster_->scheduler().run_until(condition, kMaxStepDuration)) return {};
  return Error{Errc::io, fmt::format("demo {}: timed out waiting for {}", demo_.name, event)};
}

Result<void> ClusterStage::settle() {
  return wait_for("the followers to catch up", [this] {
    const broker::metadata::PartitionState current = state();
    return current.leader && std::ranges::all_of(current.isr, [&](NodeId node) {
             return log(node).high_watermark() == log(*current.leader).log_end_offset();
           });
  });
}

simulation::SimulatedClient& ClusterStage::connect() {
  return clients_.emplace_back(*cluster_);
}

const DemoWrite& ClusterStage::send(NodeId node, std::string value, simulation::Acks acks) {
  DemoWrite& write = writes_.emplace_back(DemoWrite{std::move(value), acks, std::nullopt});
  const ByteVector batch = simulation::make_batch({write.value}, cluster_->scheduler().now());
  connect().send<protocol::ProduceResponse>(
      node, simulation::produce_request(partition_, batch, acks), simulation::kProduceVersion,
      [&write](const Result<protocol::Reply<protocol::ProduceResponse>>& reply) {
        if (!reply) {
          write.response.emplace(reply.error());
          return;
        }
        const auto& result = reply->message.responses.at(0).partition_responses.at(0);
        write.response.emplace(simulation::SimulatedClient::Produced{result.error_code, Offset{result.base_offset}});
      });
  return write;
}

Result<Offset> ClusterStage::produce(NodeId node, std::string value, simulation::Acks acks) {
  const DemoWrite& write = send(node, std::move(value), acks);
  TRY(wait_for("a Produce response", [&] { return write.response.has_value(); }));
  if (write.is_acknowledged()) return (*write.response)->base_offset;
  return Error{Errc::invalid, fmt::format("demo {}: cannot produce {}: {}", demo_.name, write.value, write.outcome())};
}

Result<std::vector<std::string>> ClusterStage::consume(NodeId node) {
  std::vector<std::string> values;
  // One response has the records of one segment.
  for (Offset next = log(node).log_start_offset(); next < log(node).high_watermark();) {
    const simulation::SimulatedClient::Fetched fetched = TRY(connect().fetch(node, partition_, next));
    if (fetched.error != protocol::ErrorCode::NONE || fetched.next_offset <= next) {
      return Error{Errc::invalid, fmt::format("demo {}: cannot fetch: {}", demo_.name, name_of(fetched.error))};
    }
    for (std::string& value : fetched.values()) values.push_back(std::move(value));
    next = fetched.next_offset;
  }
  return values;
}

Result<api::DemoLog> ClusterStage::look_at_replica(NodeId node) {
  io::FileSystem& disk = cluster_->machine(node).disk();
  api::DemoLog seen;
  std::string role = "closed for repair";
  if (const std::shared_ptr<storage::HeldLog> held = broker_on(node).logs().held_logs().find(partition_)) {
    seen = TRY(look_at_files(disk, held->directory(), partition_, held->checkpoints().high_watermark));
  } else {
    seen = TRY(look_at(disk, log(node), cluster_->scheduler().now()));
    const broker::Partition::Leadership own = replica(node).leadership();
    role = fmt::format("{} in epoch {}", own.is_leader ? "leader" : "follower", own.leader_epoch);
  }
  if (cluster_->is_single_node()) return seen;
  if (cluster_->links().state(node, simulation::kController) != simulation::LinkState::up) role += ", cut off";
  if (std::ranges::count(state().isr, node) == 0) role += ", not in the ISR";
  seen.replica = api::DemoReplica{node.value, std::move(role)};
  return seen;
}

Result<void> ClusterStage::show(std::string title, std::string does, std::string says,
                                const std::vector<api::Fact>& facts) {
  const TimestampMs now = cluster_->scheduler().now();
  api::DemoStep step;
  step.title = std::move(title);
  step.does = std::move(does);
  step.says = std::move(says);
  step.clock_ms = now.value;
  for (const NodeId node : cluster_->brokers()) step.logs.push_back(TRY(look_at_replica(node)));
  const broker::metadata::PartitionState current = state();
  const std::string source = "the partition's state on the controller";
  if (!cluster_->is_single_node()) {
    step.facts = {
        fact("leader", current.leader ? fmt::format("broker {}", *current.leader) : std::string("none"), source),
        fact("leader epoch", current.leader_epoch, source),
        fact("in-sync replicas", list_of_brokers(current.isr), source),
    };
  }
  step.facts.insert(step.facts.end(), facts.begin(), facts.end());
  demo_.steps.push_back(std::move(step));
  return {};
}

}  // namespace cordwood::inspector::demos
