#include "remote_log/catalog/remote_retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace cordwood::remote_log {
namespace {

// A segment whose records have no timestamps is as old as its upload.
TimestampMs newest_time_of(const RemoteSegment& segment) {
  return segment.max_timestamp >= TimestampMs{0} ? segment.max_timestamp : segment.event_time;
}

// Judges the unfinished segments in any order, and the finished ones from the oldest on. The catalog may change
// between two verdicts.
class RemoteRetentionWalk {
 public:
  RemoteRetentionWalk(const PartitionCatalog& catalog, const RetainedLog& log) : log_(log), log_start_(log.log_start) {
    const std::vector<storage::EpochEntry>& epochs = log.history.epochs();
    is_outdated_ = epochs.empty() || catalog.newest_epoch() > epochs.back().epoch;
    if (log.is_only_replica) copied_epochs_ = catalog.copied_epochs();
    if (log.limits.deletes && log.limits.retention_bytes >= ByteCount{0}) {
      excess_ =
          catalog.valid_size(log.history, log.local_only_start) + log.local_only_size - log.limits.retention_bytes;
    }
  }

  Offset log_start() const { return log_start_; }
  bool is_outdated() const { return is_outdated_; }
  bool has_kept_one() const { return has_kept_one_; }

  RemoteVerdict judge_unfinished(const PartitionCatalog& catalog, const RemoteSegment& segment) const {
    RemoteVerdict verdict{segment};
    if (segment.state == SegmentState::delete_started) {
      verdict.rule = RemoteRule::unfinished_deletion;
    } else if (is_of_newer_leader(segment)) {
      verdict.hold = RemoteHold::newer_leader;
    } else {
      judge_attempt(catalog, verdict);
    }
    return verdict;
  }

  RemoteVerdict judge_finished(const RemoteSegment& segment) {
    RemoteVerdict verdict{segment};
    if (is_of_newer_leader(segment)) {
      verdict.hold = RemoteHold::newer_leader;
      return verdict;
    }
    const bool is_valid = log_.history.is_valid(segment);
    const ByteCount size = is_valid ? size_from(segment, counted_end_) : ByteCount{0};
    const bool is_kept = keeps_lost_records(segment, is_valid);
    if (!is_kept) verdict.rule = rule_for_useless(segment);
    if (!verdict.is_deleted()) {
      if (is_valid && !is_kept) {
        apply_limits(verdict, size);
      } else {
        verdict.hold = RemoteHold::other_history;
      }
    }
    if (is_valid) counted_end_ = std::max(counted_end_, next(segment.last_offset));
    if (excess_) *excess_ -= size;
    return verdict;
  }

  // The epoch before which no segment is needed. A history that does not reach back to the log start has lost epochs,
  // and a log that starts at 0 may replace one that was lost with its disk. Neither proves anything.
  std::optional<LeaderEpoch> oldest_needed_epoch() const {
    const storage::EpochEntry& oldest = log_.history.epochs().front();
    if (log_.log_start == Offset{0} || oldest.start_offset > log_.log_start) return std::nullopt;
    return oldest.epoch;
  }

 private:
  static LeaderEpoch last_epoch_of(const RemoteSegment& segment) {
    return segment.epochs.empty() ? LeaderEpoch{-1} : segment.epochs.back().epoch;
  }

  bool is_of_newer_leader(const RemoteSegment& segment) const {
    return is_outdated_ || last_epoch_of(segment) > log_.history.epochs().back().epoch;
  }

  // The log forgets its epochs below the log start, so there only the later copies show that offsets were used again.
  bool keeps_lost_records(const RemoteSegment& segment, bool is_valid) const {
    if (!log_.is_only_replica || log_.is_switched_off) return false;
    const auto later =
        std::ranges::upper_bound(copied_epochs_, last_epoch_of(segment), {}, &storage::EpochEntry::epoch);
    if (is_valid && (later == copied_epochs_.end() || later->start_offset > segment.last_offset)) return false;
    const std::optional<TimestampMs> expiry = expiry_of(segment);
    return !expiry || log_.now < *expiry;
  }

  // The rules for a segment that holds nothing that the log still has.
  RemoteRule rule_for_useless(const RemoteSegment& segment) const {
    if (log_.is_switched_off) return RemoteRule::switched_off;
    if (segment.last_offset < log_.log_start) return RemoteRule::log_start;
    return last_epoch_of(segment) < oldest_needed_epoch() ? RemoteRule::old_epochs : RemoteRule::none;
  }

  // Its writer may still finish it, and a replica may then count on it. So other copies must hold its records.
  void judge_attempt(const PartitionCatalog& catalog, RemoteVerdict& verdict) const {
    const RemoteSegment& segment = verdict.segment;
    verdict.rule = rule_for_useless(segment);
    if (verdict.is_deleted()) return;
    const Offset from = std::max(segment.base_offset, log_.log_start);
    if (log_.history.is_valid(segment) && !catalog.first_missing(log_.history, from, next(segment.last_offset))) {
      verdict.rule = RemoteRule::abandoned_copy;
    } else {
      verdict.hold = RemoteHold::copying;
    }
  }

  // `size` leaves out the records that older segments hold too.
  void apply_limits(RemoteVerdict& verdict, ByteCount size) {
    const RemoteSegment& segment = verdict.segment;
    const std::optional<TimestampMs> expiry = expiry_of(segment);
    if (!has_kept_one_ && expiry && log_.now >= *expiry) {
      verdict.rule = RemoteRule::time;
    } else if (!has_kept_one_ && excess_ && *excess_ > ByteCount{0} && *excess_ >= size) {
      verdict.rule = RemoteRule::size;
    }
    if (verdict.is_deleted()) {
      log_start_ = std::max(log_start_, next(segment.last_offset));
      return;
    }
    if (!log_.limits.deletes) {
      verdict.hold = RemoteHold::policy;
    } else if (log_.limits.retention_ms < DurationMs{0} && !excess_) {
      verdict.hold = RemoteHold::unlimited;
    } else {
      verdict.hold = expiry && log_.now >= *expiry ? RemoteHold::after_older : RemoteHold::within_limits;
    }
    has_kept_one_ = true;
    latest_expiry_ = std::max(latest_expiry_, expiry.value_or(kNever));
    if (latest_expiry_ != kNever) verdict.expires_at = latest_expiry_;
    if (excess_) verdict.expires_after = std::max(size - *excess_, ByteCount{0});
  }

  std::optional<TimestampMs> expiry_of(const RemoteSegment& segment) const {
    const DurationMs limit = log_.limits.retention_ms;
    const TimestampMs newest = std::max(newest_time_of(segment), TimestampMs{0});
    if (!log_.limits.deletes || limit < DurationMs{0} || limit >= kNever - newest) return std::nullopt;
    return newest + limit + DurationMs{1};
  }

  static constexpr TimestampMs kNever{INT64_MAX};

  const RetainedLog& log_;
  Offset log_start_;
  bool is_outdated_ = false;
  // By how much the log exceeds retention.bytes without the segments that have been judged. Absent without that limit.
  std::optional<ByteCount> excess_;
  Offset counted_end_{0};  // of the valid segments that have been judged
  std::vector<storage::EpochEntry> copied_epochs_;
  bool has_kept_one_ = false;
  TimestampMs latest_expiry_{INT64_MIN};  // of the segments that stay
};

}  // namespace

storage::RetentionLimits total_limits_of(storage::LogConfig config) {
  config.remote_storage_enable = false;
  return storage::RetentionLimits::of(config);
}

RetentionPlan plan_retention(const PartitionCatalog& catalog, const RetainedLog& log, std::size_t max_deletions) {
  RemoteRetentionWalk walk(catalog, log);
  std::vector<RemoteVerdict> deletions;
  const auto consider = [&](RemoteVerdict verdict) {
    if (verdict.is_deleted()) deletions.push_back(std::move(verdict));
  };
  // The finished segments come first, so that deletions which keep failing cannot hold the log start back.
  if (!walk.is_outdated()) {
    catalog.visit_finished(Offset{0}, [&](const RemoteSegment& segment) {
      if (deletions.size() < max_deletions) consider(walk.judge_finished(segment));
      return deletions.size() < max_deletions && !walk.has_kept_one();
    });
  }
  if (walk.has_kept_one() && deletions.empty() && walk.oldest_needed_epoch()) {
    catalog.visit_finished_before(*walk.oldest_needed_epoch(), [&](const RemoteSegment& segment) {
      consider(walk.judge_finished(segment));
      return deletions.size() < max_deletions;
    });
  }
  catalog.visit_unfinished([&](const RemoteSegment& segment) {
    if (deletions.size() < max_deletions) consider(walk.judge_unfinished(catalog, segment));
    return deletions.size() < max_deletions;
  });
  return {walk.log_start(), std::move(deletions)};
}

void explain_retention(const PartitionCatalog& catalog, const RetainedLog& log,
                       const std::function<bool(const RemoteVerdict&)>& visit) {
  RemoteRetentionWalk walk(catalog, log);
  bool goes_on = true;
  catalog.visit_unfinished(
      [&](const RemoteSegment& segment) { return goes_on = visit(walk.judge_unfinished(catalog, segment)); });
  if (!goes_on) return;
  catalog.visit_finished(Offset{0}, [&](const RemoteSegment& segment) { return visit(walk.judge_finished(segment)); });
}

Result<Offset> forecast_retention(const CatalogAccess& access, const RetainedLog& log,
                                  const std::function<bool(const RemoteVerdict&)>& visit) {
  std::optional<RemoteRetentionWalk> walk;
  TRY(access([&](const PartitionCatalog& catalog) { walk.emplace(catalog, log); }));
  const auto judge = [&](const RemoteSegment& segment) { return visit(walk->judge_finished(segment)); };
  TRY(visit_finished_in_portions(access, judge));
  return walk->log_start();
}

std::string describe_reason(const RemoteVerdict& verdict, const RetainedLog& log) {
  const storage::RetentionLimits& limits = log.limits;
  switch (verdict.rule) {
    case RemoteRule::none:
      break;
    case RemoteRule::unfinished_deletion:
      return "its deletion has begun";
    case RemoteRule::abandoned_copy:
      return "its upload never finished, and other segments hold its records";
    case RemoteRule::log_start:
      return fmt::format("it ends below the log start offset {}", log.log_start);
    case RemoteRule::time:
      return fmt::format("its newest record, from {}, is older than retention.ms={} ({})",
                         storage::describe_time(newest_time_of(verdict.segment)), limits.retention_ms,
                         to_string(limits.retention_ms_source));
    case RemoteRule::size:
      return fmt::format("the partition holds retention.bytes={} ({}) without it", limits.retention_bytes,
                         to_string(limits.retention_bytes_source));
    case RemoteRule::old_epochs:
      return "an unclean election abandoned its records";
    case RemoteRule::switched_off:
      return "tiering was switched off with remote.log.delete.on.disable=true";
  }
  switch (verdict.hold) {
    case RemoteHold::none:
    case RemoteHold::within_limits:
      break;
    case RemoteHold::unlimited:
      return "neither retention.ms nor retention.bytes limits the topic";
    case RemoteHold::policy:
      return "cleanup.policy does not include delete";
    case RemoteHold::after_older:
      return "it has expired, but an older segment stays";
    case RemoteHold::copying:
      return "its upload has not finished";
    case RemoteHold::other_history:
      if (log.is_only_replica) return "the log has lost some of its records, so it stays at least for retention.ms";
      return "some of its records are not in this replica's history, so it stays until the log start has passed it";
    case RemoteHold::newer_leader:
      return "the catalog has a leader epoch that this replica does not know";
  }
  return fmt::format("it is within retention.ms={} and retention.bytes={}", limits.retention_ms,
                     limits.retention_bytes);
}

const char* to_string(RemoteRule rule) {
  switch (rule) {
    case RemoteRule::none:
      return "none";
    case RemoteRule::unfinished_deletion:
      return "unfinished_deletion";
    case RemoteRule::abandoned_copy:
      return "abandoned_copy";
    case RemoteRule::log_start:
      return "log_start";
    case RemoteRule::time:
      return "time";
    case RemoteRule::size:
      return "size";
    case RemoteRule::old_epochs:
      return "old_epochs";
    case RemoteRule::switched_off:
      return "switched_off";
  }
  return "";
}

const char* to_string(RemoteHold hold) {
  switch (hold) {
    case RemoteHold::none:
      return "none";
    case RemoteHold::unlimited:
      return "unlimited";
    case RemoteHold::policy:
      return "policy";
    case RemoteHold::within_limits:
      return "within_limits";
    case RemoteHold::after_older:
      return "after_older";
    case RemoteHold::copying:
      return "copying";
    case RemoteHold::other_history:
      return "other_history";
    case RemoteHold::newer_leader:
      return "newer_leader";
  }
  return "";
}

}  // namespace cordwood::remote_log
