// The part of repair_step.h that copies a whole log.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/replication/repair/repair_step.h"

namespace cordwood::broker {
namespace {

using storage::recovery::OldLog;

class LogReplacement : public std::enable_shared_from_this<LogReplacement> {
 public:
  LogReplacement(const RepairStep& step, const PeerReplica& peer, OldLog old_log,
                 std::function<void(Result<Replacement>)> done)
      : step_(step), log_(*step.log), peer_(peer), old_log_(old_log), done_(std::move(done)), end_(peer.local_start) {}

  void start() {
    if (peer_.local_start == peer_.log_start) return go_on(log_.begin_replacement(peer_.log_start));
    const Result<LeaderEpoch> epoch = step_.client.remote_epoch(peer_, peer_.local_start - OffsetDelta{1});
    if (!epoch) return on_remote_start(epoch.error());
    step_.client.find_remote_start(
        *step_.tiered, peer_.local_start, *epoch, peer_.log_start,
        [self = shared_from_this()](const Result<RemoteStart>& start) { self->on_remote_start(start); });
  }

 private:
  void on_remote_start(const Result<RemoteStart>& start) {
    if (start) return go_on(begin_after(*start));
    done_(Replacement{.peer_failure = Error{Errc::io, fmt::format("its offsets before {} are in remote storage: {}",
                                                                  peer_.local_start, start.error().message())}});
  }

  // Remote storage may lack some of our records from before the peer's local start.
  Result<void> begin_after(const RemoteStart& start) {
    const Offset from = std::max(TRY(log_.local_start()), peer_.log_start);
    const Offset end = std::min(TRY(log_.tip()).end, peer_.local_start);
    if (from < end) must_save_ = must_save_ || TRY(step_.client.copied_end(*step_.tiered, start.history, from)) < end;
    return log_.begin_replacement_after(start.prefix);
  }

  void go_on(const Result<void>& written) {
    if (!written) return done_(written.error());
    if (end_ >= peer_.tip.end) return done_(install());
    step_.client.read(peer_, end_,
                      [self = shared_from_this()](const Result<PeerBatches>& read) { self->on_read(read); });
  }

  void on_read(const Result<PeerBatches>& read) {
    if (!read) return done_(Replacement{.peer_failure = read.error()});
    const std::span<const storage::BatchToAppend> batches = read->valid.batches;
    const bool is_hole =
        batches.empty() || read->is_unconfirmed || (bytes_ > ByteCount{0} && batches.front().info.base_offset < end_);
    if (is_hole) return done_(old_log_ == OldLog::is_obsolete ? install() : Replacement());
    bytes_ += ByteCount{std::ssize(read->valid.bytes)};
    end_ = next(batches.back().info.last_offset);
    go_on(log_.stage(batches));
  }

  // Returns false if our own last batches have a hole.
  Result<bool> stage_own_tail() {
    while (true) {
      const storage::HeldLog::Read read = TRY(log_.read(end_));
      const storage::ReplicatedBatches own = storage::split_replicated_batches(read.batches);
      if (read.hole_end || own.batches.empty()) return !read.hole_end;
      if (own.batches.front().info.base_offset < end_) return false;
      TRY(log_.stage(own.batches));
      end_ = next(own.batches.back().info.last_offset);
    }
  }

  Result<Replacement> install() {
    if (old_log_ == OldLog::goes_on && !TRY(stage_own_tail())) return Replacement();
    std::string text = fmt::format("copied the whole log from broker {}", peer_.id);
    if (end_ < peer_.tip.end) text += fmt::format(", as far as it is intact, which is up to offset {}", end_);
    if (must_save_) {
      const std::string why =
          fmt::format("A repair replaced the log by that of broker {}, which differs from it.", peer_.id);
      text += ". " + TRY(log_.save({Offset{0}}, why));
    }
    // The leader has gone on meanwhile, and may have counted on records that only the old log had.
    TRY(log_.commit({.is_short = peer_.is_leader}));
    log_.advance_log_start(peer_.log_start);
    return Replacement{RepairOutcome{.text = std::move(text), .bytes = bytes_}};
  }

  const RepairStep& step_;
  storage::HeldLog& log_;
  const PeerReplica& peer_;
  const OldLog old_log_;
  const std::function<void(Result<Replacement>)> done_;
  bool must_save_ = old_log_ == OldLog::must_be_saved;
  Offset end_;  // of the staged batches
  ByteCount bytes_;
};

}  // namespace

void replace_log(const RepairStep& step, const PeerReplica& peer, OldLog old_log,
                 std::function<void(Result<Replacement>)> done) {
  std::make_shared<LogReplacement>(step, peer, old_log, std::move(done))->start();
}

}  // namespace cordwood::broker
