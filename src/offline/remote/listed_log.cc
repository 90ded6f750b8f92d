#include "offline/remote/listed_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "base/parallel.h"
#include "datadir/remote/remote_range.h"
#include "storage/index/offset_index.h"
#include "storage/segment/batch_scan.h"

namespace cordwood::offline {
namespace {

using remote_log::Companion;
using remote_log::RemoteSegment;

constexpr int kDescribingThreads = 16;

// Without a catalog, the batches after the last index entry show where the segment ends.
Result<Offset> last_offset_of(const ReadOnlyStore& store, const RemoteSegment& segment, BytesView offset_index) {
  constexpr auto kEntrySize = static_cast<std::size_t>(storage::OffsetIndex::kEntrySize);
  const FilePosition end{segment.size.value};
  const std::size_t entries = offset_index.size() / kEntrySize;
  const FilePosition from{entries == 0 ? 0 : load_be<std::int32_t>(offset_index, (entries * kEntrySize) - 4)};
  if (from < FilePosition{0} || from >= end) return Error{Errc::corrupt, "the log is shorter than its index says"};

  const auto log = store.reader().open_log(segment, remote_log::ReadPattern::random, store.stop());
  storage::BatchScan scan(*log, from, end);
  std::optional<Offset> last;
  while (const std::optional<storage::BatchInfo> batch = TRY(scan.next())) last = batch->last_offset;
  if (scan.position() != end) return Error{Errc::corrupt, "its last batch is incomplete"};
  if (last < segment.base_offset || (*last - segment.base_offset).value > INT32_MAX) {
    return Error{Errc::corrupt, "the offset of its last batch does not fit its name"};
  }
  return *last;
}

Result<DescribedUpload> describe_upload(const ReadOnlyStore& store, const remote_log::ListedSegment& listed) {
  const auto stored = TRY(store.segments().open_listed(listed, store.stop()));
  const auto offset_index = TRY(stored->read_companion(Companion::offset_index, store.stop()));
  const auto checkpoint = TRY(stored->read_companion(Companion::leader_epochs, store.stop()));
  // The download rebuilds the transaction index from the batches.
  DescribedUpload upload{.segment = {.partition = listed.partition,
                                     .id = listed.id,
                                     .base_offset = listed.base_offset,
                                     .last_offset = listed.base_offset,
                                     .size = stored->size(),
                                     .txn_index_empty = true}};
  RemoteSegment& segment = upload.segment;
  const Result<Offset> last_offset = last_offset_of(store, segment, offset_index.value_or(ByteVector()));
  store.reader().forget(segment);
  segment.last_offset = TRY(Result<Offset>(last_offset));

  const ByteVector text = checkpoint.value_or(ByteVector());
  upload.log_epochs = TRY(storage::decode_epoch_checkpoint(text, "its leader epochs"));
  std::erase_if(upload.log_epochs,
                [&](const storage::EpochEntry& entry) { return entry.start_offset > segment.last_offset; });
  for (const storage::EpochEntry& entry : upload.log_epochs) {
    if (!segment.epochs.empty() &&
        (entry.epoch <= segment.epochs.back().epoch ||
         (entry.start_offset > segment.base_offset && entry.start_offset < segment.epochs.back().start_offset))) {
      return Error{Errc::corrupt, "its leader epochs do not ascend"};
    }
    if (entry.start_offset <= segment.base_offset) segment.epochs.clear();
    segment.epochs.push_back({entry.epoch, segment.epochs.empty() ? segment.base_offset : entry.start_offset});
  }
  if (segment.epochs.empty()) return Error{Errc::corrupt, "it has no leader epoch"};
  return upload;
}

// Adds the segments, and says what becomes of the other uploads.
void add_uploads(const Uploads& uploads, ListedLog& log) {
  for (const DescribedUpload& upload : uploads.complete) log.segments.push_back(upload.segment);
  for (const auto* skipped : {&uploads.incomplete, &uploads.corrupt}) {
    for (const UnreadableUpload& upload : *skipped) {
      log.notes.push_back(fmt::format("skipped the upload at offset {}: {}", upload.base_offset, upload.why));
    }
  }
}

void add_gaps(ListedLog& log) {
  for (const RemoteRange& range : remote_ranges(log.catalog(), log.history(), log.start, log.end)) {
    if (!range.segment)
      log.losses.push_back(fmt::format("no upload holds {}", describe_offsets(range.from, range.end)));
  }
}

}  // namespace

Result<Uploads> describe_uploads(const ReadOnlyStore& store, std::span<const remote_log::ListedSegment> listed) {
  std::vector<std::optional<Result<DescribedUpload>>> described(listed.size());
  const auto describe = [&](std::size_t i) -> Result<void> {
    if (!listed[i].missing_keys.empty()) return {};
    const Result<DescribedUpload>& upload = described[i].emplace(describe_upload(store, listed[i]));
    if (upload || upload.error().code == Errc::corrupt || upload.error().code == Errc::not_found) return {};
    return upload.error();
  };
  TRY(try_parallel_for(listed.size(), kDescribingThreads, describe));
  Uploads uploads;
  for (std::size_t i = 0; i < listed.size(); ++i) {
    if (!described[i]) {
      uploads.incomplete.push_back(
          {listed[i].base_offset, fmt::format("the store lacks {}", fmt::join(listed[i].missing_keys, ", "))});
    } else if (*described[i]) {
      uploads.complete.push_back(**std::move(described[i]));
    } else {
      uploads.corrupt.push_back({listed[i].base_offset, described[i]->error().message()});
    }
  }
  return uploads;
}

remote_log::PartitionCatalog ListedLog::catalog() const {
  remote_log::PartitionCatalog catalog(segments.empty() ? remote_log::TopicIdPartition() : segments.front().partition);
  for (const RemoteSegment& segment : segments) {
    catalog.add(segment);
    catalog.update(remote_log::update_of(segment, remote_log::SegmentState::copy_finished, {}, {}));
  }
  return catalog;
}

ListedLog follow_newest_history(const Uploads& uploads) {
  ListedLog log;
  add_uploads(uploads, log);
  const auto newest = std::ranges::max_element(uploads.complete, {}, [](const DescribedUpload& upload) {
    return std::pair(upload.log_epochs.back().epoch, upload.segment.last_offset);
  });
  Offset known_start{0};
  if (newest != uploads.complete.end()) {
    log.epochs = newest->log_epochs;
    log.end = next(newest->segment.last_offset);
    // The leader trims its epochs at the log start, so earlier records had been deleted before that upload.
    known_start = log.epochs.front().start_offset;
    const RemoteRange first = first_remote_range(log.catalog(), log.history(), known_start, log.end);
    log.start = first.segment ? known_start : first.end;
    if (log.start > known_start) {
      log.notes.push_back(fmt::format("the store lacks {}, which retention may have deleted after the last upload",
                                      describe_offsets(known_start, log.start)));
    }
  }
  const remote_log::LogHistory history = log.history();
  for (const RemoteSegment& segment : log.segments) {
    const Offset end = next(segment.last_offset);
    const Offset shared = history.shared_end(segment.epochs, segment.base_offset, segment.last_offset);
    if (end <= known_start) {
      log.notes.push_back(fmt::format("skipped {}, which were deleted before the last upload",
                                      describe_offsets(segment.base_offset, end)));
    } else if (shared < end) {
      log.notes.push_back(fmt::format("skipped {} of leader epoch {}, which a later leader abandoned",
                                      describe_offsets(shared, end), segment.epochs.back().epoch));
    }
  }
  add_gaps(log);
  // Nothing else shows that such an upload held the first or the last records.
  for (const UnreadableUpload& upload : uploads.corrupt) {
    if (upload.base_offset >= log.end || (upload.base_offset < log.start && log.start > known_start)) {
      log.losses.push_back(fmt::format("the only upload at offset {} is corrupt", upload.base_offset));
    }
  }
  return log;
}

ListedLog follow_history_of(const TieredLog& log, const Uploads& uploads) {
  ListedLog head{.epochs = log.epochs, .start = log.log_start, .end = log.local_start, .is_continued = true};
  add_uploads(uploads, head);
  add_gaps(head);
  return head;
}

}  // namespace cordwood::offline
