// storage/index/index_file.h — a mapped file of entries of one size, appended by one writer: what OffsetIndex and TimeIndex share.
//
// The file of an active segment is as long as its capacity and sparse; its entries are the first entries() ones. There is
// no stored count: on disk the zeros behind them look like entries, which recovery knows.
//
// Opening is cheap: nothing is mapped, and for an inactive segment not even opened, before the first read or append. No
// descriptor is kept: where it is needed the file is opened, for a moment. What is mapped can be let go at any time.
// The mapping is sized to fit the entries, and doubles when they outgrow it.
// Threads: one writer, and readers beside it. Only a call that shortens, maps or unmaps the file waits for the readers,
// because touching a page beyond the end of a file is SIGBUS. sync() and close_files() may run on a third thread.
//
// Another process may truncate, replace or remove the file, and a disk may fail to back a mapped page. The index then
// loses its entries: it reads as empty, the next change starts an empty file, and has_lost_entries() tells the owner to
// rebuild it. None of this is an error.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/index/readers_gate.h"

namespace cordwood::storage {

// What opening does to the file's length.
enum class IndexGrowth {
  as_it_is,        // an inactive segment's: stays as long as it is, read-only in effect
  full,            // an active segment's: as long as the capacity at once
  full_on_append,  // the same, but the file is made or made longer by the first append (a segment made by a roll)
  read_only,       // like as_it_is, but an absent file reads as empty and is not created before the first change
};

class IndexFile {
 public:
  // `fs` must outlive the index. With `as_it_is` an absent file is made with 0 bytes. A file that holds more whole
  // entries than the capacity keeps them all. Errors: io; invalid when the capacity is less than one entry.
  static Result<std::unique_ptr<IndexFile>> open(io::FileSystem& fs, io::Path path, std::size_t entry_size,
                                                 ByteCount capacity, IndexGrowth growth);

  // Calls `use` with all entries, valid during the call. Empty when the file cannot be mapped (map() says why): an
  // index is a hint, and every lookup has a right answer without one.
  template <class Use>
  auto read(Use use) const {
    for (bool can_be_mapped = true;;) {
      {
        ReadersGate::Pass inside(gate_);
        std::int64_t count = is_detached() ? 0 : entries();
        if (mapped_entries_ >= count || !can_be_mapped) {
          return use(BytesView(start_, static_cast<std::size_t>(std::min(count, mapped_entries_)) * entry_size_));
        }
      }
      can_be_mapped = map().has_value();
    }
  }
  // Like read(), for a search that may be forbidden to wait. `search` gets the entries and a function that it must call
  // with each entry before reading it. If that returns false, the entry is not in memory and the result is discarded.
  // Errors: would_wait() with ReadMode::cached_only.
  template <class Found, class Search>
  Result<Found> search(ReadMode mode, Search search_entries) const {
    if (mode == ReadMode::may_wait) {
      return read([&](BytesView all) -> Found { return search_entries(all, [](BytesView) { return true; }); });
    }
    const ReadersGate::TryPass inside(gate_);
    const std::int64_t count = is_detached() ? 0 : entries();
    if (!inside || mapped_entries_ < count) return would_wait();
    bool is_cached = true;
    Found found = search_entries(BytesView(start_, static_cast<std::size_t>(count) * entry_size_), [&](BytesView entry) {
      is_cached = is_cached && map_->is_cached(entry);
      return is_cached;
    });
    if (!is_cached) return would_wait();
    return found;
  }
  // Makes search() ask the kernel again which pages are in memory. Does not wait.
  void recheck_cache() const;
  // Whether appending one entry has to open, map or extend the file. Safe for all threads.
  bool append_may_wait() const { return entries() >= ready_entries_.load(std::memory_order_relaxed) || is_detached(); }
  // Starts loading the last appended entry into the processor's cache. Safe for all threads, even if it is unmapped.
  void prefetch_last_entry() const;
  // Maps the file when it is not yet. Errors: io.
  Result<void> map() const;

  // Writer only. One entry or several, all or none. Errors: limit when there is no room for them; io, no_space.
  Result<void> append(BytesView added);

  std::int64_t entries() const { return count_.load(std::memory_order_acquire); }
  std::int64_t max_entries() const { return max_entries_.load(std::memory_order_relaxed); }
  // Stays true until reset() or replaced().
  bool has_lost_entries() const { return is_detached() || restarted_.load(); }
  ByteCount size_on_disk() const;
  io::Path path() const;

  // Writer only, each excludes readers. Errors: io.
  void keep_first(std::int64_t count);   // forgets the entries behind; the file's length stays
  Result<void> reset();                  // no entries, all bytes zero, as long as the capacity
  Result<void> resize_to_capacity();     // ready for appends: as long as the capacity
  Result<void> trim();                   // as long as its entries; full for appends until resized
  // Overwrites the file with `entries` and trims it, without mapping it. Not atomic. Returns false, and leaves the index
  // empty, if the disk is full.
  Result<bool> rewrite(BytesView entries);
  // Moves the file, if it was made yet. What was not mapped yet is found under the new name from now on.
  Result<void> rename_to(io::Path path);
  // The file was moved by somebody else: its directory was renamed.
  void moved_to(io::Path path);
  // The file was replaced by another one under its name. What is read from now on is that one's; before an append:
  // resize_to_capacity(). Errors: io.
  Result<void> replaced();
  // Removes the file; absent is fine. Lookups go on as long as it is mapped, else find nothing.
  Result<void> remove();
  // Waits until entries and length are on the disk; nothing to do when nothing changed. Errors: io.
  Result<void> sync();
  // Unmaps the file until the next read or append. Changes that were not synced stay to be synced.
  void close_files();
  bool is_mapped() const;

 private:
  IndexFile(io::FileSystem& fs, io::Path path, std::size_t entry_size, ByteCount capacity);
  std::int64_t entry_size() const { return static_cast<std::int64_t>(entry_size_); }
  // The descriptor goes when the operation that needed it is over.
  struct Descriptor {
    const IndexFile& owner;
    ~Descriptor() { owner.file_.reset(); }
  };
  Result<void> reserve(ByteCount end);
  void note_ready_entries();
  bool is_detached() const { return detached_.load(); }
  // Opens the file. Returns null and sets detached_ if it is missing or has another length. The caller is inside the
  // gate or has closed it.
  Result<std::shared_ptr<io::File>> open_unchanged() const;
  // These expect the gate to be closed.
  Result<void> open_for_change_locked();  // a detached index restarts with an empty file
  Result<void> map_locked(std::int64_t min_entries) const;
  Result<void> set_length_locked(ByteCount length);
  Result<void> grow_locked(std::int64_t added_entries);
  void unmap_locked() const;

  io::FileSystem* fs_;
  const std::size_t entry_size_;
  const ByteCount capacity_;  // whole entries
  std::atomic<std::int64_t> count_{0};
  std::atomic<std::int64_t> max_entries_{0};
  std::atomic<const std::byte*> last_appended_{nullptr};  // only for prefetching; may dangle
  std::atomic<bool> changed_{false};  // since the last sync
  // The file or the mapping does not hold the entries. Also set by the SIGBUS handler, so it must outlive map_.
  mutable std::atomic<bool> detached_{false};
  std::atomic<bool> restarted_{false};  // it was detached, and lacks the entries from before that
  mutable std::atomic<std::int32_t> ready_entries_{0};  // the number of entries that are mapped and have disk blocks

  // Changes only while it is closed:
  mutable ReadersGate gate_;
  io::Path path_;
  ByteCount length_;
  mutable std::shared_ptr<io::File> file_;  // within an operation
  mutable std::unique_ptr<io::MappedFile> map_;
  mutable std::byte* start_ = nullptr;
  mutable std::int64_t mapped_entries_ = 0;
  bool ready_for_appends_ = false;  // the file has its full length and is mapped
  bool is_absent_ = false;          // opened as read_only, and the file has not been created since

  // The writer's own.
  ByteCount reserved_;  // disk blocks that are certainly there: writing to a mapped hole of a full disk is SIGBUS

  std::mutex sync_;  // one fsync at a time, so that a second caller cannot return before the first one's is done
};

}  // namespace cordwood::storage
