#include "broker/replication/follower/replica_fetchers.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <utility>

#include "base/resources/memory_budget.h"
#include "broker/dynamic_settings.h"
#include "broker/replication/follower/replica_fetcher.h"

namespace cordwood::broker {

class ReplicaFetchers::Impl {
 public:
  explicit Impl(FetcherContext context) : context_(std::move(context)) {}

  void on_image(const std::shared_ptr<const metadata::Image>& image) {
    MutexLock lock(mu_);
    apply(image, image == image_ ? metadata::ImageDelta() : metadata::compare_images(*image_, *image));
  }

  void on_change(const metadata::ImageChange& change) {
    MutexLock lock(mu_);
    apply(change.after, change.delta);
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
    std::uint64_t updates_sent = 0;
  };
  struct Assigned {
    FetcherId fetcher;
    LeaderEpoch leader_epoch;
  };
  // A removal that its fetcher has not applied yet. Within one leader epoch, only one thread may append to a log, so no
  // other fetcher gets the partition until then.
  struct Release {
    Assigned from;
    std::uint64_t update = 0;  // the number of the fetcher's update that carries it
    bool is_awaited = false;
  };

  void apply(const std::shared_ptr<const metadata::Image>& image, const metadata::ImageDelta& delta) REQUIRES(mu_) {
    if (is_stopped_) return;
    const std::shared_ptr<const metadata::Image> before = std::exchange(image_, image);
    const bool was_shutting_down = std::exchange(is_shutting_down_, is_in_controlled_shutdown(*image));
    const bool is_resized = update_fetcher_count(*image);
    const bool has_released = std::exchange(has_released_, false);
    const bool checks_all =
        std::exchange(has_unassigned_, false) || was_shutting_down != is_shutting_down_ || is_resized || has_released;
    for (const auto& [name, id] : delta.deleted_topics) {
      for (const auto& [partition, state] : before->topics.at(name)->partitions) unassign({id, partition});
    }
    for (const auto& [id, topic] : delta.topics) {
      for (const auto& [partition, state] : topic.partitions) {
        state ? follow({id, partition}, topic.name, *state) : unassign({id, partition});
      }
    }
    if (checks_all) {
      for (const auto& [id, topic] : image->topics_by_id) {
        for (const auto& [partition, state] : topic->partitions) follow({id, partition}, topic->name, state);
      }
    }
    for (auto& [id, slot] : fetchers_) {
      const ReplicaFetcher::Target target = target_of(*image, id.leader);
      if (target == slot.pending.target && slot.pending.assigned.empty() && slot.pending.removed.empty()) continue;
      slot.pending.target = target;
      ++slot.updates_sent;
      if (!slot.pending.removed.empty()) {
        slot.pending.on_removed = [this, fetcher = id, update = slot.updates_sent] { on_removed(fetcher, update); };
      }
      slot.fetcher->update(std::exchange(slot.pending, {.target = target}));
    }
  }

  // Returns whether the number has changed.
  bool update_fetcher_count(const metadata::Image& image) REQUIRES(mu_) {
    const std::int32_t before = std::exchange(fetcher_count_, replica_fetcher_count(context_.config, image));
    if (before == 0 || before == fetcher_count_) return false;
    context_.logger.info("num.replica.fetchers has changed from {} to {}", before, fetcher_count_);
    return true;
  }

  void on_removed(const FetcherId& fetcher, std::uint64_t update) {
    MutexLock lock(mu_);
    for (auto at = releases_.begin(); at != releases_.end();) {
      const Release& release = at->second;
      const bool is_done = release.from.fetcher == fetcher && release.update <= update;
      if (is_done && release.is_awaited) has_released_ = true;
      at = is_done ? releases_.erase(at) : std::next(at);
    }
    const std::shared_ptr<const metadata::Image> current = image_;
    if (has_released_) apply(current, {});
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

  void follow(const FollowerKey& key, const std::string& topic, const metadata::PartitionState& state) REQUIRES(mu_) {
    if (!should_follow(state)) return unassign(key);
    const LeaderEpoch leader_epoch{state.leader_epoch};
    TopicPartition name{topic, key.partition};
    const std::size_t index = std::hash<TopicPartition>{}(name) % static_cast<std::size_t>(fetcher_count_);
    const FetcherId id{*state.leader, static_cast<int>(index)};
    if (const auto known = assigned_.find(key); known != assigned_.end()) {
      if (known->second.fetcher != id) {
        unassign(key);
      } else if (known->second.leader_epoch == leader_epoch) {
        return;
      }
    }
    if (const auto held = releases_.find(key); held != releases_.end()) {
      Release& release = held->second;
      release.is_awaited = release.from.leader_epoch == leader_epoch && release.from.fetcher != id;
      if (release.is_awaited) return;
    }
    Slot* const slot = find_or_start(id);
    if (slot == nullptr) return;
    assigned_[key] = {id, leader_epoch};
    const bool is_in_sync = std::ranges::count(state.isr, context_.config.node_id) > 0;
    slot->pending.assigned.push_back({key, std::move(name), leader_epoch, is_in_sync});
  }

  void unassign(const FollowerKey& key) REQUIRES(mu_) {
    const auto known = assigned_.extract(key);
    if (!known) return;
    Slot& slot = fetchers_.at(known.mapped().fetcher);
    slot.pending.removed.push_back(key);
    releases_[key] = {known.mapped(), slot.updates_sent + 1};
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
      apply(current, {});
    });
  }

  const FetcherContext context_;
  FetcherCounters counters_;
  Mutex stop_mu_;  // taken before mu_
  mutable Mutex mu_;
  std::shared_ptr<const metadata::Image> image_ GUARDED_BY(mu_) = std::make_shared<metadata::Image>();
  std::map<FollowerKey, Assigned> assigned_ GUARDED_BY(mu_);
  std::map<FollowerKey, Release> releases_ GUARDED_BY(mu_);
  std::map<FetcherId, Slot> fetchers_ GUARDED_BY(mu_);
  std::int32_t fetcher_count_ GUARDED_BY(mu_) = 0;  // for each leader; 0 before the first image
  bool has_released_ GUARDED_BY(mu_) = false;       // a partition that waited for its old fetcher can be assigned
  bool is_shutting_down_ GUARDED_BY(mu_) = false;
  bool has_unassigned_ GUARDED_BY(mu_) = false;  // a fetcher could not be started
  bool is_retry_scheduled_ GUARDED_BY(mu_) = false;
  bool has_logged_start_failure_ GUARDED_BY(mu_) = false;
  bool is_stopped_ GUARDED_BY(mu_) = false;
};

ReplicaFetchers::ReplicaFetchers(FetcherContext context) : impl_(std::make_unique<Impl>(std::move(context))) {}

ReplicaFetchers::~ReplicaFetchers() {
  stop();
}

void ReplicaFetchers::on_image(const std::shared_ptr<const metadata::Image>& image) {
  impl_->on_image(image);
}

void ReplicaFetchers::apply(const metadata::ImageChange& change) {
  impl_->on_change(change);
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
