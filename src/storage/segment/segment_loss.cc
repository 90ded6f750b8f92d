// What a Segment does when another process removes its files. missing_files.cc decides when.

#include <algorithm>

#include "io/memory_file_system.h"
#include "storage/segment/segment.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// Copies the first `size` bytes of `source` to a new, synced file. Returns false if `source` is shorter.
Result<bool> write_synced_copy(io::FileSystem& fs, const io::File& source, ByteCount size, const io::Path& path) {
  constexpr std::int64_t kChunkBytes = 256 * KiB;
  const std::shared_ptr<io::File> copy = TRY(fs.open(path, io::OpenMode::truncate));
  ByteVector chunk;
  for (std::int64_t at = 0; at < size.value; at += kChunkBytes) {
    chunk.resize(static_cast<std::size_t>(std::min(kChunkBytes, size.value - at)));
    if (TRY(source.read_at(FilePosition{at}, chunk)) != chunk.size()) return false;
    TRY(copy->write_at(FilePosition{at}, chunk));
  }
  TRY(copy->sync());
  TRY(copy->close());
  return true;
}

}  // namespace

Result<bool> Segment::is_log_file_gone() const {
  if (is_missing()) return true;
  const bool has_bytes = !empty();  // read first, because an append may follow the stat
  const Result<io::FileStatus> status = fs_.status(path_of(kLogSuffix));
  if (status) return has_bytes && status->size == ByteCount{0};
  if (status.error().code == Errc::not_found) return true;
  return status.error();
}

Result<Segment::Loss> Segment::find_loss() const {
  // The lock keeps the cleaner from renaming the files meanwhile.
  MutexLock lock(mu_);
  if (!name_suffix_.empty()) return Loss::none;
  if (is_missing() && !stand_in_file_) return Loss::log_file;
  const bool lacks_txn_index = has_txn_index() && !txn_index_ && !TRY(fs_.exists(path_locked(kTxnIndexSuffix)));
  if (file_ && !lacks_txn_index) return Loss::none;
  if (stand_in_file_) return lacks_txn_index ? Loss::log_file : Loss::none;
  if (!TRY(fs_.exists(path_locked(kLogSuffix)))) return Loss::log_file;
  return lacks_txn_index ? Loss::txn_index : Loss::none;
}

Result<bool> Segment::restore_log_file() {
  std::shared_ptr<io::File> source;
  {
    MutexLock lock(mu_);
    source = file_;
  }
  if (!source || !TRY(is_log_file_gone())) return false;
  const io::Path path = path_of(kLogSuffix);
  const io::Path temporary = path + ".tmp";
  Result<bool> copied = with_room([&] { return write_synced_copy(fs_, *source, size(), temporary); });
  if (!copied || !*copied) {
    fs_.remove_file(temporary).has_value();
    return copied;
  }
  TRY(fs_.rename(temporary, path));
  {
    MutexLock lock(mu_);
    file_.reset();
  }
  TRY(fs_.sync_directory(io::Path(io::parent_of(path))));
  return true;
}

void Segment::mark_missing() {
  MutexLock lock(mu_);
  missing_.store(true, std::memory_order_release);
  file_.reset();
  size_.store(0, std::memory_order_release);
  max_timestamp_.store({kNoTimestamp, base_offset_});
  max_timestamp_known_.store(true, std::memory_order_release);
  data_dirty_.store(false, std::memory_order_release);
  index_dirty_.store(false, std::memory_order_release);
}

Result<std::shared_ptr<Segment>> Segment::make_stand_in(BytesView batches, TimestampMs now) const {
  const io::Path path = path_of(kLogSuffix);
  std::shared_ptr<Segment> stand_in(new Segment(fs_, io::Path(io::parent_of(path)), base_offset_, settings_, now));
  io::MemFileSystem memory;  // its files outlive it
  stand_in->stand_in_file_ = TRY(memory.open(io::join("/", io::file_name(path)), io::OpenMode::create));
  if (!batches.empty()) TRY(stand_in->stand_in_file_->write_at(FilePosition{0}, batches));
  stand_in->mark_missing();
  stand_in->size_.store(std::ssize(batches), std::memory_order_release);
  const bool keeps_txn_index = has_txn_index() && TRY(fs_.exists(path_of(kTxnIndexSuffix)));
  stand_in->has_txn_index_.store(keeps_txn_index, std::memory_order_release);
  stand_in->trust_txn_index(first_open_at_end());
  return stand_in;
}

// A new object, because a reader that found the old index trusted must not see it turn into an empty one.
std::shared_ptr<Segment> Segment::without_txn_index() const {
  const io::Path directory(io::parent_of(path_of(kLogSuffix)));
  std::shared_ptr<Segment> copy(new Segment(fs_, directory, base_offset_, settings_, created_));
  copy->size_.store(size().value, std::memory_order_release);
  copy->mark_torn(valid_end());
  copy->has_offset_index_.store(has_offset_index_.load(std::memory_order_acquire), std::memory_order_release);
  copy->txn_trusted_.store(false, std::memory_order_release);
  if (has_unsynced()) copy->mark_unsynced();
  return copy;
}

}  // namespace cordwood::storage
