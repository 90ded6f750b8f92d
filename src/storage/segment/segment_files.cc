#include "storage/segment/segment_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "io/memory_file_system.h"
#include "storage/directory_files.h"
#include "storage/index/txn_checksums.h"
#include "storage/segment/ranges/range_source.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::segment_parts {
namespace {

Result<void> remove_if_there(io::FileSystem& fs, const io::Path& path) {
  Result<void> removed = fs.remove_file(path);
  if (!removed && removed.error().code != Errc::not_found) return removed.error();
  return {};
}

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

// --- Setup ---

Result<std::shared_ptr<io::File>> SegmentFiles::create(std::string_view name_suffix) {
  {
    MutexLock lock(names_mu_);
    set_suffix(name_suffix);
  }
  for (const std::string_view extension : {kOffsetIndexSuffix, kTimeIndexSuffix, kTxnIndexSuffix}) {
    TRY(remove_if_there(fs_, path_of(extension)));
  }
  std::shared_ptr<io::File> file =
      TRY(with_descriptors([&] { return fs_.open(path_of(kLogSuffix), io::OpenMode::truncate); }));
  {
    MutexLock lock(names_mu_);
    set_log(file);
  }
  note_use();
  mark_log_unsynced();
  return file;
}

Result<void> SegmentFiles::load() {
  const io::Path path = path_of(kLogSuffix);
  const Result<io::FileStatus> status = fs_.status(path);
  if (!status) {
    if (status.error().code != Errc::not_found) return status.error();
    TRY(fs_.open(path, io::OpenMode::create));
    return {};
  }
  if (status->size > ByteCount{INT32_MAX}) {
    return Error{Errc::corrupt, fmt::format("{} has {} bytes, more than the maximum segment size", path, status->size)};
  }
  set_size(status->size);
  return {};
}

Result<void> SegmentFiles::become_stand_in(BytesView batches) {
  io::MemFileSystem memory;  // its files outlive it
  std::shared_ptr<io::File> file =
      TRY(memory.open(io::join("/", segment_file_name(base_offset_, kLogSuffix)), io::OpenMode::create));
  if (!batches.empty()) TRY(file->write_at(FilePosition{0}, batches));
  MutexLock lock(names_mu_);
  set_log(std::move(file));
  is_stand_in_ = true;
  missing_.store(true, std::memory_order_release);
  set_size({std::ssize(batches)});
  return {};
}

// --- Names ---

io::Path SegmentFiles::path_locked(std::string_view extension) const {
  io::Path path = io::join(directory_, segment_file_name(base_offset_, extension));
  if (name_suffix_ && (extension != kLogSuffix || !log_dropped_suffix_)) path += *name_suffix_;
  return path;
}

void SegmentFiles::set_suffix(std::string_view suffix) {
  name_suffix_ = suffix.empty() ? nullptr : std::make_unique<const std::string>(suffix);
  log_dropped_suffix_ = false;
}

io::Path SegmentFiles::path_of(std::string_view extension) const {
  MutexLock lock(names_mu_);
  return path_locked(extension);
}

io::Path SegmentFiles::directory() const {
  return io::Path(io::parent_of(path_of(kLogSuffix)));
}

void SegmentFiles::set_directory(const io::Path& directory) {
  MutexLock lock(names_mu_);
  directory_ = directory;
}

Result<void> SegmentFiles::change_suffix(std::string_view suffix, const Renamer& renamer) {
  MutexLock lock(names_mu_);
  std::array<io::Path, kSegmentSuffixes.size()> old_names;
  for (std::size_t i = 0; i < old_names.size(); ++i) old_names[i] = path_locked(kSegmentSuffixes[i]);
  set_suffix(suffix);
  Result<void> result;
  for (std::size_t i = 0; i < old_names.size(); ++i) {
    const io::Path name = path_locked(kSegmentSuffixes[i]);
    if (name == old_names[i]) continue;
    const std::optional<Result<void>> delegated = renamer(kSegmentSuffixes[i], name);
    const Result<void> renamed = delegated ? *delegated : fs_.rename(old_names[i], name);
    if (!renamed && renamed.error().code != Errc::not_found && result) result = renamed;
  }
  return result;
}

Result<void> SegmentFiles::drop_log_suffix() {
  io::Path directory;
  {
    MutexLock lock(names_mu_);
    directory = directory_;
    TRY(fs_.rename(path_locked(kLogSuffix), io::join(directory, segment_file_name(base_offset_, kLogSuffix))));
    log_dropped_suffix_ = true;
  }
  return fs_.sync_directory(directory);
}

Result<void> SegmentFiles::remove_all() {
  for (const std::string_view extension : kSegmentSuffixes) TRY(remove_if_there(fs_, path_of(extension)));
  return {};
}

Result<TimestampMs> SegmentFiles::log_modified_time() const {
  MutexLock lock(names_mu_);
  return TRY(fs_.status(path_locked(kLogSuffix))).modified;
}

// --- Handles ---

bool SegmentFiles::is_log_open() const {
  MutexLock lock(handles_mu_);
  return log_ != nullptr;
}

std::shared_ptr<io::File> SegmentFiles::open_log() const {
  MutexLock lock(handles_mu_);
  return log_;
}

std::shared_ptr<TxnIndex> SegmentFiles::open_txn_index() const {
  MutexLock lock(handles_mu_);
  return txn_index_;
}

// The previous file is closed after the lock is released, because closing a deleted file can take long.
void SegmentFiles::set_log(std::shared_ptr<io::File> file) const {
  MutexLock lock(handles_mu_);
  log_.swap(file);
}

void SegmentFiles::mark_used() const {
  if (!used_.load(std::memory_order_relaxed)) used_.store(true, std::memory_order_relaxed);
}

void SegmentFiles::note_use() const {
  mark_used();
  if (registered_.load(std::memory_order_acquire) || open_files_ == nullptr) return;
  if (!registered_.exchange(true, std::memory_order_acq_rel)) open_files_->opened(holder_);
}

Result<std::shared_ptr<io::File>> SegmentFiles::log_file(ReadMode mode) const {
  // The thread that opened the file registers it, so finding it open never has to close other files.
  if (std::shared_ptr<io::File> file = open_log()) {
    mark_used();
    return file;
  }
  if (mode == ReadMode::cached_only) return would_wait();
  Result<std::shared_ptr<io::File>> file = with_descriptors([&] { return reopen_log(); });
  note_use();
  return file;
}

Result<std::shared_ptr<io::File>> SegmentFiles::reopen_log() const {
  MutexLock lock(names_mu_);
  if (std::shared_ptr<io::File> file = open_log()) return file;
  if (is_missing()) return Error{Errc::not_found, fmt::format("{} was removed", path_locked(kLogSuffix))};
  std::shared_ptr<io::File> file = TRY(fs_.open(path_locked(kLogSuffix), io::OpenMode::read_write));
  // A successor with the same base offset may have been deleted too, and then has taken this name.
  if (name_suffix_ && *name_suffix_ == kDeletedSuffix && TRY(file->size()) != size()) {
    return Error{Errc::not_found, fmt::format("{} now belongs to a different segment", file->path())};
  }
  set_log(file);
  return file;
}

std::shared_ptr<const ByteSource> SegmentFiles::range_source() const {
  if (open_files_ == nullptr || is_stand_in_) return nullptr;
  const MutexLock lock(handles_mu_);
  if (range_source_ == nullptr && !are_ranges_detached_) {
    // The caller holds the segment, which owns this object.
    range_source_ = std::make_shared<RangeSource>(std::shared_ptr<const SegmentFiles>(holder_.lock(), this));
  }
  return range_source_;
}

void SegmentFiles::detach_ranges(ReadMode mode) {
  std::shared_ptr<RangeSource> source;
  {
    const MutexLock lock(handles_mu_);
    are_ranges_detached_ = true;
    source.swap(range_source_);
  }
  if (source.use_count() <= 1) return;
  // A failure only ends the connections that still have to send these ranges. Their clients fetch again.
  const Result<std::shared_ptr<io::File>> file = log_file(mode);
  source->detach(file ? *file : nullptr);
  if (file) open_files_->keep(source);
}

Result<std::shared_ptr<const TxnIndex>> SegmentFiles::txn_index(ReadMode mode) const {
  if (std::shared_ptr<const TxnIndex> index = open_txn_index()) {
    mark_used();
    return index;
  }
  if (mode == ReadMode::cached_only) return would_wait();
  return std::shared_ptr<const TxnIndex>(TRY(reopen_txn_index(io::OpenMode::read_write)));
}

Result<std::shared_ptr<TxnIndex>> SegmentFiles::writable_txn_index() {
  return reopen_txn_index(has_txn_index() ? io::OpenMode::read_write : io::OpenMode::create);
}

Result<std::shared_ptr<TxnIndex>> SegmentFiles::reopen_txn_index(io::OpenMode mode) const {
  bool is_new = false;
  auto opened = with_descriptors([&]() -> Result<std::shared_ptr<TxnIndex>> {
    MutexLock names_lock(names_mu_);
    if (std::shared_ptr<TxnIndex> index = open_txn_index()) return index;
    std::unique_ptr<TxnIndex> owned = TRY(TxnIndex::open(fs_, path_locked(kTxnIndexSuffix), mode));
    std::shared_ptr<TxnIndex> index(owned.release(), [open_files = open_files_](TxnIndex* closed) {
      std::default_delete<TxnIndex>()(closed);
      if (open_files) open_files->closed_second_file();
    });
    is_new = true;
    MutexLock handles_lock(handles_mu_);
    // This process writes every entry of an index that begins empty.
    if (!txn_checksums_ && (index->empty() || !has_txn_index())) txn_checksums_ = std::make_shared<TxnChecksums>();
    if (txn_checksums_) index->guard_with(txn_checksums_);
    txn_index_ = index;
    return index;
  });
  // These come last, because close() leaves the files open while `opened` is held.
  if (is_new && open_files_) open_files_->opened_second_file();
  note_use();
  return opened;
}

void SegmentFiles::note_txn_index_replaced() {
  std::shared_ptr<TxnIndex> replaced;
  {
    MutexLock names_lock(names_mu_);
    MutexLock handles_lock(handles_mu_);
    replaced.swap(txn_index_);
  }
  set_has_txn_index(true);
}

void SegmentFiles::expect_txn_index(BytesView content) {
  auto checksums = std::make_shared<TxnChecksums>();
  checksums->append(content);
  std::shared_ptr<TxnIndex> outdated;  // closed after the locks are released
  MutexLock names_lock(names_mu_);
  MutexLock handles_lock(handles_mu_);
  outdated.swap(txn_index_);
  txn_checksums_.swap(checksums);
}

std::optional<std::uint32_t> SegmentFiles::expected_txn_checksum() const {
  if (!has_txn_index()) return 0;
  MutexLock lock(handles_mu_);
  return txn_checksums_ ? std::optional(txn_checksums_->total()) : std::nullopt;
}

// A writer that took the .log just before goes on with that handle, and marks it as unsynced after its write.
bool SegmentFiles::close() {
  // A sync in progress may be the very caller that needs a descriptor.
  if (syncs_in_progress_.load() > 0 || !sync()) return false;
  std::shared_ptr<io::File> log;  // both are closed after the locks are released
  std::shared_ptr<TxnIndex> aborted;
  MutexLock names_lock(names_mu_);
  MutexLock handles_lock(handles_mu_);
  // A holder of the transaction index may be about to append to it, so no second instance may be opened.
  if (has_unsynced() || txn_index_.use_count() > 1) return false;
  // Cleared first, so that the next thread to open a file registers again.
  registered_.store(false, std::memory_order_release);
  if (!is_stand_in_) log.swap(log_);
  aborted.swap(txn_index_);
  if (range_source_.use_count() == 1) range_source_.reset();
  return true;
}

// --- Durability ---

Result<void> SegmentFiles::sync() {
  const SyncScope in_progress(*this);
  MutexLock lock(sync_mu_);
  if (sync_error_) return *sync_error_;
  // The next caller finds nothing left to sync, and must not take that for success.
  const auto remember_failure = [this](Result<void> synced) {
    sync_mu_.assert_held();
    if (!synced) sync_error_ = std::make_unique<const Error>(synced.error());
    return synced;
  };
  // Each file is opened before its mark is cleared, so a failure to open it leaves the work for the next call.
  if (log_dirty_.load(std::memory_order_acquire)) {
    const std::shared_ptr<io::File> log = TRY(log_file());
    if (log_dirty_.exchange(false, std::memory_order_acq_rel)) TRY(remember_failure(log->sync_data()));
  }
  if (txn_dirty_.load(std::memory_order_acquire)) {
    const std::shared_ptr<TxnIndex> index = TRY(writable_txn_index());
    if (txn_dirty_.exchange(false, std::memory_order_acq_rel)) TRY(remember_failure(index->sync()));
  }
  return {};
}

// --- Files that another process has deleted ---

Result<bool> SegmentFiles::is_log_file_gone() const {
  if (is_missing()) return true;
  const bool has_bytes = size() != ByteCount{0};  // read first, because an append may follow the stat
  const Result<io::FileStatus> status = fs_.status(path_of(kLogSuffix));
  if (status) return has_bytes && status->size == ByteCount{0};
  if (status.error().code == Errc::not_found) return true;
  return status.error();
}

Result<SegmentFiles::Loss> SegmentFiles::find_loss() const {
  // The lock keeps the cleaner from renaming the files meanwhile.
  MutexLock lock(names_mu_);
  if (name_suffix_) return Loss::none;
  if (is_missing() && !is_stand_in_) return Loss::log_file;
  const bool lacks_txn_index = has_txn_index() && !open_txn_index() && !TRY(fs_.exists(path_locked(kTxnIndexSuffix)));
  if (is_stand_in_) return lacks_txn_index ? Loss::log_file : Loss::none;
  if (is_log_open() && !lacks_txn_index) return Loss::none;
  if (!TRY(fs_.exists(path_locked(kLogSuffix)))) return Loss::log_file;
  return lacks_txn_index ? Loss::txn_index : Loss::none;
}

Result<bool> SegmentFiles::restore_log_file() {
  const std::shared_ptr<io::File> source = open_log();
  if (!source || is_stand_in_ || !TRY(is_log_file_gone())) return false;
  const io::Path path = path_of(kLogSuffix);
  const io::Path temporary = path + ".tmp";
  Result<bool> copied = with_descriptors([&] { return write_synced_copy(fs_, *source, size(), temporary); });
  if (!copied || !*copied) {
    fs_.remove_file(temporary).has_value();
    return copied;
  }
  TRY(fs_.rename(temporary, path));
  {
    MutexLock lock(names_mu_);
    set_log(nullptr);
  }
  TRY(fs_.sync_directory(io::Path(io::parent_of(path))));
  return true;
}

void SegmentFiles::mark_missing() {
  MutexLock lock(names_mu_);
  missing_.store(true, std::memory_order_release);
  if (!is_stand_in_) set_log(nullptr);
  set_size({0});
  log_dirty_.store(false, std::memory_order_release);
}

}  // namespace cordwood::storage::segment_parts
