#include "broker/handlers/produce_turn.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <span>
#include <utility>

#include "base/threads/spares.h"
#include "broker/replication/delayed_operation.h"
#include "broker/request_meter.h"

namespace cordwood::broker {
namespace {

// Divides its lifetime among the produces of one write, by the sizes of their batches.
class SharedAppendTime {
 public:
  explicit SharedAppendTime(std::span<StagedAppend* const> group) : group_(group) {
    for (const StagedAppend* append : group) {
      if (const RequestMeter* meter = append->produce->meter()) clock_ = &meter->clock();
    }
    if (clock_ != nullptr) start_ = clock_->monotonic();
  }
  ~SharedAppendTime() {
    if (clock_ == nullptr) return;
    const auto elapsed = static_cast<double>((clock_->monotonic() - start_).value);
    std::size_t bytes = 0;
    for (const StagedAppend* append : group_) bytes += append->batch.size();
    for (const StagedAppend* append : group_) {
      const double share =
          static_cast<double>(append->batch.size()) / static_cast<double>(std::max<std::size_t>(1, bytes));
      if (RequestMeter* meter = append->produce->meter()) meter->add({static_cast<std::int64_t>(elapsed * share)});
    }
  }
  SharedAppendTime(const SharedAppendTime&) = delete;
  SharedAppendTime& operator=(const SharedAppendTime&) = delete;

 private:
  std::span<StagedAppend* const> group_;
  const Clock* clock_ = nullptr;  // null if no produce has a meter
  MonotonicNs start_;
};

// Makes the appends to each partition neighbours, and keeps their order. The order of the partitions does not depend on
// addresses, so that a simulation is repeatable.
void group_by_partition(std::vector<StagedAppend*>& appends) {
  // The upper half of a key stands for the partition, and the lower half is the index. Two partitions with the same
  // upper half only get more writes.
  Reused<std::vector<std::uint64_t>> keys;
  for (const StagedAppend* append : appends) {
    const Partition& partition = *append->partition;
    const std::uint64_t id = partition.topic_id().low + static_cast<std::uint64_t>(partition.name().partition.value);
    keys.push_back(id << 32 | keys.size());
  }
  if (std::ranges::is_sorted(keys)) return;
  std::ranges::sort(keys);
  Reused<std::vector<StagedAppend*>> grouped;
  for (const std::uint64_t key : keys) grouped.push_back(appends[key & UINT32_MAX]);
  appends.swap(grouped);
}

// `results` has one entry for each batch of `group`, in order.
void hand_out_results(std::span<StagedAppend* const> group, std::vector<Partition::Appended>& results) {
  auto next = std::make_move_iterator(results.begin());
  for (StagedAppend* append : group) {
    append->appended = *next++;
    if (append->following == nullptr) continue;
    const auto end = next + std::ssize(append->following->batches);
    append->following->appended.assign(std::exchange(next, end), end);
  }
}

}  // namespace

// The produces of one event loop. Only that loop uses it.
class alignas(kFalseSharingBytes) ProduceTurns::Turn : public std::enable_shared_from_this<Turn> {
 public:
  Turn(Executor& loop, IoPool& io_pool) : loop_(loop), io_pool_(io_pool) {}

  void add(std::uint64_t connection_id, std::shared_ptr<StagedProduce> produce, std::size_t held_bytes) {
    last_connection_ = produce->may_be_joined() ? std::optional(connection_id) : std::nullopt;
    staged_.push_back(std::move(produce));
    staged_bytes_ += held_bytes;
    if (staged_bytes_ >= kMaxStagedBytes) return run();
    if (std::exchange(is_end_posted_, true)) return;
    const std::shared_ptr<End> end = make_shared_reused<End>(shared_from_this());
    loop_.post_bound(BoundFunction::strong(end, [end = end.get()] { end->run(); }));
  }

  // A response may bring the next request of its connection, which may call run() again. So no member is in use while
  // the responses are sent.
  void run() {
    if (staged_.empty()) return;
    Reused<std::vector<std::shared_ptr<StagedProduce>>> produces;
    take_staged(produces);
    // The request that ends the turn must not pay for the appends of other clients.
    const UnmeteredWork for_others;
    Reused<std::vector<StagedAppend*>> appends;
    for (const auto& produce : produces) produce->list(appends);
    if (produces.size() > 1) group_by_partition(appends);
    write_all(appends);
    for (const auto& produce : produces) {
      if (on_pool_.empty() || !on_pool_.contains(produce.get())) produce->on_written();
    }
  }

  bool is_last_staged(std::uint64_t connection_id) const { return last_connection_ == connection_id; }

  // Destroys all produces, which closes their connections. The I/O pool must have stopped.
  void drop_all() {
    drop_staged();
    std::exchange(on_pool_, {});
  }

 private:
  // A produce with batches that the I/O pool has yet to write.
  struct OnPool {
    std::shared_ptr<StagedProduce> produce;
    std::size_t unwritten_batches = 0;
  };

  // Posted to the loop. If the loop ends first, the staged produces are destroyed, which closes their connections.
  class End {
   public:
    explicit End(std::shared_ptr<Turn> turn) : turn_(std::move(turn)) {}
    ~End() {
      if (!has_run_) turn_->drop_staged();
    }
    End(const End&) = delete;
    End& operator=(const End&) = delete;

    void run() {
      has_run_ = true;
      turn_->is_end_posted_ = false;
      turn_->run();
    }

   private:
    std::shared_ptr<Turn> turn_;
    bool has_run_ = false;
  };

  // The appends to each partition must be neighbours.
  void write_all(std::span<StagedAppend* const> appends) {
    DeferredWakes until_all_are_written;
    while (!appends.empty()) {
      std::size_t count = 1;
      while (count < appends.size() && appends[count]->partition == appends.front()->partition) ++count;
      write(appends.first(count));
      appends = appends.subspan(count);
    }
  }

  // Appends the batches of one partition, or queues them.
  void write(std::span<StagedAppend* const> group) {
    const SharedAppendTime shared_time(group);
    Reused<std::vector<MutableBytesView>> batches;
    Reused<std::vector<storage::TransactionRules>> rules;  // empty if no batch needs more than the defaults
    for (const StagedAppend* append : group) {
      batches.push_back(append->batch);
      if (append->rules.requires_verification) {
        rules.resize(batches.size());
        rules.back() = append->rules;
      }
      if (append->following == nullptr) continue;
      batches.insert(batches.end(), append->following->batches.begin(), append->following->batches.end());
    }
    if (!rules.empty()) rules.resize(batches.size());
    auto results = group.front()->partition->try_append_all(batches, storage::AppendOrigin::client, rules);
    if (!results) return write_on_pool(group, batches, rules);
    hand_out_results(group, *results);
    keep_spare(*results);
  }

  // `into` must be empty.
  void take_staged(std::vector<std::shared_ptr<StagedProduce>>& into) {
    staged_bytes_ = 0;
    last_connection_.reset();
    into.swap(staged_);
  }

  void drop_staged() {
    std::vector<std::shared_ptr<StagedProduce>> dropped;
    take_staged(dropped);
  }

  // A disconnect does not cancel this: the batches lie in the frames of the requests, and an append that makes a flush
  // due must be followed by that flush, or the high watermark would stop.
  void write_on_pool(std::span<StagedAppend* const> group, const std::vector<MutableBytesView>& batches,
                     std::vector<storage::TransactionRules> rules) {
    for (const StagedAppend* append : group) {
      OnPool& entry = on_pool_[append->produce];
      entry.produce = append->produce->shared_from_this();
      ++entry.unwritten_batches;
    }
    const std::shared_ptr<Partition>& partition = group.front()->partition;
    partition->queue_appends(batches, storage::AppendOrigin::client, std::move(rules),
                             [self = shared_from_this(), appends = std::vector(group.begin(), group.end())](
                                 std::vector<Partition::Appended> results) {
                               self->loop_.post([self, appends, results = std::move(results)]() mutable {
                                 self->take_results(appends, results);
                               });
                             });
    if (!io_pool_.post(partition->write_lane(), [partition] { partition->write_queued(); })) partition->write_queued();
  }

  void take_results(const std::vector<StagedAppend*>& appends, std::vector<Partition::Appended>& results) {
    // Only drop_all() removes a produce before its results arrive.
    if (on_pool_.empty()) return;
    std::vector<std::shared_ptr<StagedProduce>> written;
    hand_out_results(appends, results);
    for (const StagedAppend* append : appends) {
      const auto entry = on_pool_.find(append->produce);
      if (--entry->second.unwritten_batches > 0) continue;
      written.push_back(std::move(entry->second.produce));
      on_pool_.erase(entry);
    }
    for (const auto& produce : written) produce->on_written();
  }

  Executor& loop_;
  IoPool& io_pool_;
  std::vector<std::shared_ptr<StagedProduce>> staged_;
  std::size_t staged_bytes_ = 0;
  std::optional<std::uint64_t> last_connection_;  // that staged a produce
  bool is_end_posted_ = false;
  std::unordered_map<const StagedProduce*, OnPool> on_pool_;
};

ProduceTurns::~ProduceTurns() {
  for (auto& [loop, turn] : turns_) turn->drop_all();
}

void ProduceTurns::add(const protocol::Peer& peer, std::shared_ptr<StagedProduce> produce, std::size_t held_bytes) {
  turn_of(*peer.loop).add(peer.connection_id, std::move(produce), held_bytes);
}

void ProduceTurns::run(Executor& loop) {
  turn_of(loop).run();
}

bool ProduceTurns::is_last_staged(const protocol::Peer& peer) {
  return turn_of(*peer.loop).is_last_staged(peer.connection_id);
}

ProduceTurns::Turn& ProduceTurns::turn_of(Executor& loop) {
  {
    const std::shared_lock lock(mu_);
    if (const auto found = turns_.find(&loop); found != turns_.end()) return *found->second;
  }
  const std::unique_lock lock(mu_);
  std::shared_ptr<Turn>& turn = turns_[&loop];
  if (!turn) turn = std::make_shared<Turn>(loop, io_pool_);
  return *turn;
}

}  // namespace cordwood::broker
