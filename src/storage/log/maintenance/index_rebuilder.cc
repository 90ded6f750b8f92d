#include "storage/log/maintenance/index_rebuilder.h"

#include "storage/directory_files.h"
#include "storage/segment/segment_audit.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// Compares suspect indexes with the batches and logs the finding. Returns whether a rebuild would change anything.
Result<bool> confirm_index_suspicion(const LogContext& context, const Segment& segment, SegmentRole role) {
  AuditedIndexes audited{AuditedIndexes::State::wrong, segment_file_name(segment.base_offset(), kOffsetIndexSuffix),
                         "it or the time index was truncated or removed while in use"};
  if (!segment.has_lost_index()) audited = TRY(audit_indexes(context.fs(), segment, role, context.config()));
  if (audited.state == AuditedIndexes::State::wrong) {
    context.logger().warn("{}: {}", context.directory(),
                          describe({.file = audited.file,
                                    .finding = RecoveryFinding::wrong_entries,
                                    .action = RecoveryAction::rebuilt,
                                    .why = audited.why}));
  } else if (audited.state == AuditedIndexes::State::improvable) {
    context.logger().info("{}: adding entries to {} because {}", context.directory(), audited.file, audited.why);
  }
  return audited.state != AuditedIndexes::State::sound;
}

// Returns whether the indexes were rebuilt.
Result<bool> rebuild_selected_indexes(const LogContext& context, Segment& segment, SegmentRole role,
                                      IndexSelection selection) {
  if (segment.index_is_suspect() && !TRY(confirm_index_suspicion(context, segment, role)) &&
      selection == IndexSelection::suspect) {
    segment.clear_index_suspicion();
    return false;
  }
  if (role == SegmentRole::active) TRY(segment.prepare_for_append());
  TRY(segment.rebuild_indexes(role == SegmentRole::active));
  return true;
}

}  // namespace

Result<std::size_t> rebuild_log_indexes(LogContext& context, const LogSegments& segments, IndexSelection selection) {
  TRY(context.lifecycle().check_not_failed());
  FilesLock files_lock(segments.locks());
  SegmentList list;
  {
    AppendLock lock(segments.locks());
    TRY(context.lifecycle().check_open());
    list = segments.list();
  }
  const auto rebuild = [&](Segment& segment) -> Result<bool> {
    {
      AppendLock lock(segments.locks());
      if (&segment == &segments.active()) {
        segments.locks().expect_io();
        return rebuild_selected_indexes(context, segment, SegmentRole::active, selection);
      }
    }
    // A closed segment stays closed while the files lock is held.
    return rebuild_selected_indexes(context, segment, SegmentRole::closed, selection);
  };
  std::size_t rebuilt = 0;
  for (const auto& segment : list) {
    if (segment->is_missing() || (selection == IndexSelection::suspect && !segment->index_is_suspect())) continue;
    if (TRY(rebuild(*segment))) ++rebuilt;
  }
  // This is not reached after an error, so an index that cannot be rebuilt is not requested over and over.
  context.listeners().repair_finished();
  return rebuilt;
}

}  // namespace cordwood::storage
