// Enumerates small clusters after a fault, lets plan() recover them, and checks the four rules of
// docs/contributing/internals/recovery-plan.md against every history that fits the evidence.
//
// Two leaders have written from the offset `fork` on, in the epochs 1 and 2. Either may be the true history: the second
// after a clean or unclean election, and the first if a third leader has committed it without writing anything.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>

#include "replica_model.h"

namespace cordwood::storage::recovery::model {
namespace {

struct History {
  int fork = 1;
  int epoch = 1;  // from there on

  int epoch_at(int offset) const { return offset < fork ? 1 : epoch; }
  History rival() const { return {fork, 3 - epoch}; }
};

template <class Predicate>
bool for_some_history(Predicate holds) {
  return std::ranges::any_of(std::array<History, 6>{{{1, 1}, {1, 2}, {2, 1}, {2, 2}, {3, 1}, {3, 2}}}, holds);
}

class SmallCluster {
 public:
  // A peer is silent, or has 16 sets of intact batches in either history, with or without a high watermark.
  static constexpr std::int64_t kPeers = 65;
  static constexpr std::int64_t kWithoutPeers = std::int64_t{3} * 2 * 2 * 2 * 4 * 16 * 2;
  static constexpr std::int64_t kCount = kWithoutPeers * kPeers * kPeers;

  SmallCluster(std::int64_t number, int peers)
      : number_(number), rest_(number), fork_(1 + choose(3)), ours_(1 + choose(2)) {
    const bool has_epoch_file = choose(2) == 1;
    before_.was_flushed = choose(2) == 1;
    const int feature = choose(4);
    before_.has_transaction = feature == 1;
    before_.is_compacted = feature == 2;
    before_.accepts_loss = feature == 3;
    add_replica(ours_, choose(32));
    if (has_epoch_file)
      before_.replicas[0].epochs = {{{1}, {0}}, ours_ == 2 ? EpochEntry{{2}, {fork_}} : EpochEntry{{3}, {kBatches}}};
    for (int i = 0; i < peers; ++i) {
      const int state = choose(kPeers);
      add_replica(1 + (state / 32 % 2), state % 32);
      before_.replicas.back().is_silent = state == kPeers - 1;
    }
    // Only committed records are compacted, and the cleaner keeps the last batch.
    if (Replica& peer = before_.replicas.back();
        before_.is_compacted && peer.cells.back() == ours_ && peer.high_watermark > 0) {
      peer.cells[kRecord] = peer.cells[kEnding] = kGap;
    }
  }

  // Returns the rule that is broken, or what has happened.
  std::string run() {
    if (!fits({fork_, ours_})) return "impossible";
    after_ = before_;
    after_.recover(static_cast<std::size_t>(number_ / 7) % before_.replicas.size());
    if (after_.has_destroyed_batch) return "broken rule 3";
    if (!after_.is_served) return is_wait_needed(after_.replicas[0]) ? "waits" : "broken rule 4";
    const Cells& served = after_.replicas[0].cells;
    if (before_.has_transaction && served[kRecord] > 0 && served[kEnding] <= 0 && served.back() > 0)
      return "broken rule 2";
    if (!for_some_history([this](History history) { return keeps(history); })) return "broken rule 1";
    const bool has_lost = served.front() <= 0 || (!before_.is_compacted && std::ranges::min(served) <= 0);
    if (has_lost && before_.replicas[0].high_watermark > 0 && !after_.has_reported_loss)
      return "broken rule 4: no report";
    return has_lost ? "loses" : "heals";
  }

  std::string describe() const {
    std::string text =
        fmt::format("cluster {}: fork {}, {} epoch entries, flushed {}, transaction {}, compacted {}, unclean {}",
                    number_, fork_, before_.replicas[0].epochs.size(), before_.was_flushed, before_.has_transaction,
                    before_.is_compacted, before_.accepts_loss);
    for (std::size_t i = 0; i < before_.replicas.size(); ++i) {
      const Replica& now = after_.replicas[i];
      text += now.is_silent ? "\n  silent"
                            : fmt::format("\n  {} committed to {} -> {}, wait {}", before_.replicas[i].cells,
                                          now.high_watermark, now.cells, now.waits ? static_cast<int>(*now.waits) : -1);
    }
    return text;
  }

 private:
  int choose(std::int64_t choices) { return static_cast<int>(std::exchange(rest_, rest_ / choices) % choices); }

  void add_replica(int history, int state) {
    Replica& replica = before_.replicas.emplace_back();
    for (int i = 0; i < kBatches; ++i)
      replica.cells.at(i) = (state >> i) % 2 == 1 ? History{fork_, history}.epoch_at(i) : kMissing;
    replica.high_watermark = replica.committed_end = state >= 16 ? kBatches : 0;
  }

  static bool shows(const Replica& replica, History history) {
    return std::count(replica.cells.begin() + history.fork, replica.cells.end(), history.epoch) > 0;
  }
  bool is_known_committed(History history) const {
    return std::ranges::any_of(before_.replicas,
                               [&](const Replica& one) { return shows(one, history) && one.high_watermark > 0; });
  }
  bool has_copy(History history, int offset) const {
    return std::ranges::any_of(before_.replicas,
                               [&](const Replica& one) { return one.cells.at(offset) == history.epoch_at(offset); });
  }
  bool has_silent_peer() const { return std::ranges::any_of(before_.replicas, &Replica::is_silent); }

  // Whether the evidence allows this to be the true history. The first replica had all of that.
  bool fits(History history) const {
    for (const Replica& replica : before_.replicas) {
      if (std::count(replica.cells.begin(), replica.cells.begin() + history.fork, 2) > 0) return false;
      if (shows(replica, history) && shows(replica, history.rival())) return false;
    }
    const Replica& first = before_.replicas[0];
    if (!first.epochs.empty() && (history.epoch != ours_ || history.fork != fork_)) return false;
    return !shows(first, history.rival()) && (history.epoch == 2 || !is_known_committed(history.rival()));
  }

  // Whether what is served is right if this history is the true one.
  bool keeps(History history) const {
    const History rival = history.rival();
    const bool may_give_up = before_.accepts_loss;
    if (!fits(history) || (fits(rival) && is_known_committed(rival) && !is_known_committed(history) && !may_give_up))
      return false;
    const Cells& served = after_.replicas[0].cells;
    const Cells& last_peer = before_.replicas.back().cells;
    const bool was_compacted = last_peer[kEnding] == kGap;
    if (was_compacted && last_peer.front() > 0 && served[kRecord] > 0 && served[kEnding] <= 0) return false;
    for (int i = 0; i < kBatches; ++i) {
      if (served.at(i) > 0 && served.at(i) != history.epoch_at(i)) return false;
      if (served.at(i) > 0 || (was_compacted && (i == kRecord || i == kEnding))) continue;
      // A single node saves its unflushed end instead of waiting for the outcome of a transaction.
      const bool is_saved = before_.replicas.size() == 1 && !before_.was_flushed && has_lost_marker() && i >= kEnding;
      if (!is_saved && !may_give_up && (has_copy(history, i) || has_silent_peer())) return false;
    }
    return true;
  }

  bool has_lost_marker() const {
    const auto lacks = [&](History history) {
      return fits(history) && has_copy(history, kBatches - 1) && !has_copy(history, kEnding);
    };
    return before_.has_transaction && for_some_history(lacks);
  }

  bool is_wait_needed(const Replica& replica) const {
    if (!replica.waits || before_.accepts_loss) return false;
    const auto is_lacking = [](int cell) { return cell <= 0; };
    const auto waits_rightly = [&](const Replica& peer) { return &peer != &replica && is_wait_needed(peer); };
    switch (*replica.waits) {
      case WaitReason::silent_peer:
        return has_silent_peer() && std::ranges::any_of(replica.cells, is_lacking);
      case WaitReason::corrupt_peer:
        return std::ranges::any_of(after_.replicas, waits_rightly);
      case WaitReason::flushed_records:
        return before_.was_flushed &&
               for_some_history([this](History history) { return fits(history) && !has_copy(history, kBatches - 1); });
      case WaitReason::rival_batches:
        return for_some_history([this](History history) { return fits(history) && fits(history.rival()); });
      case WaitReason::unknown_outcome:
        return has_lost_marker();
      case WaitReason::no_leader:
      case WaitReason::remote_record:
        break;
    }
    return false;
  }

  const std::int64_t number_;
  std::int64_t rest_;
  const int fork_;
  const int ours_;  // the history that the first replica had
  Cluster before_;
  Cluster after_;
};

void check_small_clusters(std::int64_t count, int peers, std::int64_t stride) {
  std::map<std::string, std::int64_t> results;
  for (std::int64_t number = 0; number < count; number += stride) {
    SmallCluster cluster(number, peers);
    const std::string result = cluster.run();
    if (++results[result] <= 12 && result.starts_with("broken"))
      ADD_FAILURE() << result << " in " << cluster.describe();
  }
  for (const char* result : {"heals", "loses", "waits"}) EXPECT_GT(results[result], 0) << result;
  fmt::print("{}\n", results);
}

TEST(SmallClusters, OneReplica) {
  check_small_clusters(SmallCluster::kWithoutPeers, 0, 1);
}

TEST(SmallClusters, ThreeReplicas) {
  check_small_clusters(SmallCluster::kCount, 2, std::getenv("CORDWOOD_LONG") == nullptr ? 307 : 1);
}

}  // namespace
}  // namespace cordwood::storage::recovery::model
