#include "storage/log/maintenance/mover_access.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "storage/directory_files.h"
#include "storage/log/state/manifest_keeper.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {

Result<LogCopySource> MoverAccess::source() const {
  TRY(context_.lifecycle().check_open());
  return LogCopySource{context_.directory(), segments_.list(), ByteCount{segments_.end().position.value},
                       segments_.truncations()};
}

Result<ByteCount> MoverAccess::copy_into(LogCopy& copy, ByteCount at_most) const {
  LogCopySource log;
  {
    AppendLock lock(segments_.locks());
    log = TRY(source());
  }
  Result<ByteCount> missing = extend_log_copy(context_.fs(), log, at_most, copy);
  if (missing) return missing;
  // A truncation has removed bytes that were being copied. The next step starts over.
  AppendLock lock(segments_.locks());
  if (segments_.truncations() == log.truncations) return missing;
  return total_log_size(segments_.list()) + ByteCount{1};
}

Result<void> MoverAccess::move_into(LogCopy& copy, const io::Path& directory, const io::Path& old_becomes,
                                    ByteCount at_most) {
  TRY(context_.lifecycle().check_not_failed());
  FilesLock files_lock(segments_.locks());
  if (context_.lifecycle().state() < LogState::renamed) TRY(ledger_.epochs().save(context_.fs(), context_.directory()));
  // Appends wait until the last bytes are copied, once per move. There is no other way for the copy to be complete and
  // durable when it takes the log's name.
  AppendLock lock(segments_.locks(), LockHold::across_io);
  const LogCopySource log = TRY(source());
  if (!log_copy_has_caught_up(log, at_most, copy)) {
    return Error{Errc::limit, fmt::format("{} has changed; the copy in {} must catch up first",
                                          context_.partition().to_string(), copy.directory)};
  }
  const MutexLock manifest_lock(context_.manifest().mutex());
  TRY(complete_log_copy(context_.fs(), log, ledger_.snapshots().offsets(), copy));
  SegmentList moved = TRY(open_copied_segments(copy.directory));
  for (const auto& segment : log.segments) segment->detach_ranges(ReadMode::may_wait);
  TRY(swap_directories(copy, directory, old_becomes));

  for (const auto& segment : log.segments) segment->set_directory(old_becomes);
  for (const auto& segment : moved) segment->set_directory(directory);
  context_.set_directory(directory);
  ledger_.snapshots().set_directory(directory);
  durability_.note_move();
  segments_.publish(std::move(moved));
  return {};
}

Result<SegmentList> MoverAccess::open_copied_segments(const io::Path& directory) const {
  io::FileSystem& fs = context_.fs();
  SegmentList opened;
  for (const auto& segment : segments_.list()) {
    const Offset base = segment->base_offset();
    const auto exists = [&](std::string_view suffix) {
      return fs.exists(io::join(directory, segment_file_name(base, suffix)));
    };
    Segment::Companions companions;
    companions.offset_index = TRY(exists(kOffsetIndexSuffix));
    companions.time_index = TRY(exists(kTimeIndexSuffix));
    companions.txn_index = TRY(exists(kTxnIndexSuffix));
    opened.push_back(
        TRY(Segment::open(fs, directory, base, context_.segment_settings(), context_.clock().now(), companions)));
    if (const auto checksum = segment->txn_checksum()) opened.back()->inherit_txn_checksum(*checksum);
  }
  TRY(opened.back()->prepare_for_append());
  return opened;
}

Result<void> MoverAccess::swap_directories(LogCopy& copy, const io::Path& directory, const io::Path& old_becomes) {
  io::FileSystem& fs = context_.fs();
  const io::Path& from = context_.directory();
  const auto rename_both = [&]() -> Result<void> {
    TRY(fs.rename(from, old_becomes));
    TRY(fs.sync_directory(io::Path(io::parent_of(from))));
    TRY(fs.rename(copy.directory, directory));
    return fs.sync_directory(io::Path(io::parent_of(directory)));
  };
  Result<void> renamed = rename_both();
  if (renamed) return renamed;
  // The old directory is complete and remains the valid one. It gets its name back even if the target disk keeps
  // failing, because a start rejects two directories with one name but removes one named -delete. If that fails too,
  // the log fails and only the copy is left.
  fs.rename(directory, copy.directory).has_value();
  Result<void> restored = fs.rename(old_becomes, from);
  if (restored || restored.error().code == Errc::not_found) restored = fs.sync_directory(io::Path(io::parent_of(from)));
  copy.must_stay = !restored;
  if (!restored) context_.lifecycle().fail(restored.error());
  return renamed;
}

Result<void> MoverAccess::rename_directory(const io::Path& to) {
  FilesLock files_lock(segments_.locks());
  AppendLock lock(segments_.locks(), LockHold::across_io);
  const MutexLock manifest_lock(context_.manifest().mutex());
  for (const auto& segment : segments_.list()) segment->detach_ranges(ReadMode::may_wait);
  TRY(context_.fs().rename(context_.directory(), to));
  context_.set_directory(to);
  for (const auto& segment : segments_.list()) segment->set_directory(to);
  ledger_.snapshots().set_directory(to);
  context_.lifecycle().advance_to(LogState::renamed);
  return context_.fs().sync_directory(io::Path(io::parent_of(to)));
}

}  // namespace cordwood::storage
