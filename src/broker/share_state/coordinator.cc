#include "broker/share_state/coordinator.h"

#include <set>
#include <string>
#include <utility>

#include "base/check.h"
#include "broker/common/service_environment.h"
#include "broker/configs/broker_configs.h"
#include "broker/coordinator/remote/broker_channel.h"
#include "broker/coordinator/runtime.h"
#include "broker/coordinator/topic_compression.h"
#include "broker/metadata/topic_name.h"
#include "broker/role/topic_creator.h"
#include "broker/share_state/remote_coordinators.h"
#include "broker/share_state/retrying_persister.h"
#include "broker/share_state/rules.h"
#include "broker/share_state/state_shard.h"

namespace cordwood::broker::share_state {
namespace {

using protocol::ErrorCode;
using StateRuntime = coordinator::CoordinatorRuntime<StateShard>;

constexpr DurationMs kStateTopicCreationInterval{1'000};

// None of these settings can change while the broker runs.
std::int32_t share_coordinator_setting(const Config& config, const std::string& name) {
  const auto value = configs::effective_broker_value(config, metadata::Image(), "share.coordinator." + name);
  CHECK(value.has_value(), "share.coordinator.{} has no default", name);
  return static_cast<std::int32_t>(value->integer);
}

std::unique_ptr<StateRuntime> make_state_runtime(const ServiceEnvironment& env, const PartitionTable& partitions,
                                                 PartitionFlusher& flusher, LogFailures& failures) {
  const auto setting = [&env](const char* name) { return share_coordinator_setting(env.config, name); };
  coordinator::RuntimeOptions options;
  options.topic = metadata::kShareGroupState;
  options.contents = "share partitions";
  options.shard.write_timeout = DurationMs{setting("write.timeout.ms")};
  options.shard.base_sequence = 0;  // as Kafka 4.4.0 writes it
  options.shard.compression = coordinator::topic_compression(env, "share.coordinator.state.topic.compression.codec");
  const auto prune = [&env, &partitions, &failures](PartitionId partition, LeaderEpoch epoch, Offset offset) {
    prune_state_log(env, partitions, failures, partition, epoch, offset);
  };
  const StateShard::Dependencies context{
      .env = env,
      .writes = env.metrics.add_counter({"kafka_server_share_coordinator_metrics_write_total",
                                         "Writes of share partition state that this coordinator received.",
                                         {}}),
      .prune = prune,
      .updates_per_snapshot = setting("snapshot.update.records.per.snapshot"),
      .prune_interval = DurationMs{setting("state.topic.prune.interval.ms")},
      .cold_snapshot_interval = DurationMs{setting("cold.partition.snapshot.interval.ms")}};
  return std::make_unique<StateRuntime>(env, partitions, flusher, std::move(options),
                                        [context](PartitionId partition, LeaderEpoch epoch) {
                                          return std::make_unique<StateShard>(context, partition, epoch);
                                        });
}

}  // namespace

Coordinator::Coordinator(const ServiceEnvironment& env, const ClusterRole& role, const PartitionTable& partitions,
                         PartitionFlusher& flusher, LogFailures& failures, TopicCreator& topic_creator)
    : env_(env),
      role_(role),
      topic_creator_(topic_creator),
      runtime_(make_state_runtime(env, partitions, flusher, failures)) {
  if (protocol::ClientLoop* const loop = role.control_loop()) {
    other_brokers_ =
        std::make_unique<coordinator::BrokerChannel>(env, *loop, "share-groups", "Requests of share groups");
    remote_ = std::make_unique<RemoteCoordinators>(*loop, env.clock, other_brokers_->client());
  }
  const auto partition_exists = [&env](const Key& key) {
    const auto topic = env.image()->topic(key.topic_id);
    return topic && topic->partitions.contains(key.partition);
  };
  persister_ = std::make_shared<RetryingPersister>(RetryingPersister::Environment{
      env.clock, env.timers, env.logger,
      [this](const Command& command, ReplyCallback done) { route(command, std::move(done)); }, partition_exists});
}

Coordinator::~Coordinator() = default;

void Coordinator::start() {
  const std::shared_ptr<const metadata::Image> image = env_.image();
  if (role_.has_followers()) return follow(*image);
  runtime_->start(*image);
}

void Coordinator::follow(const metadata::Image& image) {
  runtime_->follow(image);
  if (other_brokers_) other_brokers_->on_image();
}

void Coordinator::apply(const metadata::ImageChange& change) {
  follow(*change.after);
  if (runtime_->partition_count() == 0 || change.delta.deleted_topics.empty()) return;
  const auto deleted = std::make_shared<std::set<Uuid>>();
  for (const auto& [name, id] : change.delta.deleted_topics) deleted->insert(id);
  for (const std::shared_ptr<coordinator::Shard>& shard : runtime_->all_shards()) {
    shard->run_when_loaded([deleted](coordinator::StateMachine& machine, coordinator::Operation& operation) {
      static_cast<StateShard&>(machine).remove_topics([&deleted](Uuid id) { return deleted->contains(id); }, operation);
    });
  }
}

void Coordinator::stop() {
  persister_->stop();
  runtime_->stop();
  if (!remote_) return;
  other_brokers_->stop();
  remote_->stop();
}

void Coordinator::submit(const Command& command, ReplyCallback done) {
  const std::string name = command.key.to_string();
  runtime_->execute(
      name,
      [&](StateShard& shard, coordinator::Operation& operation) { return shard.execute(name, command, operation); },
      [action = command.action, done = std::move(done)](Reply reply, ErrorCode error) {
        done(error == ErrorCode::NONE ? std::move(reply) : Reply{.status = runtime_failure(action, error)});
      });
}

void Coordinator::route(const Command& command, ReplyCallback done) {
  // A single node leads every partition, so its usual path needs no lookup.
  if (!remote_ && runtime_->partition_count() > 0) return submit(command, std::move(done));
  const std::shared_ptr<const metadata::Image> image = env_.image();
  const std::optional<NodeId> leader = runtime_->leader_of(command.key.to_string(), *image);
  if (leader == env_.config.node_id) return submit(command, std::move(done));
  if (leader && remote_) return remote_->submit(*leader, command, std::move(done));
  if (!image->topic(std::string(metadata::kShareGroupState))) create_state_topic();
  done({.status = runtime_failure(command.action, ErrorCode::COORDINATOR_NOT_AVAILABLE)});
}

// All waiting commands come here with each retry, so the attempts are spaced out. A failed one has been logged.
void Coordinator::create_state_topic() {
  if (runtime_->is_stopped()) return;
  const MonotonicNs now = env_.clock.monotonic();
  MonotonicNs due = next_topic_creation_.load();
  if (now < due || !next_topic_creation_.compare_exchange_strong(due, now + to_ns(kStateTopicCreationInterval))) return;
  topic_creator_.create(std::string(metadata::kShareGroupState), [weak = std::weak_ptr(persister_)](ErrorCode error) {
    const std::shared_ptr<RetryingPersister> persister = weak.lock();
    if (persister && error == ErrorCode::NONE) persister->retry_now();
  });
}

Persister& Coordinator::persister() {
  return *persister_;
}

coordinator::BrokerChannel& Coordinator::other_brokers() {
  CHECK(other_brokers_ != nullptr, "a single node has no other brokers");
  return *other_brokers_;
}

const coordinator::ShardTable& Coordinator::shards() const {
  return *runtime_;
}

}  // namespace cordwood::broker::share_state
