#include "broker/replication/repair/range_copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <utility>

namespace cordwood::broker {
namespace {

class RangeCopy : public std::enable_shared_from_this<RangeCopy> {
 public:
  RangeCopy(PeerClient& client, PeerReplica peer, std::shared_ptr<storage::HeldLog> log, CopyRange range,
            std::function<void(Result<CopiedRange>)> done)
      : client_(client),
        peer_(std::move(peer)),
        log_(std::move(log)),
        range_(std::move(range)),
        done_(std::move(done)),
        copied_{.reached = range_.from, .last_epoch = range_.min_epoch} {}

  void read_next() {
    if (copied_.reached >= range_.to) return finish(End::complete);
    if (copied_.reached >= peer_.tip.end) return finish(lacks_until(Offset{INT64_MAX}));
    if (copied_.reached < peer_.local_start) return finish(lacks_until(peer_.local_start));
    client_.read(peer_, copied_.reached,
                 [self = shared_from_this()](const Result<PeerBatches>& read) { self->on_read(read); });
  }

 private:
  using End = CopiedRange::End;

  void on_read(const Result<PeerBatches>& read) {
    if (!read) {
      copied_.problem = fmt::format("{} cannot be read: {}", peer_.name(), read.error().message());
      return finish(End::peer_failed);
    }
    const std::span<const storage::BatchToAppend> batches = read->valid.batches;
    if (batches.empty()) return finish(lacks_until(read->next));
    std::optional<End> end;
    std::size_t count = 0;
    while (count < batches.size() && !(end = take(batches[count]))) ++count;
    if (const Result<void> staged = log_->stage(batches.first(count)); !staged) return done_(staged.error());
    return end ? finish(*end) : read_next();
  }

  // Returns why the copy ends before this batch, or counts the batch.
  std::optional<End> take(const storage::BatchToAppend& batch) {
    const storage::BatchInfo& info = batch.info;
    if (copied_.reached >= range_.to) return End::complete;
    // The header of a compressed legacy batch has only its last offset.
    const Offset base = info.magic < 2 && info.last_offset < range_.to ? copied_.reached : info.base_offset;
    if (base > copied_.reached) {
      copied_.is_compacted = true;
      if (!range_.allows_gaps) return lacks_until(base);
      copied_.reached = copied_.last_gap_end = std::min(base, range_.to);
      if (base >= range_.to) return End::complete;
    }
    copied_.has_other_batch = range_.belongs && !range_.belongs(info);
    if (copied_.has_other_batch) return lacks_until(next(info.last_offset));
    const bool epoch_fits =
        info.magic < 2 || (info.leader_epoch >= copied_.last_epoch && info.leader_epoch <= range_.max_epoch);
    if (base < range_.min_base || info.last_offset >= range_.to) return End::diverged;
    if (!epoch_fits && !range_.allows_unordered_epochs) return End::diverged;
    if (!epoch_fits) copied_.unordered_end = next(info.last_offset);
    if (info.magic == 2 && batch.header.record_count <= batch.header.last_offset_delta) copied_.is_compacted = true;
    range_.min_base = copied_.reached = next(info.last_offset);
    copied_.last_epoch = info.leader_epoch;
    copied_.bytes += info.size;
    return std::nullopt;
  }

  End lacks_until(Offset offset) {
    copied_.next = offset >= peer_.tip.end ? Offset{INT64_MAX} : offset;
    return End::lacking;
  }

  void finish(End end) {
    copied_.end = end;
    done_(copied_);
  }

  PeerClient& client_;
  const PeerReplica peer_;
  const std::shared_ptr<storage::HeldLog> log_;
  CopyRange range_;
  const std::function<void(Result<CopiedRange>)> done_;
  CopiedRange copied_;
};

}  // namespace

void copy_range(PeerClient& client, const PeerReplica& peer, std::shared_ptr<storage::HeldLog> log, CopyRange range,
                std::function<void(Result<CopiedRange>)> done) {
  std::make_shared<RangeCopy>(client, peer, std::move(log), std::move(range), std::move(done))->read_next();
}

}  // namespace cordwood::broker
