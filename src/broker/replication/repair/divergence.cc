// The part of repair_step.h that finds the logs which contradict what is known about the committed one.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "broker/replication/repair/repair_step.h"

namespace cordwood::broker {
namespace {

// If a record at this offset was committed, it has this leader epoch.
struct Anchor {
  Offset offset;
  std::int32_t epoch = -1;
};

// Absent if the batches do not begin with one that holds the offset.
std::optional<std::int32_t> epoch_at(Offset offset, const storage::ReplicatedBatches& read) {
  if (read.batches.empty() || read.batches.front().info.base_offset > offset) return std::nullopt;
  return read.batches.front().info.leader_epoch;
}

class DivergenceSearch : public std::enable_shared_from_this<DivergenceSearch> {
 public:
  DivergenceSearch(RepairStep step, storage::LogTip tip, std::function<void(RepairStep)> then)
      : step_(std::move(step)), tip_(tip), then_(std::move(then)) {}

  // The replica with the highest high watermark is right below it.
  void start() {
    const PeerReplica witness = *std::ranges::max_element(step_.peers.replicas, {}, &PeerReplica::high_watermark);
    const Offset last_committed = witness.high_watermark - OffsetDelta{1};
    const Offset last_common = std::min(last_committed, tip_.end - OffsetDelta{1});
    ask(witness, last_committed, [this, witness, last_committed, last_common](std::optional<std::int32_t> epoch) {
      if (epoch) anchors_.push_back({last_committed, *epoch});
      ask(witness, last_common, [this, last_common](std::optional<std::int32_t> theirs) {
        const std::optional<std::int32_t> ours = theirs ? own_epoch_at(last_common) : std::nullopt;
        step_.has_diverged = ours && ours != theirs;
        add_own_anchors();
        check(0, 0);
      });
    });
  }

 private:
  std::optional<std::int32_t> own_epoch_at(Offset offset) {
    const Result<storage::HeldLog::Read> read = step_.log->read(offset);
    return read ? epoch_at(offset, storage::split_replicated_batches(read->batches)) : std::nullopt;
  }

  // Before its loss, this log had every committed record.
  void add_own_anchors() {
    if (step_.has_diverged || !step_.counts_as_complete || step_.log->health().may_diverge) return;
    const Offset last = tip_.end - OffsetDelta{1};
    if (const std::optional<std::int32_t> epoch = own_epoch_at(last)) anchors_.push_back({last, *epoch});
    const std::vector<storage::EpochEntry> epochs = step_.log->epochs();
    if (epochs.size() > 1 && epochs.back().start_offset > tip_.end) {
      anchors_.push_back({epochs.back().start_offset - OffsetDelta{1}, std::prev(epochs.end(), 2)->epoch.value});
    }
  }

  void check(std::size_t peer_index, std::size_t anchor_index) {
    if (peer_index == step_.peers.replicas.size()) return then_(std::move(step_));
    PeerReplica& peer = step_.peers.replicas[peer_index];
    if (anchor_index == anchors_.size() || peer.has_diverged) return check(peer_index + 1, 0);
    const Anchor anchor = anchors_[anchor_index];
    peer.has_diverged = peer.tip.end <= anchor.offset && peer.tip.epoch > anchor.epoch;
    ask(peer, anchor.offset, [this, &peer, peer_index, anchor_index, anchor](std::optional<std::int32_t> epoch) {
      peer.has_diverged = peer.has_diverged || (epoch && epoch != anchor.epoch);
      check(peer_index, anchor_index + 1);
    });
  }

  void ask(const PeerReplica& peer, Offset offset, std::function<void(std::optional<std::int32_t>)> done) {
    if (offset < peer.log_start || offset >= peer.tip.end) return done(std::nullopt);
    if (peer.has_only_remotely(offset)) {
      const Result<LeaderEpoch> epoch = step_.client.remote_epoch(peer, offset);
      if (!epoch && epoch.error().code != Errc::out_of_range) return wait_for(peer.id, epoch.error());
      return done(epoch ? std::optional(epoch->value) : std::nullopt);
    }
    step_.client.read(
        peer, offset,
        [self = shared_from_this(), id = peer.id, offset, done = std::move(done)](const Result<PeerBatches>& read) {
          if (read) return done(epoch_at(offset, read->valid));
          self->wait_for(id, read.error());
        });
  }

  void wait_for(NodeId peer, const Error& why) {
    step_.done(RepairOutcome{RepairOutcome::Kind::must_wait,
                             fmt::format("broker {} cannot be read: {}", peer, why.message())});
  }

  RepairStep step_;
  const storage::LogTip tip_;
  const std::function<void(RepairStep)> then_;
  std::vector<Anchor> anchors_;
};

}  // namespace

void mark_diverged_logs(RepairStep step, std::function<void(RepairStep)> then) {
  const Result<storage::LogTip> tip = step.log->tip();
  if (!tip) return step.done(tip.error());
  // Of two logs that end in the same epoch, one is the beginning of the other.
  const auto has_same_epoch = [&](const PeerReplica& peer) { return peer.tip.epoch == tip->epoch; };
  if (step.has_leader || std::ranges::all_of(step.peers.replicas, has_same_epoch)) return then(std::move(step));
  std::make_shared<DivergenceSearch>(std::move(step), *tip, std::move(then))->start();
}

}  // namespace cordwood::broker
