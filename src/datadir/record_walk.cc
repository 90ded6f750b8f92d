#include "datadir/record_walk.h"

#include <fmt/format.h>

#include "base/cpus.h"
#include "datadir/indexed_start.h"
#include "datadir/remote/remote_part.h"
#include "record/legacy.h"
#include "record/record_walk.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/forward_reader.h"
#include "storage/segment/readable_batches.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {
namespace {

constexpr FilePosition kStart{0};

class InterruptibleFile final : public ByteSource {
 public:
  InterruptibleFile(std::shared_ptr<const io::File> file, const std::atomic<bool>* interrupted)
      : file_(std::move(file)), interrupted_(interrupted) {}

  int native_fd() const override { return file_->native_fd(); }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    if (interrupted_ != nullptr && interrupted_->load(std::memory_order_relaxed)) return Error{Errc::closed, "interrupted"};
    return file_->read_at(position, into);
  }

 private:
  std::shared_ptr<const io::File> file_;
  const std::atomic<bool>* interrupted_;
};

// The entry at `position` with its checksum checked; nothing and a reason when there is none.
struct EntryFound {
  BytesView bytes;
  std::optional<record::EntryInfo> info;
  std::string why;
};

Result<EntryFound> entry_at(storage::ForwardReader& reader, FilePosition position, FilePosition end) {
  EntryFound found;
  if (end - position < ByteCount{static_cast<std::int64_t>(record::kMagicPrefix)}) {
    found.why = "incomplete batch header";
    return found;
  }
  const auto prefix_bytes = TRY(reader.at_hand(position, record::kMagicPrefix));
  if (!prefix_bytes) {
    found.why = "incomplete batch header";
    return found;
  }
  const Result<record::EntryPrefix> prefix = record::read_prefix(*prefix_bytes);
  if (!prefix) {
    found.why = prefix.error().what;
    return found;
  }
  if (prefix->total_size() > end - position) {
    found.why = fmt::format("the batch has a size of {} bytes, but only {} bytes remain", prefix->total_size(), end - position);
    return found;
  }
  const auto bytes = TRY(reader.bytes_at(position, static_cast<std::size_t>(prefix->total_size().value)));
  if (!bytes) {
    found.why = "incomplete batch";
    return found;
  }
  found.bytes = *bytes;
  Result<record::EntryInfo> info = record::check_entry(*bytes);
  if (info) {
    found.info = *std::move(info);
  } else {
    found.why = info.error().what;
  }
  return found;
}

Result<bool> only_zeros(const ByteSource& file, FilePosition from, FilePosition end) {
  ByteVector window(64 * KiB);
  while (from < end) {
    const auto wanted = static_cast<std::size_t>(std::min<std::int64_t>((end - from).value, 64 * KiB));
    const std::size_t count = TRY(file.read_at(from, MutableBytesView(window).first(wanted)));
    if (count == 0) return true;
    for (std::size_t i = 0; i < count; ++i) {
      if (window[i] != std::byte{0}) return false;
    }
    from += ByteCount{static_cast<std::int64_t>(count)};
  }
  return true;
}

// Where batches can be read again behind `bad`; `end` when nowhere.
Result<FilePosition> next_readable(const ByteSource& file, FilePosition bad, FilePosition end, Offset segment_base) {
  const auto runs = TRY(storage::find_readable(file, bad, end, segment_base, storage::Survey::first_batch_only));
  return runs.empty() ? end : runs.front().start;
}

}  // namespace

Result<std::vector<Damage>> walk_entries(const ByteSource& file, FilePosition from, FilePosition end, Offset segment_base,
                                         const VisitEntry& visit) {
  std::vector<Damage> damage;
  storage::ForwardReader reader(file, end);
  FilePosition position = from;
  while (position < end) {
    const EntryFound found = TRY(entry_at(reader, position, end));
    if (found.info) {
      if (visit(found.bytes, *found.info, position) == record::Walk::stop) return damage;
      position += found.info->size;
      continue;
    }
    const FilePosition next = TRY(next_readable(file, position, end, segment_base));
    if (next == end && TRY(only_zeros(file, position, end))) break;
    damage.push_back({position, next - position, found.why});
    position = next;
  }
  return damage;
}

Result<void> walk_records_of(BytesView entry, const record::EntryInfo& info,
                             const std::function<record::Walk(const record::RecordView&)>& visit) {
  if (info.magic == 2) return record::walk_records(record::BatchView(entry), visit, kWalkLimits);
  record::RecordView view;
  return record::for_each_legacy_record(
      entry,
      [&](const record::LegacyRecord& legacy) {
        view.offset = legacy.offset;
        view.timestamp = legacy.timestamp;
        view.key = legacy.key;
        view.value = legacy.value;
        return visit(view);
      },
      kWalkLimits);
}

bool PiecePlan::in_range(const PartitionOnDisk& partition, std::size_t segment) const {
  if (range_.end && partition.segments[segment].base_offset >= *range_.end) return false;
  const bool has_next = segment + 1 < partition.segments.size();
  return !range_.from || !has_next || partition.segments[segment + 1].base_offset > *range_.from;
}

ByteCount PiecePlan::total() const {
  ByteCount total{0};
  for (const PartitionOnDisk* partition : partitions_) {
    for (std::size_t i = 0; i < partition->segments.size(); ++i) {
      if (in_range(*partition, i)) total += partition->segments[i].size;
    }
  }
  return total;
}

bool PiecePlan::open_next_segment() {
  for (; partition_ < partitions_.size(); ++partition_, segment_ = 0) {
    const PartitionOnDisk& partition = *partitions_[partition_];
    for (; segment_ < partition.segments.size(); ++segment_) {
      const SegmentOnDisk& segment = partition.segments[segment_];
      if (!in_range(partition, segment_)) continue;
      if (segment.remote) {
        const RemoteRange& range = segment.remote->range;
        if (!range.segment) skip(partition.name_of(segment), segment.remote->problem);
        if (!range.segment || range.segment->max_timestamp < from_time_) continue;
        current_ = Piece{.partition = &partition, .segment = segment_++, .is_first_of_segment = true};
        remote_from_ = std::max(range.from, range_.from.value_or(range.from));
        return true;
      }
      if (segment.size == ByteCount{0}) continue;
      auto file = fs_.open(partition.log_file(segment), io::OpenMode::read);
      if (!file) {
        warnings_.push_back(file.error().message());
        is_complete_ = is_complete_ && file.error().code == Errc::not_found && !partition.is_tiered;
        continue;
      }
      Piece& piece = current_.emplace();
      piece.partition = &partition;
      piece.segment = segment_++;
      piece.is_first_of_segment = true;
      piece.file = std::make_shared<InterruptibleFile>(*std::move(file), interrupted_);
      piece.end = FilePosition{segment.size.value};
      piece.from = range_.from ? indexed_start(fs_, partition, segment, *piece.file, *range_.from) : kStart;
      if (from_time_) {
        piece.from = std::max(piece.from, indexed_time_start(fs_, partition, segment, *piece.file, *from_time_).position);
      }
      return true;
    }
  }
  return false;
}

void PiecePlan::skip(const std::string& what, const std::string& why) {
  warnings_.push_back(fmt::format("{}: {}", what, why));
  is_complete_ = false;
}

std::optional<Piece> PiecePlan::next() {
  while (current_ || open_next_segment()) {
    std::optional<Piece> piece = current_->on_disk().remote ? next_remote() : next_local();
    if (current_) current_->is_first_of_segment = false;
    if (piece) return piece;
  }
  return {};
}

std::optional<Piece> PiecePlan::next_remote() {
  Piece piece = *std::exchange(current_, std::nullopt);
  const RemotePart& part = *piece.on_disk().remote;
  const Offset end = std::min(part.range.end, range_.end.value_or(part.range.end));
  if (remote_from_ >= end) return {};
  const remote_log::BatchQuery query{.from = remote_from_,
                                     .end = part.range.end,
                                     .max_bytes = piece_size_,
                                     .pattern = remote_log::ReadPattern::sequential};
  const auto batches = part.store->reader().read(part.range.found(), query, part.store->stop());
  if (!batches) {
    skip(fmt::format("{} of {}", describe_offsets(remote_from_, end), piece.partition->partition.to_string()),
         batches.error().message());
    // The next segments would each wait for the same store, or be rejected by it.
    const Errc code = batches.error().code;
    if (code != Errc::not_found && code != Errc::corrupt) skip_remote_segments(*piece.partition);
    return {};
  }
  if (batches->range.size == ByteCount{0}) return {};
  remote_from_ = batches->next_offset;
  piece.is_last_of_segment = remote_from_ >= end;
  if (!piece.is_last_of_segment) current_ = piece;
  piece.file = batches->range.source;
  piece.from = batches->range.position;
  piece.end = piece.from + batches->range.size;
  return piece;
}

void PiecePlan::skip_remote_segments(const PartitionOnDisk& partition) {
  const std::size_t first = segment_;
  while (segment_ < partition.segments.size() && partition.segments[segment_].remote) ++segment_;
  if (segment_ == first) return;
  const Offset end = partition.segments[segment_ - 1].remote->range.end;
  skip(fmt::format("{} of {}", describe_offsets(partition.segments[first].base_offset, end),
                   partition.partition.to_string()),
       "the store cannot be used");
}

Piece PiecePlan::next_local() {
  Piece piece = *current_;
  const FilePosition end = current_->end;
  std::optional<storage::BatchScan> scan(std::in_place, *piece.file, piece.from, end);
  FilePosition position = piece.from;
  while (position < end && position - piece.from < piece_size_) {
    const auto batch = scan->next();
    if (!batch && batch.error().code == Errc::io) {
      warnings_.push_back(batch.error().message());
      is_complete_ = false;
      position = end;
    } else if (batch && *batch) {
      if (range_.end && (*batch)->magic == 2 && (*batch)->base_offset >= *range_.end) {
        position = end;
        break;
      }
      position = (*batch)->end();
    } else {
      // A length that makes no sense: whoever works on the piece tells it as damage. Cut where it can be read again.
      const auto next = next_readable(*piece.file, position, end, piece.on_disk().base_offset);
      position = next ? *next : end;
      scan.emplace(*piece.file, position, end);
    }
  }
  piece.end = position;
  piece.is_last_of_segment = position >= end;
  if (piece.is_last_of_segment) {
    current_.reset();
  } else {
    current_->from = position;
  }
  return piece;
}

int walking_threads() { return available_cpus(); }

}  // namespace cordwood::offline
