#include "offline/remote/remote_repair.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "io/overlay_file_system.h"
#include "offline/file_copy.h"
#include "offline/file_modes.h"
#include "offline/remote/store_option.h"
#include "storage/index/txn_index_audit.h"
#include "storage/manifest/log_manifest.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

// The remote ranges that replace the start of a corrupt segment, or that follow a sound one.
struct Replacement {
  Offset base_offset;  // of the first file; each later range gets a file of its own
  Offset next_base;    // of the following local segment
  bool is_of_corrupt_segment = false;
  std::vector<RemoteRange> ranges;
};

std::vector<Replacement> plan_replacements(const storage::PartitionCheck& check, const TieredLog& log,
                                           const remote_log::PartitionCatalog& catalog) {
  const remote_log::LogHistory history = log.history();
  std::vector<Replacement> replacements;
  if (check.checked.empty()) {
    // The newest copy is enough to show where the log had got to. The older ones stay remote.
    const std::optional<Offset> highest = catalog.highest_offset(history, log.log_start);
    const auto newest = highest >= log.log_start ? catalog.find(history, *highest) : std::nullopt;
    if (!newest) return {};
    const Offset base = newest->segment.base_offset;
    return {{.base_offset = base, .next_base = {INT64_MAX}, .ranges = {{base, newest->end_offset, newest->segment}}}};
  }
  for (std::size_t i = 0; i < check.checked.size(); ++i) {
    const storage::CheckedSegment& segment = check.checked[i];
    Replacement replacement{.base_offset = segment.is_whole ? segment.end_offset : segment.base,
                            .next_base = i + 1 < check.checked.size() ? check.checked[i + 1].base : Offset{INT64_MAX},
                            .is_of_corrupt_segment = !segment.is_whole};
    for (Offset from = std::max(replacement.base_offset, log.log_start); from < replacement.next_base;) {
      RemoteRange range = first_remote_range(catalog, history, from, replacement.next_base);
      if (!range.segment) break;
      from = range.end;
      replacement.ranges.push_back(std::move(range));
    }
    if (!replacement.ranges.empty()) replacements.push_back(std::move(replacement));
  }
  return replacements;
}

class RemoteRepairer {
 public:
  RemoteRepairer(const RemoteRepairJob& job, const storage::PartitionRepair& plan, io::FileSystem& fs)
      : job_(job), store_(*job.tier.store()), plan_(plan), fs_(fs) {}

  bool has_changed() const { return has_changed_; }

  Result<void> replace(const Replacement& replacement) {
    std::vector<Download> files;
    Result<void> done = download(replacement, files);
    // The file that replaces a segment comes last, so that a crash cannot leave its later batches in no file.
    for (const Download& file : std::views::reverse(files)) {
      if (done && file.size > ByteCount{0}) done = storage::unlist_segments(fs_, plan_.directory, file.from, file.end);
      if (done && file.size > ByteCount{0}) done = install(file.name, describe_offsets(file.from, file.end));
      (void)fs_.remove_file(temporary(file.name));
    }
    return done;
  }

  // The batches that this snapshot describes are only remote, so nothing local can rebuild it.
  Result<void> restore_first_snapshot(const remote_log::PartitionCatalog& catalog, Offset local_start) {
    if (local_start <= job_.log.log_start) return {};
    if (TRY(storage::read_sound_snapshot(fs_, plan_.directory, local_start))) return {};
    const auto found = catalog.find(job_.log.history(), local_start - OffsetDelta{1});
    if (!found || next(found->segment.last_offset) != local_start || found->end_offset != local_start) return {};
    const auto stored = TRY(store_.segments().open(found->segment, store_.stop()));
    const auto snapshot = TRY(stored->read_companion(remote_log::Companion::producer_snapshot, store_.stop()));
    const std::string name = storage::segment_file_name(local_start, storage::kSnapshotSuffix);
    TRY(storage::decode_producer_snapshot(*snapshot, remote_log::describe(found->segment)));
    TRY(io::write_file_atomically(fs_, temporary(name), *snapshot));
    return install(name, "the producers");
  }

 private:
  struct Download {
    std::string name;
    Offset from;
    Offset end;
    ByteCount size;
  };

  io::Path path_of(const std::string& name) const { return io::join(plan_.directory, name); }
  io::Path temporary(const std::string& name) const { return path_of(name) + ".tmp"; }

  Result<void> download(const Replacement& replacement, std::vector<Download>& files) {
    ByteCount total;
    for (const RemoteRange& range : replacement.ranges) {
      const Offset base = files.empty() ? replacement.base_offset : range.from;
      files.push_back({storage::segment_file_name(base, storage::kLogSuffix), range.from, range.end, {}});
      ByteCount& size = files.back().size;
      const auto file = TRY(fs_.open(temporary(files.back().name), io::OpenMode::truncate));
      TRY(store_.walk(range, [&](BytesView batch, const record::EntryInfo& info) {
        return file->write_at(FilePosition{std::exchange(size, size + info.size).value}, batch);
      }));
      total += size;
      if (replacement.is_of_corrupt_segment && &range == &replacement.ranges.back()) {
        size += TRY(append_rest(replacement, total, *file, FilePosition{size.value}));
      }
      TRY(file->sync());
      TRY(file->close());
    }
    return {};
  }

  // Keeps what the corrupt file has after the offsets that are replaced, including any corrupt bytes there.
  Result<ByteCount> append_rest(const Replacement& replacement, ByteCount replaced, io::File& to, FilePosition at) {
    const Offset end = replacement.ranges.back().end;
    const std::string name = storage::segment_file_name(replacement.base_offset, storage::kLogSuffix);
    const auto original = TRY(fs_.open(path_of(name), io::OpenMode::read));
    const FilePosition file_end{TRY(original->size()).value};
    FilePosition rest = end == replacement.next_base ? file_end : std::min(file_end, FilePosition{replaced.value});
    // If bytes were removed or files were swapped, later batches lie before that position.
    for (const storage::SalvagedSegment& segment : plan_.salvage.segments) {
      for (const storage::SalvagedRun& run : segment.runs) {
        if (run.added || run.file != replacement.base_offset || run.last_offset < end) continue;
        const auto batch = TRY(storage::first_batch_reaching(*original, end, run.start, run.end));
        rest = std::min(rest, batch ? batch->position : run.start);
      }
    }
    TRY(storage::append_range(*original, rest, file_end, to, at));
    return file_end - rest;
  }

  Result<void> install(const std::string& name, const std::string& content) {
    const bool exists = TRY(fs_.exists(path_of(name)));
    const std::optional<io::Path> quarantine = exists && !job_.is_dry_run ? TRY(job_.quarantine()) : std::nullopt;
    if (quarantine) {
      // The ordinary repair may save another file of this name.
      const io::Path directory = io::join(*quarantine, "replaced");
      TRY(create_directory_like(fs_, plan_.directory, *quarantine));
      TRY(create_directory_like(fs_, plan_.directory, directory));
      TRY(copy_file(fs_, path_of(name), io::join(directory, name), kWholeFile));
      for (const io::Path& each : {directory, *quarantine, io::Path(io::parent_of(*quarantine))}) {
        TRY(fs_.sync_directory(each));
      }
    }
    TRY(fs_.rename(temporary(name), path_of(name)));
    TRY(fs_.sync_directory(plan_.directory));
    has_changed_ = true;
    job_.report.add(plan_.directory,
                    fmt::format("{}: {} {} from remote storage", name, job_.is_dry_run ? "would get" : "got", content),
                    [&](JsonLine& line) { line.text("action", "download").text("file", name); });
    return {};
  }

  const RemoteRepairJob& job_;
  const ReadOnlyStore& store_;
  const storage::PartitionRepair& plan_;
  io::FileSystem& fs_;
  bool has_changed_ = false;
};

}  // namespace

Result<bool> repair_from_remote(const RemoteRepairJob& job, storage::PartitionRepair& plan) {
  if (!plan.is_needed()) return false;
  const auto warn = [&](const std::string& text) {
    job.session.err.print("cordwood repair: {}: {}\n", plan.directory, text);
  };
  const auto catalog = job.tier.segments_of(job.log);
  if (!catalog) {
    if (plan.loses_something()) warn("remote copies cannot be used: " + catalog.error().message());
    return false;
  }
  const std::vector<Replacement> replacements = plan_replacements(plan.check, job.log, **catalog);
  if (job.tier.store() == nullptr) {
    if (replacements.empty() || !plan.loses_something()) return false;
    warn(fmt::format("remote storage has a copy of corrupt or missing records. To use it, {}", kStoreAdvice));
    return false;
  }

  io::OverlayFileSystem overlay(job.session.files, job.session.clock);
  io::FileSystem& fs = job.is_dry_run ? overlay : job.session.files;
  RemoteRepairer repairer(job, plan, fs);
  // A store that cannot be reached may come back, so only a lost or corrupt copy is a reason to do without it.
  const auto tolerate = [&](Result<void> done) -> Result<void> {
    if (done || (done.error().code != Errc::corrupt && done.error().code != Errc::not_found)) return done;
    warn("a remote copy cannot be used: " + done.error().message());
    return {};
  };
  for (const Replacement& replacement : replacements) TRY(tolerate(repairer.replace(replacement)));
  const bool is_refilled = plan.check.checked.empty() && repairer.has_changed();
  const Offset local_start = is_refilled ? replacements.front().base_offset : job.log.local_start;
  TRY(tolerate(repairer.restore_first_snapshot(**catalog, local_start)));
  if (!repairer.has_changed()) return false;
  plan = TRY(storage::plan_repair(fs, plan.directory, plan.partition, job.context));
  return true;
}

}  // namespace cordwood::offline
