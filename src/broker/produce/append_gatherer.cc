#include "broker/produce/append_gatherer.h"

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <shared_mutex>
#include <utility>
#include <vector>

#include "base/threads/spares.h"
#include "broker/replication/delayed_operation.h"

namespace cordwood::broker {
namespace {

struct GatheredBatch {
  ValidBatch* batch = nullptr;
  AppendGatherer::Request* request = nullptr;
};

// Divides its lifetime among the requests of one write, by the sizes of their batches.
class SharedAppendTime {
 public:
  explicit SharedAppendTime(std::span<const GatheredBatch> group) : group_(group) {
    for (const auto& [batch, request] : group) {
      if (request->meter != nullptr) clock_ = &request->meter->clock();
    }
    if (clock_ != nullptr) start_ = clock_->monotonic();
  }
  ~SharedAppendTime() {
    if (clock_ == nullptr) return;
    const auto elapsed = static_cast<double>((clock_->monotonic() - start_).value);
    double bytes = 0;
    for (const auto& [batch, request] : group_) bytes += size_of(*batch);
    for (const auto& [batch, request] : group_) {
      if (request->meter != nullptr)
        request->meter->add({static_cast<std::int64_t>(elapsed * size_of(*batch) / bytes)});
    }
  }
  SharedAppendTime(const SharedAppendTime&) = delete;
  SharedAppendTime& operator=(const SharedAppendTime&) = delete;

 private:
  static double size_of(const ValidBatch& batch) { return static_cast<double>(batch.validated.batch.size()); }

  std::span<const GatheredBatch> group_;
  const Clock* clock_ = nullptr;  // null if no request has a meter
  MonotonicNs start_;
};

// Makes the batches of each partition neighbours, and keeps their order. The order of the partitions does not depend on
// addresses, so that a simulation is repeatable.
void group_by_partition(std::vector<GatheredBatch>& gathered) {
  // The upper half of a key stands for the partition, and the lower half is the index. Two partitions with the same
  // upper half only get more writes.
  Reused<std::vector<std::uint64_t>> keys;
  for (const auto& [batch, request] : gathered) {
    const Partition& partition = batch->partition();
    const std::uint64_t id = partition.topic_id().low + static_cast<std::uint64_t>(partition.name().partition.value);
    keys.push_back(id << 32 | keys.size());
  }
  if (std::ranges::is_sorted(keys)) return;
  std::ranges::sort(keys);
  Reused<std::vector<GatheredBatch>> grouped;
  for (const std::uint64_t key : keys) grouped.push_back(gathered[key & UINT32_MAX]);
  gathered.swap(grouped);
}

}  // namespace

// Only its loop uses it.
class alignas(kFalseSharingBytes) AppendGatherer::OfLoop : public std::enable_shared_from_this<OfLoop> {
 public:
  OfLoop(Executor& loop, IoPool& io_pool) : loop_(loop), io_pool_(io_pool) {}

  void add(Request request) {
    held_bytes_ += request.held_bytes;
    requests_.push_back(std::move(request));
    if (held_bytes_ >= kMaxHeldBytes) return append_now();
    if (std::exchange(is_end_posted_, true)) return;
    const auto end = make_shared_reused<EndOfIteration>(shared_from_this());
    loop_.post_bound(BoundFunction::strong(end, [end = end.get()] { end->run(); }));
  }

  // on_appended may call add() and this function again, so no member is in use while it runs.
  void append_now() {
    if (requests_.empty()) return;
    Reused<std::vector<Request>> requests;
    requests.swap(requests_);
    held_bytes_ = 0;
    // The request that causes the write must not pay for the appends of other clients.
    const UnmeteredWork for_others;
    Reused<std::vector<GatheredBatch>> gathered;
    for (Request& request : requests) {
      for (ValidBatch& batch : request.batches) gathered.push_back({&batch, &request});
    }
    if (requests.size() > 1) group_by_partition(gathered);
    append_groups(gathered);
    for (const Request& request : requests) {
      if (request.on_appended) request.on_appended();
    }
  }

  // Destroys all requests, which closes their connections. The I/O pool must have stopped.
  void drop_all() {
    std::exchange(requests_, {});
    std::exchange(on_pool_, {});
  }

 private:
  // A request with batches that the I/O pool has yet to append. Its key is the address of its first batch.
  struct OnPool {
    BoundFunction on_appended;
    std::size_t batches_left = 0;
  };
  struct QueuedBatch {
    ValidBatch* batch = nullptr;
    const ValidBatch* key = nullptr;
  };

  // Posted to the loop. If the loop ends first, the gathered requests are destroyed, which closes their connections.
  class EndOfIteration {
   public:
    explicit EndOfIteration(std::shared_ptr<OfLoop> owner) : owner_(std::move(owner)) {}
    ~EndOfIteration() {
      if (!has_run_) std::exchange(owner_->requests_, {});
    }
    EndOfIteration(const EndOfIteration&) = delete;
    EndOfIteration& operator=(const EndOfIteration&) = delete;

    void run() {
      has_run_ = true;
      owner_->is_end_posted_ = false;
      owner_->append_now();
    }

   private:
    std::shared_ptr<OfLoop> owner_;
    bool has_run_ = false;
  };

  // The batches of each partition must be neighbours.
  void append_groups(std::span<const GatheredBatch> rest) {
    const DeferredWakes until_all_are_appended;
    while (!rest.empty()) {
      std::size_t count = 1;
      while (count < rest.size() && &rest[count].batch->partition() == &rest.front().batch->partition()) ++count;
      append_group(rest.first(count));
      rest = rest.subspan(count);
    }
  }

  // Appends the batches of one partition, or queues them.
  void append_group(std::span<const GatheredBatch> group) {
    const SharedAppendTime shared_time(group);
    Reused<std::vector<MutableBytesView>> batches;
    Reused<std::vector<storage::TransactionRules>> rules;  // empty if no batch needs more than the defaults
    for (const auto& [batch, request] : group) {
      batches.push_back(batch->validated.batch);
      const storage::TransactionRules& own = batch->entry->transaction_rules;
      if (!own.requires_verification && !own.needs_predecessor) continue;
      rules.resize(group.size());
      rules[batches.size() - 1] = own;
    }
    auto results = group.front().batch->partition().try_append_all(batches, storage::AppendOrigin::client, rules);
    if (!results) return queue_group(group, batches, rules);
    for (std::size_t i = 0; i < group.size(); ++i) group[i].batch->appended = std::move((*results)[i]);
    keep_spare(*results);
  }

  // A disconnect does not cancel this: the batches lie in the frames of the requests, and an append that makes a flush
  // due must be followed by that flush, or the high watermark would stop.
  void queue_group(std::span<const GatheredBatch> group, const std::vector<MutableBytesView>& batches,
                   const std::vector<storage::TransactionRules>& rules) {
    std::vector<QueuedBatch> queued;
    for (const auto& [batch, request] : group) {
      OnPool& waiting = on_pool_[request->batches.data()];
      if (waiting.batches_left++ == 0) waiting.on_appended = std::exchange(request->on_appended, {});
      queued.push_back({batch, request->batches.data()});
    }
    const std::shared_ptr<Partition>& partition = group.front().batch->entry->partition;
    partition->queue_appends(batches, storage::AppendOrigin::client, rules,
                             [self = shared_from_this(), queued](std::vector<Partition::Appended> results) {
                               self->loop_.post([self, queued, results = std::move(results)]() mutable {
                                 self->take_results(queued, results);
                               });
                             });
    if (!io_pool_.post(partition->write_lane(), [partition] { partition->write_queued(); })) partition->write_queued();
  }

  void take_results(const std::vector<QueuedBatch>& queued, std::vector<Partition::Appended>& results) {
    // Only drop_all() removes a request before its results arrive.
    if (on_pool_.empty()) return;
    std::vector<BoundFunction> complete;
    for (std::size_t i = 0; i < queued.size(); ++i) {
      queued[i].batch->appended = std::move(results[i]);
      const auto waiting = on_pool_.find(queued[i].key);
      if (--waiting->second.batches_left > 0) continue;
      complete.push_back(std::move(waiting->second.on_appended));
      on_pool_.erase(waiting);
    }
    for (const BoundFunction& on_appended : complete) on_appended();
  }

  Executor& loop_;
  IoPool& io_pool_;
  std::vector<Request> requests_;  // in the order of add()
  std::size_t held_bytes_ = 0;
  bool is_end_posted_ = false;
  std::unordered_map<const ValidBatch*, OnPool> on_pool_;
};

AppendGatherer::~AppendGatherer() {
  for (auto& [loop, gathered] : loops_) gathered->drop_all();
}

void AppendGatherer::add(Executor& loop, Request request) {
  of_loop(loop).add(std::move(request));
}

void AppendGatherer::append_now(Executor& loop) {
  of_loop(loop).append_now();
}

AppendGatherer::OfLoop& AppendGatherer::of_loop(Executor& loop) {
  {
    const std::shared_lock lock(mu_);
    if (const auto found = loops_.find(&loop); found != loops_.end()) return *found->second;
  }
  const std::unique_lock lock(mu_);
  std::shared_ptr<OfLoop>& gathered = loops_[&loop];
  if (!gathered) gathered = std::make_shared<OfLoop>(loop, io_pool_);
  return *gathered;
}

}  // namespace cordwood::broker
