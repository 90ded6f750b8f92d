#include "broker/replication/leader/isr_manager.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/io_pool.h"
#include "base/mutex.h"
#include "broker/common/service_environment.h"
#include "broker/metadata/controller_channel.h"
#include "broker/replication/leader/replica_tracker.h"
#include "broker/replication/partition.h"
#include "broker/replication/partition_table.h"
#include "broker/role/cluster_role.h"
#include "protocol/messages/alter_partition.h"

namespace cordwood::broker {

using protocol::AlterPartitionRequest;
using protocol::AlterPartitionResponse;
using protocol::ErrorCode;

// Not file-local, because closures of IsrManager::State hold these types.
using IsrKey = std::pair<Uuid, PartitionId>;
struct SentProposal {
  std::shared_ptr<Partition> partition;
  IsrProposal proposal;
};
using SentProposals = std::map<IsrKey, SentProposal>;

namespace {

constexpr DurationMs kAlterPartitionBackoff{50};

// Fills the fields of both versions. The encoder takes those of the version that is negotiated.
AlterPartitionRequest make_alter_partition(const SentProposals& proposals, NodeId leader, std::int64_t broker_epoch) {
  AlterPartitionRequest request;
  request.broker_id = leader.value;
  request.broker_epoch = broker_epoch;
  for (const auto& [key, sent] : proposals) {
    if (request.topics.empty() || request.topics.back().topic_id != key.first) {
      request.topics.emplace_back().topic_id = key.first;
    }
    AlterPartitionRequest::Partition& change = request.topics.back().partitions.emplace_back();
    change.partition_index = key.second.value;
    change.leader_epoch = sent.proposal.leader_epoch.value;
    change.partition_epoch = sent.proposal.partition_epoch;
    // A leader has nothing to recover after an unclean election, and the controller expands no ISR until it hears so.
    change.leader_recovery_state = 0;
    for (const IsrProposal::Member& member : sent.proposal.isr) {
      change.new_isr.push_back(member.id.value);
      change.new_isr_with_epochs.push_back({member.id.value, member.id == leader ? broker_epoch : member.broker_epoch});
    }
  }
  return request;
}

std::map<IsrKey, IsrResponse> isr_responses_of(const AlterPartitionResponse& response) {
  std::map<IsrKey, IsrResponse> responses;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      IsrResponse& entry = responses[{topic.topic_id, PartitionId{partition.partition_index}}];
      entry = {partition.error_code, LeaderEpoch{partition.leader_epoch}, partition.partition_epoch, {}};
      for (const std::int32_t id : partition.isr) entry.isr.push_back({id});
    }
  }
  return responses;
}

std::string isr_text(const IsrProposal& proposal) {
  std::vector<std::int32_t> ids;
  ids.reserve(proposal.isr.size());
  for (const IsrProposal::Member& member : proposal.isr) ids.push_back(member.id.value);
  return fmt::format("[{}]", fmt::join(ids, ","));
}

}  // namespace

class IsrManager::State : public std::enable_shared_from_this<State> {
 public:
  State(const ServiceEnvironment& env, const ClusterRole& role, const PartitionTable& partitions)
      : env_(env), role_(role), partitions_(partitions) {}

  void schedule_lag_check() {
    const DurationMs interval{std::max<std::int64_t>(1, env_.config.replica_lag_time_max_ms.value / 2)};
    run_after(interval, &State::check_lag);
  }

  void review_all(const metadata::Image& image) {
    for (const auto& partition : partitions_.all()) review(partition, image);
  }

  // The settings matter because of min.insync.replicas.
  void apply(const metadata::ImageChange& change) {
    const metadata::ImageDelta& delta = change.delta;
    const metadata::Image& image = *change.after;
    if (!delta.brokers.empty() || delta.has_configs_of(metadata::ResourceType::broker)) return review_all(image);
    for (const auto& topic : delta.reconfigured_topics(image)) {
      for (const auto& [index, state] : topic->partitions) review(partitions_.find(topic->id, index), image);
    }
    for (const auto& [id, topic] : delta.topics) {
      for (const auto& [index, state] : topic.partitions) {
        if (state && state->leader == env_.config.node_id) review(partitions_.find(id, index), image);
      }
    }
  }

  void record_fetch(const std::shared_ptr<Partition>& partition, const FollowerFetch& fetch) {
    update(partition, fetch.time, [&](auto& replicas, const auto& log) { return replicas.record_fetch(fetch, log); });
    partition->wake({.low_watermark = true});
  }

  void stop() { is_stopped_ = true; }

  Counters counters() const { return {shrinks_, expands_, failed_updates_}; }

 private:
  void review(const std::shared_ptr<Partition>& partition, const metadata::Image& image) {
    if (!partition) return;
    update(partition, [&](auto& replicas, const auto& log) { return replicas.update_eligibility(image, log); });
    partition->wake({.low_watermark = true});
  }

  // Runs `step` on the partition's tracker, sends the proposal if it returns true, and lets the high watermark follow.
  template <class Step>
  void update(const std::shared_ptr<Partition>& partition, MonotonicNs now, const Step& step) {
    bool has_proposed = false;
    const auto run = [&](ReplicaTracker& replicas, const LeaderLog& log) {
      replicas.set_time(now, to_ns(env_.config.replica_lag_time_max_ms));
      has_proposed = step(replicas, log);
    };
    if (partition->update_replicas(std::cref(run)) && !partition->try_publish_high_watermark()) {
      env_.io_pool.post(partition->write_lane(), [partition] { partition->publish_high_watermark(); });
    }
    if (has_proposed) enqueue(partition);
  }
  template <class Step>
  void update(const std::shared_ptr<Partition>& partition, const Step& step) {
    update(partition, env_.clock.monotonic(), step);
  }

  void run_after(DurationMs delay, void (State::*function)()) {
    auto task = [weak = weak_from_this(), function] {
      const auto self = weak.lock();
      if (self && !self->is_stopped_) (*self.*function)();
    };
    if (delay.value == 0) return role_.control_loop()->post(std::move(task));
    role_.control_loop()->schedule(env_.clock.monotonic() + to_ns(delay), std::move(task));
  }

  void check_lag() {
    const std::shared_ptr<const metadata::Image> image = env_.image();
    for (const auto& partition : partitions_.all()) {
      update(partition, [&](auto& replicas, const auto& log) {
        return replicas.update_eligibility(*image, log) || replicas.remove_lagging_followers(log);
      });
    }
    schedule_lag_check();
  }

  void enqueue(const std::shared_ptr<Partition>& partition) {
    {
      MutexLock lock(mu_);
      queued_[{partition->topic_id(), partition->name().partition}] = partition;
      if (std::exchange(is_sending_, true)) return;
    }
    run_after(DurationMs{0}, &State::send_queued);
  }

  // The proposals are read only here, so that none is sent after the metadata log has made it obsolete.
  void send_queued() {
    std::map<IsrKey, std::shared_ptr<Partition>> queued;
    {
      MutexLock lock(mu_);
      queued.swap(queued_);
      is_sending_ = !queued.empty();
    }
    if (queued.empty()) return;
    SentProposals sent;
    for (const auto& entry : queued) {
      entry.second->read_replicas([&](const ReplicaTracker& replicas) {
        if (const auto& proposal = replicas.pending()) sent[entry.first] = {entry.second, *proposal};
      });
    }
    if (sent.empty()) return run_after(DurationMs{0}, &State::send_queued);
    AlterPartitionRequest request = make_alter_partition(sent, env_.config.node_id, role_.broker_epoch());
    metadata::call_controller<AlterPartitionResponse>(
        *role_.controller_channel(), metadata::ControllerLane::alter_partition, std::move(request),
        env_.config.request_timeout_ms,
        [weak = weak_from_this(),
         sent = std::move(sent)](const Result<protocol::Reply<AlterPartitionResponse>>& reply) {
          const auto self = weak.lock();
          if (self && !self->is_stopped_) self->take_reply(sent, reply);
        });
  }

  void take_reply(const SentProposals& sent, const Result<protocol::Reply<AlterPartitionResponse>>& reply) {
    if (!reply || reply->message.error_code != ErrorCode::NONE) {
      report_failure(reply ? std::string(protocol::name_of(reply->message.error_code)) : reply.error().message());
      for (const auto& [key, entry] : sent) enqueue(entry.partition);
      return run_after(kAlterPartitionBackoff, &State::send_queued);
    }
    last_failure_.clear();
    const std::map<IsrKey, IsrResponse> responses = isr_responses_of(reply->message);
    const IsrResponse missing{.error = ErrorCode::UNKNOWN_SERVER_ERROR};
    bool has_errors = false;
    for (const auto& [key, entry] : sent) {
      const auto found = responses.find(key);
      const IsrResponse& response = found != responses.end() ? found->second : missing;
      resolve(entry, response);
      has_errors = has_errors || response.error != ErrorCode::NONE;
    }
    // A follower whose proposal was withdrawn gets a new one with its next fetch, which must not flood the controller.
    run_after(has_errors ? kAlterPartitionBackoff : DurationMs{0}, &State::send_queued);
  }

  void resolve(const SentProposal& sent, const IsrResponse& response) {
    auto resolution = ReplicaTracker::Resolution::obsolete;
    update(sent.partition, [&](auto& replicas, const auto&) {
      resolution = replicas.resolve(sent.proposal, response);
      return resolution == ReplicaTracker::Resolution::send_again;
    });
    const std::string name = sent.partition->name().to_string();
    // NEW_LEADER_ELECTED means that the change has completed a reassignment that moves the leader.
    if (response.error == ErrorCode::NONE || response.error == ErrorCode::NEW_LEADER_ELECTED) {
      ++(sent.proposal.is_expansion ? expands_ : shrinks_);
      env_.logger.info(
          "{}: the ISR {} to {}{}", name, sent.proposal.is_expansion ? "expanded" : "shrank", isr_text(sent.proposal),
          sent.proposal.is_expansion ? "" : " because a follower lagged for longer than replica.lag.time.max.ms");
    } else if (resolution != ReplicaTracker::Resolution::obsolete) {
      ++failed_updates_;
      env_.logger.info("{}: the controller rejected the ISR {} with {}", name, isr_text(sent.proposal),
                       protocol::name_of(response.error));
    }
  }

  void report_failure(const std::string& cause) {
    if (std::exchange(last_failure_, cause) == cause) return;
    env_.logger.warn("cannot send ISR changes to the controller; retrying: {}", cause);
  }

  const ServiceEnvironment& env_;
  const ClusterRole& role_;
  const PartitionTable& partitions_;
  std::string last_failure_;  // used by the control loop only
  std::atomic<bool> is_stopped_ = false;
  std::atomic<std::uint64_t> shrinks_ = 0;
  std::atomic<std::uint64_t> expands_ = 0;
  std::atomic<std::uint64_t> failed_updates_ = 0;

  Mutex mu_;
  std::map<IsrKey, std::shared_ptr<Partition>> queued_ GUARDED_BY(mu_);
  bool is_sending_ GUARDED_BY(mu_) = false;  // a request is in flight, or send_queued() is scheduled
};

IsrManager::IsrManager(const ServiceEnvironment& env, const ClusterRole& role, const PartitionTable& partitions)
    : state_(std::make_shared<State>(env, role, partitions)) {}

IsrManager::~IsrManager() {
  stop();
}

void IsrManager::start() {
  state_->schedule_lag_check();
}

void IsrManager::on_image(const std::shared_ptr<const metadata::Image>& image) {
  state_->review_all(*image);
}

void IsrManager::apply(const metadata::ImageChange& change) {
  state_->apply(change);
}

void IsrManager::stop() {
  state_->stop();
}

void IsrManager::record_fetch(const std::shared_ptr<Partition>& partition, const FollowerFetch& fetch) {
  state_->record_fetch(partition, fetch);
}

IsrManager::Counters IsrManager::counters() const {
  return state_->counters();
}

}  // namespace cordwood::broker
