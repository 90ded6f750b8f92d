#include "broker/replication/follower/replica_fetchers.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/resources/memory_budget.h"
#include "broker/broker.h"
#include "broker/replication/follower/replica_fetcher.h"

namespace cordwood::broker {

class ReplicaFetchers::Impl {
 public:
  explicit Impl(FetcherContext context) : context_(std::move(context)) {}

  void on_image(const std::shared_ptr<const metadata::Image>& image) {
    MutexLock lock(mu_);
    apply(image);
  }

  void stop() {
    // A second caller must wait too. Readers of the status need not.
    MutexLock stop_lock(stop_mu_);
    std::map<FetcherId, Slot> stopping;
    MutexLock lock(mu_);
    is_stopped_ = true;
    stopping.swap(fetchers_);
  }

  FollowerTotals visit_statuses(const std::function<void(const FollowerStatus&)>& visit) const {
    FollowerTotals totals{.bytes_in = counters_.bytes_in.load(),
                          .fetches = counters_.fetches.load(),
                          .truncations = counters_.truncations.load(),
                          .corrupt_fetches = counters_.corrupt_fetches.load()};
    MutexLock lock(mu_);
    for (const auto& [id, slot] : fetchers_) {
      slot.fetcher->for_each_status([&](const FollowerStatus& status) {
        ++totals.partitions;
        if (status.state == FollowerState::failed) ++totals.failed_partitions;
        totals.max_lag = std::max(totals.max_lag, status.lag.value_or(OffsetDelta{0}));
        visit(status);
      });
    }
    return totals;
  }

 private:
  struct FetcherId {
    NodeId leader;
    int index = 0;
    auto operator<=>(const FetcherId&) const = default;
  };
  // A fetcher without partitions keeps its loop, because stopping it might wait for a disk.
  struct Slot {
    std::unique_ptr<ReplicaFetcher> fetcher;
    ReplicaFetcher::Update pending;
  };
  struct Assigned {
    FetcherId fetcher;
    LeaderEpoch leader_epoch;
  };

  void apply(const std::shared_ptr<const metadata::Image>& image) REQUIRES(mu_) {
    if (is_stopped_) return;
    const std::shared_ptr<const metadata::Image> before = std::exchange(image_, image);
    const bool was_shutting_down = std::exchange(is_shutting_down_, is_in_controlled_shutdown(*image));
    const bool checks_all = std::exchange(has_unassigned_, false) || was_shutting_down != is_shutting_down_;
    // Images share the topics that did not change.
    for (const auto& [id, old] : before->topics_by_id) {
      const std::shared_ptr<const metadata::TopicState> topic = image->topic(id);
      if (topic == old) continue;
      for (const auto& [partition, state] : old->partitions) {
        if (!topic || !topic->partitions.contains(partition)) unassign({id, partition});
      }
    }
    for (const auto& [id, topic] : image->topics_by_id) {
      if (!checks_all && before->topic(id) == topic) continue;
      for (const auto& [partition, state] : topic->partitions) follow(*topic, partition, state);
    }
    for (auto& [id, slot] : fetchers_) {
      const ReplicaFetcher::Target target = target_of(*image, id.leader);
      if (target == slot.pending.target && slot.pending.assigned.empty() && slot.pending.removed.empty()) continue;
      slot.pending.target = target;
      slot.fetcher->update(std::exchange(slot.pending, {.target = target}));
    }
  }

  bool is_in_controlled_shutdown(const metadata::Image& image) const {
    const auto us = image.brokers.find(context_.config.node_id);
    return us != image.brokers.end() && us->second.in_controlled_shutdown &&
           us->second.epoch == context_.broker_epoch();
  }

  ReplicaFetcher::Target target_of(const metadata::Image& image, NodeId leader) const {
    ReplicaFetcher::Target target{.metadata_version = image.metadata_version()};
    const auto broker = image.brokers.find(leader);
    if (broker == image.brokers.end()) return target;
    const std::vector<metadata::Endpoint>& endpoints = broker->second.endpoints;
    const auto found =
        std::ranges::find(endpoints, context_.config.inter_broker_listener_name, &metadata::Endpoint::name);
    if (found != endpoints.end()) target.address = protocol::NodeAddress{found->host, found->port};
    return target;
  }

  bool should_follow(const metadata::PartitionState& state) const REQUIRES(mu_) {
    const NodeId us = context_.config.node_id;
    const std::vector<NodeId>& required = is_shutting_down_ ? state.isr : state.replicas;
    return state.leader && *state.leader != us && std::ranges::find(required, us) != required.end();
  }

  void follow(const metadata::TopicState& topic, PartitionId partition, const metadata::PartitionState& state)
      REQUIRES(mu_) {
    const FollowerKey key{topic.id, partition};
    if (!should_follow(state)) return unassign(key);
    const LeaderEpoch leader_epoch{state.leader_epoch};
    if (const auto known = assigned_.find(key); known != assigned_.end()) {
      if (known->second.fetcher.leader != *state.leader) {
        unassign(key);
      } else if (known->second.leader_epoch == leader_epoch) {
        return;
      }
    }
    TopicPartition name{topic.name, partition};
    const auto count = static_cast<std::size_t>(std::max(context_.config.num_replica_fetchers, 1));
    const FetcherId id{*state.leader, static_cast<int>(std::hash<TopicPartition>{}(name) % count)};
    Slot* const slot = find_or_start(id);
    if (slot == nullptr) return;
    assigned_[key] = {id, leader_epoch};
    slot->pending.assigned.push_back({key, std::move(name), leader_epoch});
  }

  void unassign(const FollowerKey& key) REQUIRES(mu_) {
    if (const auto known = assigned_.extract(key)) fetchers_.at(known.mapped().fetcher).pending.removed.push_back(key);
  }

  Slot* find_or_start(const FetcherId& id) REQUIRES(mu_) {
    if (const auto found = fetchers_.find(id); found != fetchers_.end()) return &found->second;
    if (has_unassigned_) return nullptr;
    Result<std::unique_ptr<protocol::ClientLoop>> loop =
        context_.network.start_loop(fmt::format("fetcher-{}-{}", id.leader, id.index));
    if (!loop) {
      if (!std::exchange(has_logged_start_failure_, true)) {
        context_.logger.error("cannot start fetching from broker {}: {}; retrying", id.leader, loop.error().message());
      }
      has_unassigned_ = true;
      schedule_retry();
      return nullptr;
    }
    has_logged_start_failure_ = false;
    Slot& slot = fetchers_[id];
    slot.fetcher = std::make_unique<ReplicaFetcher>(context_, counters_, id.leader, id.index, std::move(*loop));
    return &slot;
  }

  // A quiet cluster may never publish another image.
  void schedule_retry() REQUIRES(mu_) {
    if (std::exchange(is_retry_scheduled_, true)) return;
    const DurationMs delay = std::max(context_.config.replica_fetch_backoff_ms, DurationMs{1});
    context_.timers.schedule(context_.clock.monotonic() + to_ns(delay), [this] {
      MutexLock lock(mu_);
      is_retry_scheduled_ = false;
      const std::shared_ptr<const metadata::Image> current = image_;
      apply(current);
    });
  }

  const FetcherContext context_;
  FetcherCounters counters_;
  Mutex stop_mu_;  // taken before mu_
  mutable Mutex mu_;
  std::shared_ptr<const metadata::Image> image_ GUARDED_BY(mu_) = std::make_shared<metadata::Image>();
  std::map<FollowerKey, Assigned> assigned_ GUARDED_BY(mu_);
  std::map<FetcherId, Slot> fetchers_ GUARDED_BY(mu_);
  bool is_shutting_down_ GUARDED_BY(mu_) = false;
  bool has_unassigned_ GUARDED_BY(mu_) = false;  // a fetcher could not be started
  bool is_retry_scheduled_ GUARDED_BY(mu_) = false;
  bool has_logged_start_failure_ GUARDED_BY(mu_) = false;
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

Result<std::unique_ptr<ReplicaFetchers>> ReplicaFetchers::start(Broker& broker) {
  // Each fetcher holds one response at a time, and each leader has its own fetchers.
  const std::int64_t per_leader = broker.memory().responses().value / 2;
  const std::int64_t per_fetcher = per_leader / std::max<std::int64_t>(broker.config().num_replica_fetchers, 1);
  return std::make_unique<ReplicaFetchers>(FetcherContext{
      .config = broker.config(),
      .clock = broker.clock(),
      .logger = broker.logger(),
      .network = broker.network(),
      .logs = broker.logs(),
      .partitions = broker.partitions(),
      .quota = broker.replication_quotas().follower(),
      .broker_epoch = [&broker] { return broker.broker_epoch(); },
      .log_failed = [&broker](const storage::PartitionLog& log, const Error& why) { broker.log_failed(log, why); },
      .timers = broker.control_loop(),
      .fs = broker.environment().fs,
      .max_response_bytes = {std::max<std::int64_t>(per_fetcher, 1 * MiB)}});
}

ReplicaFetchers::ReplicaFetchers(FetcherContext context) : impl_(std::make_unique<Impl>(std::move(context))) {}

ReplicaFetchers::~ReplicaFetchers() {
  stop();
}

void ReplicaFetchers::on_image(const std::shared_ptr<const metadata::Image>& image) {
  impl_->on_image(image);
}

void ReplicaFetchers::stop() {
  impl_->stop();
}

ReplicaFetchersStatus ReplicaFetchers::status() const {
  ReplicaFetchersStatus status;
  status.totals = impl_->visit_statuses([&](const FollowerStatus& one) { status.partitions.push_back(one); });
  std::ranges::stable_sort(status.partitions, {}, &FollowerStatus::partition);
  return status;
}

FollowerTotals ReplicaFetchers::totals() const {
  return impl_->visit_statuses([](const FollowerStatus&) {});
}

}  // namespace cordwood::broker
