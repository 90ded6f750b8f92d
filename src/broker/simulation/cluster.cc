#include "broker/simulation/cluster.h"

#include <algorithm>

#include "base/check.h"
#include "base/uuid.h"
#include "remote_log/layouts/local_tiered_layout.h"
#include "remote_log/stores/directory_store.h"
#include "remote_log/stores/faulty_store.h"

namespace cordwood::broker::simulation {
namespace {

constexpr DurationMs kClusterStartTimeout{60'000};

Result<Config> node_config(const ClusterOptions& options, NodeId node, const std::string& cluster_id,
                           Journal& journal) {
  const std::string replicas = std::to_string(std::min(options.brokers, 3));
  Settings settings = {
      {"node.id", std::to_string(node.value)},
      {"log.dirs", "/data"},
      {"controller.listener.names", "CONTROLLER"},
      {"offsets.topic.num.partitions", "1"},
      {"offsets.topic.replication.factor", replicas},
      {"transaction.state.log.num.partitions", "1"},
      {"transaction.state.log.replication.factor", replicas},
      {"transaction.state.log.min.isr", std::to_string(std::min(options.brokers, 2))},
      {"group.initial.rebalance.delay.ms", "0"},
  };
  if (options.has_remote_storage) {
    settings.emplace_back("cordwood.remote.storage", fmt::format("file://{}", kRemoteDirectory));
    settings.emplace_back("rlmm.config.remote.log.metadata.topic.num.partitions", "1");
    settings.emplace_back("rlmm.config.remote.log.metadata.topic.replication.factor", replicas);
    settings.emplace_back("rlmm.config.remote.log.metadata.topic.min.isr",
                          std::to_string(std::min(options.brokers, 2)));
  }
  if (options.is_single_node) {
    settings.emplace_back("listeners", "PLAINTEXT://broker1:9092,CONTROLLER://broker1:9093");
  } else if (node == kController) {
    settings.emplace_back("listeners", "PLAINTEXT://controller:9092,CONTROLLER://controller:9093");
  } else {
    settings.emplace_back("process.roles", "broker");
    settings.emplace_back("controller.quorum.bootstrap.servers", "controller:9093");
    settings.emplace_back("listeners", fmt::format("PLAINTEXT://broker{}:9092", node));
    settings.emplace_back("broker.rack", fmt::format("rack{}", node));
  }
  settings.insert(settings.end(), options.settings.begin(), options.settings.end());
  if (const auto own = options.node_settings.find(node.value); own != options.node_settings.end()) {
    settings.insert(settings.end(), own->second.begin(), own->second.end());
  }
  JournalLogger logger(journal, "settings");
  Config config = TRY(Config::from_properties(settings, logger));
  if (!config.cluster_id) config.cluster_id = cluster_id;
  return config;
}

}  // namespace

SimulatedCluster::SimulatedCluster(std::uint64_t seed)
    : scheduler_(seed),
      client_loop_(client_network_.start_loop("loop").value()),
      last_image_(std::make_shared<metadata::Image>()) {}

Result<std::unique_ptr<SimulatedCluster>> SimulatedCluster::create(const ClusterOptions& options) {
  std::unique_ptr<SimulatedCluster> cluster(new SimulatedCluster(options.seed));
  for (std::int32_t id = 1; id <= options.brokers; ++id) cluster->brokers_.push_back(NodeId{id});
  std::vector<NodeId> nodes = cluster->brokers_;
  if (!options.is_single_node) nodes.push_back(kController);
  const std::string cluster_id = Uuid::random(cluster->scheduler_.random()).to_string();
  if (options.has_remote_storage) TRY(cluster->open_remote_store());
  for (const NodeId node : nodes) {
    Config config = TRY(node_config(options, node, cluster_id, cluster->journal_));
    const auto program = node == kController ? Machine::Program::controller : Machine::Program::broker;
    cluster->machines_[node] = std::make_unique<Machine>(cluster->scheduler_, cluster->network_, cluster->journal_,
                                                         std::move(config), program);
    cluster->machines_[node]->start_options().object_store = cluster->remote_store_;
  }
  return cluster;
}

Result<void> SimulatedCluster::open_remote_store() {
  remote_disk_ = std::make_unique<io::MemFileSystem>(&scheduler_);
  const remote_log::StoreEnvironment environment{remote_disk_.get(), &scheduler_, &scheduler_.random(), &store_logger_};
  std::shared_ptr<remote_log::ObjectStore> directory = TRY(remote_log::open_directory_store(
      {.root = io::join(kRemoteDirectory, remote_log::kLocalTieredRoot)}, environment));
  remote_store_ = std::make_shared<remote_log::FaultyStore>(std::move(directory), scheduler_.random().next());
  return {};
}

remote_log::FaultyStore& SimulatedCluster::remote_store() {
  CHECK(remote_store_ != nullptr, "the cluster has remote storage");
  return *remote_store_;
}

io::MemFileSystem& SimulatedCluster::remote_disk() {
  CHECK(remote_disk_ != nullptr, "the cluster has remote storage");
  return *remote_disk_;
}

Machine& SimulatedCluster::machine(NodeId node) {
  const auto found = machines_.find(node);
  CHECK(found != machines_.end(), "the cluster has a node {}", node);
  return *found->second;
}

Result<void> SimulatedCluster::start_all() {
  if (!is_single_node() && machine(kController).state() == MachineState::stopped) machine(kController).start();
  for (const NodeId broker : brokers_) {
    if (machine(broker).state() == MachineState::stopped) machine(broker).start();
  }
  const auto first_failed = [this] {
    return std::ranges::find_if(machines_, [](const auto& entry) { return entry.second->failure().has_value(); });
  };
  const bool has_ended =
      scheduler_.run_until([&] { return first_failed() != machines_.end() || is_formed(); }, kClusterStartTimeout);
  if (!has_ended) return Error{Errc::io, fmt::format("the brokers did not join within {} ms", kClusterStartTimeout)};
  const auto failed = first_failed();
  if (failed == machines_.end()) return {};
  Error error = *failed->second->failure();
  error.what = fmt::format("{}: {}", failed->second->name(), error.what);
  return error;
}

bool SimulatedCluster::is_formed() {
  const auto is_running = [this](NodeId node) { return machine(node).state() == MachineState::running; };
  if (!std::ranges::all_of(brokers_, is_running)) return false;
  return std::ranges::all_of(brokers_, [this](NodeId observer) {
    const std::shared_ptr<const metadata::Image> known = machine(observer).broker()->image();
    return std::ranges::all_of(brokers_, [&](NodeId node) {
      const auto registration = known->brokers.find(node);
      return registration != known->brokers.end() && !registration->second.fenced &&
             registration->second.epoch == machine(node).broker()->broker_epoch();
    });
  });
}

void SimulatedCluster::isolate(NodeId node, LinkState state) {
  journal_.note("isolate " + machine(node).name());
  for (const auto& [other, unused] : machines_) {
    if (other != node) links().partition(node, other, state);
  }
}

std::shared_ptr<const metadata::Image> SimulatedCluster::image() {
  if (is_single_node()) {
    if (const Broker* broker = machine(brokers_.front()).broker()) last_image_ = broker->image();
  } else if (const ControllerNode* controller = machine(kController).controller()) {
    last_image_ = controller->image();
  }
  return last_image_;
}

}  // namespace cordwood::broker::simulation
