// The part of repair_step.h that tells a corrupt leader epoch from one that was written out of order.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "broker/replication/repair/repair_step.h"

namespace cordwood::broker {
namespace {

class EpochConfirmation : public std::enable_shared_from_this<EpochConfirmation> {
 public:
  EpochConfirmation(RepairStep step, storage::Hole hole, std::function<void(RepairStep)> otherwise)
      : step_(std::move(step)), hole_(std::move(hole)), otherwise_(std::move(otherwise)) {}

  // One of the first two batches has raised the doubt.
  void compare(std::size_t peer_index, std::size_t batch_index) {
    if (batch_index == hole_.first_doubtful.size()) return accept();
    if (peer_index == step_.peers.replicas.size()) return decide_alone();
    const PeerReplica& peer = step_.peers.replicas[peer_index];
    const storage::BatchInfo& ours = hole_.first_doubtful[batch_index];
    if (ours.last_offset < peer.local_start || ours.last_offset >= peer.tip.end) {
      is_refuted_ = is_refuted_ || peer.is_leader || peer.has_only_remotely(ours.last_offset);
      return compare(peer_index + 1, 0);
    }
    step_.client.read(peer, ours.last_offset,
                      [self = shared_from_this(), peer_index, batch_index](const Result<PeerBatches>& read) {
                        self->on_read(peer_index, batch_index, read);
                      });
  }

 private:
  void on_read(std::size_t peer_index, std::size_t batch_index, const Result<PeerBatches>& read) {
    if (!read) {
      step_.peers.silence =
          fmt::format("broker {} cannot be read: {}", step_.peers.replicas[peer_index].id, read.error().message());
    } else if (!read->valid.batches.empty()) {
      const storage::BatchInfo& ours = hole_.first_doubtful[batch_index];
      const storage::BatchInfo& theirs = read->valid.batches.front().info;
      if (theirs.base_offset == ours.base_offset && theirs.leader_epoch == ours.leader_epoch) {
        return compare(peer_index, batch_index + 1);
      }
      is_refuted_ = true;
    }
    compare(peer_index + 1, 0);
  }

  // A replica does not serve batches that it doubts, so all of them may be asking the same question.
  void decide_alone() {
    if (!is_refuted_ && !step_.has_heard_all()) {
      return step_.done(RepairOutcome{
          RepairOutcome::Kind::must_wait,
          fmt::format("the leader epoch at offset {} is in doubt, and {}", hole_.from, step_.peers.silence)});
    }
    const std::int32_t epoch = hole_.first_doubtful.front().leader_epoch;
    const bool is_plausible =
        hole_.first_doubtful.size() > 1 || std::ranges::any_of(step_.peers.replicas, [&](const PeerReplica& peer) {
          return epoch >= 0 && epoch <= peer.leader_epoch.value;
        });
    return !is_refuted_ && is_plausible ? accept() : otherwise_(std::move(step_));
  }

  void accept() {
    if (const Result<void> accepted = step_.log->accept_epochs(hole_); !accepted) return step_.done(accepted.error());
    step_.done(RepairOutcome{.text = fmt::format("kept the batches at offset {}: their leader epochs are out of order, "
                                                 "but no replica has others",
                                                 hole_.from)});
  }

  RepairStep step_;
  const storage::Hole hole_;
  const std::function<void(RepairStep)> otherwise_;
  bool is_refuted_ = false;  // a peer has another batch there, the leader has none, or it is in remote storage
};

}  // namespace

void confirm_epochs(RepairStep step, const storage::Hole& hole, std::function<void(RepairStep)> otherwise) {
  std::make_shared<EpochConfirmation>(std::move(step), hole, std::move(otherwise))->compare(0, 0);
}

}  // namespace cordwood::broker
