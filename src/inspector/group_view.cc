#include "inspector/group_view.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "datadir/rendering.h"

namespace cordwood::inspector {
namespace {

// Of the segment that `offset` lies in: the last one reaches as far as anybody knows.
const storage::RetentionVerdict* verdict_of(const std::vector<storage::RetentionVerdict>& verdicts, Offset offset) {
  const auto base = [](const storage::RetentionVerdict& verdict) { return verdict.segment.base_offset; };
  const auto above = std::ranges::upper_bound(verdicts, offset, {}, base);
  return above == verdicts.begin() ? nullptr : &*std::prev(above);
}

std::string jump(Offset from, Offset to) {
  if (from == to) return fmt::format("stays at offset {}", to);
  if (to > from) return fmt::format("resumes at offset {}, skipping {}", to, offline::counted((to - from).value, "offset"));
  return fmt::format("goes back to offset {} and reads {} again", to, offline::counted((from - to).value, "offset"));
}

}  // namespace

api::GroupOffset view_offset(const GroupCommit& commit, const PartitionBounds& bounds,
                             const std::vector<storage::RetentionVerdict>& verdicts, TimestampMs now) {
  api::GroupOffset view;
  view.topic = commit.partition.topic;
  view.partition = commit.partition.partition.value;
  view.committed = commit.offset.value;
  view.metadata = commit.metadata;
  view.committed_ms = commit.committed_at.value;
  if (bounds.is_remote) {
    view.standing = api::OffsetStanding::remote;
    view.says = "This broker has no in-sync replica of the partition. `kafka-consumer-groups --describe` shows the lag.";
    view.earliest = view.latest = view.none = "depends on offsets that only other brokers know";
    return view;
  }
  if (!bounds.log_start || !bounds.log_end) {
    view.standing = api::OffsetStanding::unknown;
    view.says = "This partition does not exist here. It may have been deleted.";
    view.earliest = view.latest = view.none = "has no effect, because the partition does not exist";
    return view;
  }
  const Offset start = *bounds.log_start;
  const Offset end = *bounds.log_end;
  view.log_start = start.value;
  view.log_end = end.value;
  // As Kafka counts it: what lies between the position and the end, deleted or not.
  view.lag = std::max<std::int64_t>((end - commit.offset).value, 0);
  if (commit.offset < start) {
    view.standing = api::OffsetStanding::behind_start;
    view.says = fmt::format(
        "The group's next offset is {}, but the log starts at {}. {} deleted before the group read {}.",
        commit.offset, start, offline::counted((start - commit.offset).value, "offset was", "offsets were"),
        (start - commit.offset).value == 1 ? "it" : "them");
    view.none = "throws OffsetOutOfRangeException, and the application must choose an offset";
  } else if (commit.offset > end) {
    view.standing = api::OffsetStanding::beyond_end;
    view.says = fmt::format(
        "The group's next offset is {}, but the log ends at {}. The log was truncated or recreated after the commit.",
        commit.offset, end);
    view.none = "throws OffsetOutOfRangeException, and the application must choose an offset";
  } else if (commit.offset == end) {
    view.standing = api::OffsetStanding::at_end;
    view.says = "The group has read every record.";
  } else {
    view.standing = api::OffsetStanding::within;
    view.says = fmt::format("The group has {} offset{} left to read.", *view.lag, *view.lag == 1 ? "" : "s");
  }
  if (view.standing == api::OffsetStanding::behind_start) {
    view.warned = true;
    view.warning = "retention has deleted records that the group has not read";
  }
  const bool in_range = commit.offset >= start && commit.offset <= end;
  if (in_range) {
    view.earliest = view.latest = view.none =
        fmt::format("has no effect, because offset {} is in range and the consumer resumes there", commit.offset);
  } else {
    view.earliest = jump(commit.offset, start);
    view.latest = jump(commit.offset, end);
  }
  if (view.standing == api::OffsetStanding::within) {
    if (const storage::RetentionVerdict* verdict = verdict_of(verdicts, commit.offset)) {
      if (verdict->goes) {
        view.warned = true;
        view.warning = "the next retention check will delete records that the group has not read";
        view.overtaken_at_ms = now.value;
        view.says += " The next retention check will delete its next record.";
      } else if (verdict->goes_at) {
        view.overtaken_at_ms = verdict->goes_at->value;
        view.says += fmt::format(" If the group does not advance, retention will delete its next record at {}.",
                                 storage::describe_time(*verdict->goes_at));
        const std::int64_t soon = std::max<std::int64_t>(verdict->limits.retention_ms.value, 0) / 10;
        if (verdict->goes_at->value - now.value <= soon) {
          view.warned = true;
          view.warning = "the group's next record will be deleted in less than a tenth of retention.ms";
        }
      }
      if (!verdict->goes && verdict->goes_after) {
        view.says += fmt::format(" retention.bytes will delete its next record once another {} written.",
                                 offline::counted(verdict->goes_after->value, "byte is", "bytes are"));
        if (!view.warned && verdict->goes_after->value <= verdict->limits.retention_bytes.value / 10) {
          view.warned = true;
          // That may be long before what the time rule says, and nobody knows when.
          view.overtaken_at_ms.reset();
          view.warning =
              "the group's next record will be deleted before the log grows by another tenth of retention.bytes";
        }
      }
    }
  }
  return view;
}

}  // namespace cordwood::inspector
