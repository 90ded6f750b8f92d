#include "offline/remote/listed_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <utility>

#include "base/parallel.h"
#include "datadir/remote/remote_range.h"
#include "storage/index/index_check.h"
#include "storage/index/index_search.h"
#include "storage/segment/batch_scan.h"

namespace cordwood::offline {
namespace {

using remote_log::Companion;
using remote_log::RemoteSegment;

constexpr int kDescribingThreads = 16;

constexpr auto kListedOffsetEntrySize = static_cast<std::size_t>(storage::OffsetIndex::kEntrySize);
constexpr auto kListedTimeEntrySize = static_cast<std::size_t>(storage::TimeIndex::kEntrySize);

bool is_lost_object(const Error& error) {
  return error.code == Errc::corrupt || error.code == Errc::not_found;
}

// The download rebuilds the indexes, so a lost one counts as empty.
Result<ByteVector> read_optional_index(const remote_log::StoredSegment& stored, Companion which,
                                       const std::stop_token& stop) {
  const Result<std::optional<ByteVector>> index = stored.read_companion(which, stop);
  if (!index && !is_lost_object(index.error())) return index.error();
  return index ? index->value_or(ByteVector()) : ByteVector();
}

// Absent if the index is empty, or if its entries do not ascend.
std::optional<storage::IndexEntry> last_index_entry(BytesView index, Offset base_offset) {
  std::optional<storage::IndexEntry> last;
  for (std::size_t at = 0; at + kListedOffsetEntrySize <= index.size(); at += kListedOffsetEntrySize) {
    const storage::IndexEntry entry{storage::offset_of_entry(base_offset, load_be<std::int32_t>(index, at)),
                                    {load_be<std::int32_t>(index, at + 4)}};
    if (entry.offset < base_offset || entry.position < FilePosition{0}) return std::nullopt;
    if (last && (entry.offset <= last->offset || entry.position <= last->position)) return std::nullopt;
    last = entry;
  }
  return last;
}

struct ScannedBatches {
  storage::BatchInfo first;
  Offset last_offset;
};

Result<ScannedBatches> scan_to_end(const ReadOnlyStore& store, const RemoteSegment& segment, FilePosition from) {
  const FilePosition end{segment.size.value};
  const auto log = store.reader().open_log(segment, remote_log::ReadPattern::random, store.stop());
  storage::BatchScan scan(*log, from, end);
  std::optional<ScannedBatches> scanned;
  while (const std::optional<storage::BatchInfo> batch = TRY(scan.next())) {
    scanned = ScannedBatches{scanned ? scanned->first : *batch, batch->last_offset};
  }
  if (!scanned || scan.position() != end) return Error{Errc::corrupt, "its last batch is incomplete"};
  if (scanned->last_offset < segment.base_offset || (scanned->last_offset - segment.base_offset).value > INT32_MAX) {
    return Error{Errc::corrupt, "the offset of its last batch does not fit its name"};
  }
  return *scanned;
}

// Without a catalog, the batches show where the segment ends, and its indexes show that they are the right ones.
Result<Offset> last_offset_of(const ReadOnlyStore& store, const RemoteSegment& segment,
                              const remote_log::StoredSegment& stored) {
  const Offset base = segment.base_offset;
  const ByteVector offsets = TRY(read_optional_index(stored, Companion::offset_index, store.stop()));
  if (const std::optional<storage::IndexEntry> entry = last_index_entry(offsets, base)) {
    if (entry->position.value >= segment.size.value) {
      return Error{Errc::corrupt, "the log is shorter than its index says"};
    }
    const Result<ScannedBatches> tail = scan_to_end(store, segment, entry->position);
    if (!tail && tail.error().code != Errc::corrupt) return tail.error();
    if (tail && storage::fits(*entry, tail->first, base)) return tail->last_offset;
  }
  const auto read_times = [&] { return read_optional_index(stored, Companion::time_index, store.stop()); };
  if (segment.size == ByteCount{0} && TRY(read_times()).empty()) {
    return Error{Errc::not_found, "it has no records, as after compaction"};
  }
  const ScannedBatches all = TRY(scan_to_end(store, segment, FilePosition{0}));
  if (all.first.base_offset == base) return all.last_offset;
  // Compaction may have removed the first batches. Otherwise the object belongs to another segment.
  const ByteVector times = TRY(read_times());
  if (times.size() >= kListedTimeEntrySize && all.first.base_offset > base) {
    const Offset newest = storage::offset_of_entry(base, load_be<std::int32_t>(times, times.size() - 4));
    if (newest >= all.first.base_offset && newest <= all.last_offset) return all.last_offset;
  }
  return Error{Errc::corrupt, fmt::format("its first batch has offset {}, which fits neither its name nor its indexes",
                                          all.first.base_offset)};
}

Result<DescribedUpload> describe_upload(const ReadOnlyStore& store, const remote_log::ListedSegment& listed) {
  const auto stored = TRY(store.segments().open_listed(listed, store.stop()));
  const auto checkpoint = TRY(stored->read_companion(Companion::leader_epochs, store.stop()));
  // The download rebuilds the transaction index from the batches.
  DescribedUpload upload{.segment = {.partition = listed.partition,
                                     .id = listed.id,
                                     .base_offset = listed.base_offset,
                                     .last_offset = listed.base_offset,
                                     .size = stored->size(),
                                     .txn_index_empty = true}};
  RemoteSegment& segment = upload.segment;
  const Result<Offset> last_offset = last_offset_of(store, segment, *stored);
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
    const Result<DescribedUpload>& upload = described[i].emplace(describe_upload(store, listed[i]));
    if (upload || is_lost_object(upload.error())) return {};
    return upload.error();
  };
  TRY(try_parallel_for(listed.size(), kDescribingThreads, describe));
  Uploads uploads;
  for (std::size_t i = 0; i < listed.size(); ++i) {
    if (*described[i]) {
      uploads.complete.push_back(**std::move(described[i]));
    } else if (!listed[i].missing_keys.empty()) {
      uploads.incomplete.push_back(
          {listed[i].base_offset, fmt::format("the store lacks {}", fmt::join(listed[i].missing_keys, ", "))});
    } else {
      const Error& why = described[i]->error();
      (why.code == Errc::corrupt ? uploads.corrupt : uploads.incomplete)
          .push_back({listed[i].base_offset, why.message()});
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
