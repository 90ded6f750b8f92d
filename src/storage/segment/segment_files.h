// The files of one segment: their names, the handles of the .log and the .txnindex, and what is still to be synced.
//
// A file is opened on first use, and OpenFiles closes it again when it is idle. SegmentIndexes maps the offset and time
// indexes; this class only knows their names.
//
// Thread safety: safe for all threads, except where a method is marked "writer only".
// Lock order: sync_mu_, names_mu_, handles_mu_. The first two are held across I/O, and handles_mu_ never is.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/file_range.h"
#include "base/mutex.h"
#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/index/txn_index.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage::segment_parts {

class RangeSource;

class SegmentFiles {
 public:
  // Touches no file. `fs` must outlive the object. If `open_files` is null, idle files stay open.
  SegmentFiles(io::FileSystem& fs, io::Path directory, Offset base_offset, std::shared_ptr<OpenFiles> open_files)
      : fs_(fs), open_files_(std::move(open_files)), directory_(std::move(directory)), base_offset_(base_offset) {}

  // --- Setup, before the object is shared ---

  // `holder` represents these files in OpenFiles.
  void set_holder(std::weak_ptr<OpenFiles::Holder> holder) { holder_ = std::move(holder); }
  // Creates an empty .log and deletes any index files of an earlier segment with the same names. All names end in
  // `name_suffix` until change_suffix(). Errors: io, no_space.
  Result<std::shared_ptr<io::File>> create(std::string_view name_suffix);
  // Reads the size of an existing .log, and creates the file if it is missing.
  // Errors: io; corrupt if the file is longer than 2^31-1 bytes.
  Result<void> load();
  // Turns this into a stand-in for a lost segment: it is missing, and its .log holds `batches` in memory only.
  Result<void> become_stand_in(BytesView batches);

  io::FileSystem& file_system() const { return fs_; }
  const std::shared_ptr<OpenFiles>& open_files() const { return open_files_; }
  Offset base_offset() const { return base_offset_; }

  // --- The size of the .log ---

  ByteCount size() const { return {size_.load(std::memory_order_acquire)}; }
  FilePosition end() const { return {size().value}; }
  // The end of the last whole batch. It is less than end() if the file has a torn tail.
  FilePosition valid_end() const { return std::min(end(), FilePosition{torn_at_.load(std::memory_order_acquire)}); }
  // Publishes a new size to readers. Writer only.
  void set_size(ByteCount size) { size_.store(size.value, std::memory_order_release); }
  void mark_torn(FilePosition valid_end) { torn_at_.store(valid_end.value, std::memory_order_release); }
  void clear_torn() { mark_torn({INT64_MAX}); }

  // --- Names. `extension` is one of kSegmentSuffixes. ---

  io::Path path_of(std::string_view extension) const;
  io::Path directory() const;
  // Records that the directory was renamed.
  void set_directory(const io::Path& directory);
  // Renames one file on behalf of change_suffix(), or returns nullopt to leave that to change_suffix().
  using Renamer = std::function<std::optional<Result<void>>(std::string_view extension, const io::Path& to)>;
  // Renames all existing files to end in `suffix`, the .log first. Open files stay open. `renamer` runs under the lock
  // and must not call this object. A failure does not stop the other renames; the first error is returned.
  Result<void> change_suffix(std::string_view suffix, const Renamer& renamer);
  // Removes the suffix from the .log only, and makes that rename durable.
  Result<void> drop_log_suffix();
  // Deletes all files, the .log first. Absent files are skipped.
  Result<void> remove_all();
  Result<TimestampMs> log_modified_time() const;

  // --- Handles. With ReadMode::cached_only, a file that is not open is reported as would_wait(). ---

  // Errors: io; not_found if the segment is missing or its file was deleted.
  Result<std::shared_ptr<io::File>> log_file(ReadMode mode = ReadMode::may_wait) const;
  bool is_log_open() const;
  // A source for ranges of the .log that holds no descriptor (ranges/range_source.h). Null after detach_ranges(), and
  // for a file that is never closed anyway. It does not wait.
  std::shared_ptr<const ByteSource> range_source() const;
  // Hands the .log over to those ranges. With ReadMode::cached_only, they lose a file that is not open.
  void detach_ranges(ReadMode mode);
  bool has_txn_index() const { return has_txn_index_.load(std::memory_order_acquire); }
  void set_has_txn_index(bool exists) { has_txn_index_.store(exists, std::memory_order_release); }
  // Opens the existing transaction index. It is never created: a reader that outlives its segment must get not_found
  // instead of an empty index.
  Result<std::shared_ptr<const TxnIndex>> txn_index(ReadMode mode) const;
  // The same for the writer. Creates the file unless has_txn_index(). close() fails while the result is held.
  Result<std::shared_ptr<TxnIndex>> writable_txn_index();
  // Records that a new .txnindex file has replaced the old one.
  void note_txn_index_replaced();
  // Makes later reads of the transaction index fail unless it has this content. No append may run meanwhile.
  void expect_txn_index(BytesView content);
  // The CRC-32C of the content that reads expect, if that is known.
  std::optional<std::uint32_t> expected_txn_checksum() const;

  // Marks the files as recently used and registers them with OpenFiles. That may close and sync the files of any
  // segment, so the caller must hold no lock of a segment.
  void note_use() const;
  // Whether the files were used since the last call.
  bool take_used() { return used_.exchange(false, std::memory_order_relaxed); }
  // Runs `action`, and repeats it once if descriptors ran out and some could be freed. The same rule on locks applies.
  template <class Action>
  auto with_descriptors(Action action) const {
    return with_room(open_files_.get(), std::move(action));
  }
  // Syncs and closes both files. Returns false, and closes nothing, if the sync fails or the files are being written.
  bool close();

  // --- Durability of the .log and the .txnindex ---

  // A writer calls these both before and after a write. The first call keeps the file from being closed. The second
  // one marks the file again if a sync ran in between.
  void mark_log_unsynced() { log_dirty_.store(true, std::memory_order_release); }
  void mark_txn_index_unsynced() { txn_dirty_.store(true, std::memory_order_release); }
  // Whether sync() has work to do, or a sync is in progress.
  bool has_unsynced() const {
    return log_dirty_.load(std::memory_order_acquire) || txn_dirty_.load(std::memory_order_acquire) ||
           syncs_in_progress_.load(std::memory_order_acquire) > 0;
  }
  // Waits until everything marked is on the disk. After a failed fsync, every later call fails with the same error.
  Result<void> sync();

  // Counts as a sync in progress for its lifetime.
  class SyncScope {
   public:
    explicit SyncScope(SegmentFiles& files) : count_(files.syncs_in_progress_) {
      count_.fetch_add(1, std::memory_order_acq_rel);
    }
    ~SyncScope() { count_.fetch_sub(1, std::memory_order_acq_rel); }
    SyncScope(const SyncScope&) = delete;
    SyncScope& operator=(const SyncScope&) = delete;

   private:
    std::atomic<int>& count_;
  };

  // --- Files that another process has deleted. Segment documents these methods. ---

  bool is_missing() const { return missing_.load(std::memory_order_acquire); }
  bool is_stand_in() const { return is_stand_in_; }
  Result<bool> is_log_file_gone() const;
  enum class Loss { none, log_file, txn_index };
  Result<Loss> find_loss() const;
  Result<bool> restore_log_file();  // writer only
  void mark_missing();              // writer only

 private:
  io::Path path_locked(std::string_view extension) const REQUIRES(names_mu_);
  void set_suffix(std::string_view suffix) REQUIRES(names_mu_);
  std::shared_ptr<io::File> open_log() const;
  std::shared_ptr<TxnIndex> open_txn_index() const;
  void set_log(std::shared_ptr<io::File> file) const REQUIRES(names_mu_);
  Result<std::shared_ptr<io::File>> reopen_log() const;
  Result<std::shared_ptr<TxnIndex>> reopen_txn_index(io::OpenMode mode) const;
  void mark_used() const;

  io::FileSystem& fs_;
  const std::shared_ptr<OpenFiles> open_files_;
  std::weak_ptr<OpenFiles::Holder> holder_;

  // Held across fsync, so that a second caller cannot return before the first caller's fsync is done.
  Mutex sync_mu_;
  std::unique_ptr<const Error> sync_error_ GUARDED_BY(sync_mu_);

  // Held across every call that uses or changes a name, so that no file is opened in the middle of a rename.
  mutable Mutex names_mu_;
  io::Path directory_ GUARDED_BY(names_mu_);
  std::unique_ptr<const std::string> name_suffix_ GUARDED_BY(names_mu_);  // null if empty, as in nearly all segments

  // Changing a handle needs names_mu_ as well.
  mutable Mutex handles_mu_;
  mutable std::shared_ptr<io::File> log_ GUARDED_BY(handles_mu_);
  mutable std::shared_ptr<TxnIndex> txn_index_ GUARDED_BY(handles_mu_);
  mutable std::shared_ptr<TxnChecksums> txn_checksums_ GUARDED_BY(handles_mu_);
  mutable std::shared_ptr<RangeSource> range_source_ GUARDED_BY(handles_mu_);  // this one needs no other lock

  std::atomic<int> syncs_in_progress_{0};
  std::atomic<bool> log_dirty_{false};
  std::atomic<bool> txn_dirty_{false};
  std::atomic<bool> has_txn_index_{false};
  std::atomic<bool> missing_{false};
  mutable std::atomic<bool> used_{false};
  mutable std::atomic<bool> registered_{false};  // with open_files_
  bool log_dropped_suffix_ GUARDED_BY(names_mu_) = false;
  bool are_ranges_detached_ GUARDED_BY(handles_mu_) = false;
  bool is_stand_in_ = false;
  std::atomic<std::int64_t> torn_at_{INT64_MAX};

  // Last, next to the maximum timestamp in SegmentIndexes: retention reads the three for thousands of segments.
  const Offset base_offset_;
  std::atomic<std::int64_t> size_{0};
};

}  // namespace cordwood::storage::segment_parts
