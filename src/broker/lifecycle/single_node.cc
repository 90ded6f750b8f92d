#include "broker/lifecycle/single_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "broker/configs/cluster_settings.h"
#include "broker/groups/coordinator.h"
#include "broker/metadata/controller/sole_voter.h"
#include "broker/metadata/cordon_change.h"
#include "broker/metadata/log/start_reserve.h"
#include "broker/role/single_node_role.h"
#include "broker/security/security.h"
#include "broker/share_state/coordinator.h"
#include "broker/transactions/coordinator.h"
#include "broker/transactions/in_doubt/resolver.h"
#include "broker/transactions/producer_ids_in_use.h"

namespace cordwood::broker {
namespace {

metadata::ControllerOptions embedded_controller_options(const Config& config) {
  metadata::ControllerOptions options = metadata::metadata_log_options(config);
  for (const ListenerAddress& listener : configs::effective_advertised_listeners(config)) {
    options.listeners.push_back(endpoint_of(listener));
  }
  options.controller_listener = endpoint_of(config.controller_listener);
  options.rack = config.rack;
  return options;
}

}  // namespace

SingleNode::SingleNode(Broker& broker) : Role(broker) {}

SingleNode::~SingleNode() = default;

Result<std::unique_ptr<SingleNode>> SingleNode::open(Broker& broker) {
  std::unique_ptr<SingleNode> node(new SingleNode(broker));
  metadata::ControllerOptions options = embedded_controller_options(broker.config());
  options.on_directory_failure = [self = node.get(), directory = options.metadata_dir] {
    self->fail({Errc::io, fmt::format("the metadata log directory {} has failed", directory)});
  };
  options.executor = node->shared_executor();
  node->controller_ = TRY(metadata::Controller::open(broker.environment(), broker.logs(), std::move(options)));
  node->cluster_role_ = std::make_unique<SingleNodeRole>(broker.config(), broker.environment(), *node->controller_);
  return node;
}

ClusterRole& SingleNode::cluster_role() {
  return *cluster_role_;
}

Result<void> SingleNode::start(Broker::StartOptions options) {
  // Before the logs load: they can do without the space that they would take from it.
  metadata::keep_start_reserve(*broker().environment().fs, configured_metadata_dir(broker().config()));
  // Also before the logs load, because loading drops the producers that have expired.
  apply_dynamic_settings(metadata::Image{}, *controller_->image());
  broker().security().on_image(controller_->image());
  controller_->add_change_listener([this](const metadata::ImageChange& change) { apply(change); });
  TRY(controller_->register_broker());
  TRY(load_logs(std::move(options)));
  return lead();
}

void SingleNode::apply(const metadata::ImageChange& change) {
  broker().security().apply(change);
  apply_dynamic_settings(change.before, *change.after);
  if (partitions_follow_) apply_to_partitions(change);
  if (!coordinators_follow_) return;
  apply_to_coordinators(change);
  record_directories_of_new_logs(change);
  record_cordoned_directories(*change.after);
}

// A log is created in another directory than the controller's choice if a client has requested that, or if a disk is
// full.
void SingleNode::record_directories_of_new_logs(const metadata::ImageChange& change) {
  for (const auto& [id, topic] : change.delta.topics) {
    for (const auto& [index, state] : topic.partitions) {
      const TopicPartition partition{topic.name, index};
      if (!state || change.before.partition(partition) != nullptr) continue;
      const std::optional<Uuid> actual = broker().logs().directory_of(partition);
      if (actual && std::ranges::count(state->directories, *actual) == 0) controller_->log_moved(partition, *actual);
    }
  }
}

// Does what a member's heartbeat does. The change is queued before the client that altered the setting gets a response.
void SingleNode::record_cordoned_directories(const metadata::Image& published) {
  const auto decide = [this](const metadata::Image& image) {
    metadata::Controller::Decision decision;
    if (auto change =
            metadata::cordon_change(image, broker().config().node_id, broker().logs().cordoned_directories())) {
      decision.records.push_back(metadata::record_for(image.metadata_version(), *std::move(change)));
    }
    return decision;
  };
  if (!decide(published).records.empty()) controller_->submit(decide);
}

Result<void> SingleNode::load_logs(Broker::StartOptions options) {
  storage::LogManager::LoadCallbacks callbacks = load_callbacks(controller_->image(), options);
  callbacks.grace = options.loading_grace;
  callbacks.loaded_late = [this](const TopicPartition& partition) { log_loaded_late(partition); };
  TRY(broker().logs().load(std::move(callbacks)));
  const std::int64_t first_unused_id = survey_producers(broker().logs(), *broker().environment().fs,
                                                        *controller_->image(), broker().transactions().loaded_epochs());
  skip_used_producer_ids(*cluster_role_, broker().producer_ids(), first_unused_id);
  // The controller's thread is also told of logs that load late, so the two cannot overlap.
  controller_->run_between_changes(
      [this](const metadata::Image&) { broker().partitions().begin_with(controller_->image()); });
  controller_->wait_until_idle();
  return {};
}

void SingleNode::log_loaded_late(const TopicPartition& partition) {
  if (const std::shared_ptr<storage::PartitionLog> log = broker().logs().find(partition)) {
    skip_used_producer_ids(*cluster_role_, broker().producer_ids(),
                           survey_producers(*log, broker().transactions().loaded_epochs()));
  }
  broker().log_mover().log_loaded(partition);
  controller_->run_between_changes([this, partition](const metadata::Image& image) {
    broker().partitions().log_loaded(partition, image);
    if (coordinators_follow_) offer_log_to_coordinators(partition, image);
    offer_log_to_tiering(partition);
    notice_failed_directories();
  });
}

Result<void> SingleNode::lead() {
  partitions_follow_ = true;
  TRY(controller_->unfence());
  TRY(start_coordinators());
  coordinators_follow_ = true;
  record_cordoned_directories(*controller_->image());
  // Catches up with a log that finished loading while the coordinators started.
  controller_->run_between_changes([this](const metadata::Image& image) {
    broker().groups().partition_loaded(image);
    broker().transactions().follow(image);
    broker().transactions().resolver().watch_all();
    broker().share_coordinator().follow(image);
  });
  start_log_upkeep();
  broker().security().start_token_expiry(*controller_);
  return {};
}

Result<void> SingleNode::shut_down() {
  const Result<std::int64_t> epoch = controller_->shut_down();
  // The mark of a clean shutdown is true without the epoch too.
  Result<void> closed = close_logs(epoch ? *epoch : -1);
  if (!epoch) return epoch.error();
  return closed;
}

std::int64_t SingleNode::broker_epoch() const {
  return cluster_role_->broker_epoch();
}

void SingleNode::allocate_producer_ids(std::function<void(Result<ProducerIdAllocator::Block>)> done) {
  controller_->allocate_producer_ids([done = std::move(done)](Result<metadata::Controller::ProducerIdBlock> block) {
    if (!block) return done(block.error());
    done(ProducerIdAllocator::Block{block->first, block->size});
  });
}

std::unique_ptr<storage::LogMover> SingleNode::make_log_mover() {
  return std::make_unique<storage::LogMover>(
      broker().environment(), broker().logs(),
      [this](const TopicPartition& partition, Uuid directory) { controller_->log_moved(partition, directory); },
      storage::LogMover::Options{.executor = shared_executor() != nullptr ? &broker().background() : nullptr});
}

}  // namespace cordwood::broker
