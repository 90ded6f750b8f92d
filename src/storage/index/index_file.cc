#include "storage/index/index_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstring>

#include "base/threads/prefetch.h"
#include "io/mapping_guard.h"
#include "storage/full_disk.h"

namespace cordwood::storage {

namespace {
// Blocks are asked for in steps that grow with the file: one system call for many entries, and of a small index no more disk
// than a mapped page takes. What a step is ahead of the entries goes with the trim at the roll.
constexpr std::int64_t kLargestStep = 128 * KiB;
}  // namespace

IndexFile::IndexFile(io::FileSystem& fs, io::Path path, std::size_t entry_size, ByteCount capacity)
    : fs_(&fs),
      entry_size_(entry_size),
      capacity_{capacity.value - capacity.value % static_cast<std::int64_t>(entry_size)},
      path_(std::move(path)) {}

Result<std::unique_ptr<IndexFile>> IndexFile::open(io::FileSystem& fs, io::Path path, std::size_t entry_size,
                                                   ByteCount capacity, IndexGrowth growth) {
  auto size = static_cast<std::int64_t>(entry_size);
  if (capacity.value < size) {
    return Error{Errc::invalid, fmt::format("{}: {} bytes are too few for an index entry", path, capacity)};
  }
  std::unique_ptr<IndexFile> index(new IndexFile(fs, std::move(path), entry_size, capacity));
  Descriptor until_the_end{*index};
  if (growth == IndexGrowth::full) {
    index->file_ = TRY(fs.open(index->path_, io::OpenMode::create));
    index->length_ = TRY(index->file_->size());
  } else {
    Result<io::FileStatus> status = fs.status(index->path_);
    if (status) {
      index->length_ = status->size;
    } else if (status.error().code != Errc::not_found) {
      return status.error();
    } else if (growth == IndexGrowth::as_it_is) {
      TRY(fs.open(index->path_, io::OpenMode::create));
    } else {
      index->is_absent_ = growth == IndexGrowth::read_only;
    }
  }
  std::int64_t count = index->length_.value / size;
  index->count_ = count;
  const bool keeps_length = growth == IndexGrowth::as_it_is || growth == IndexGrowth::read_only;
  index->max_entries_ = keeps_length ? count : std::max(count, index->capacity_.value / size);
  if (growth == IndexGrowth::full) TRY(index->set_length_locked(std::max(index->capacity_, {count * size})));
  return index;
}

Result<std::shared_ptr<io::File>> IndexFile::open_unchanged() const {
  Result<std::shared_ptr<io::File>> file = fs_->open(path_, io::OpenMode::read_write);
  if (!file && file.error().code != Errc::not_found) return file;
  if (file && TRY((*file)->size()) == length_) return file;
  detached_ = true;
  return std::shared_ptr<io::File>();
}

Result<void> IndexFile::open_for_change_locked() {
  if (!file_) file_ = TRY(fs_->open(path_, io::OpenMode::create));
  is_absent_ = false;
  if (TRY(file_->size()) != length_) detached_ = true;
  if (!is_detached()) return {};
  // What is left of the file is dropped too. Padded with zeros, or ending early, it would mislead Kafka's retention.
  unmap_locked();
  ready_for_appends_ = false;
  restarted_ = true;
  changed_ = true;
  count_ = 0;
  reserved_ = {};
  TRY(file_->truncate({0}));
  length_ = {0};
  detached_ = false;
  return {};
}

void IndexFile::unmap_locked() const {
  map_.reset();
  start_ = nullptr;
  mapped_entries_ = 0;
  ready_entries_.store(0, std::memory_order_relaxed);
}

void IndexFile::recheck_cache() const {
  const ReadersGate::TryPass inside(gate_);
  if (inside && map_) map_->recheck_cache();
}

Result<void> IndexFile::map_locked(std::int64_t min_entries) const {
  unmap_locked();
  if (!file_) file_ = TRY(open_unchanged());
  if (is_detached()) return {};
  // Small mappings share page tables. Mapping the whole capacity would cost each index a page table of its own, and
  // each append more cache misses.
  const std::size_t wanted = std::max(io::page_size(), std::bit_ceil(static_cast<std::size_t>(min_entries) * entry_size_));
  const ByteCount whole{std::min(static_cast<std::int64_t>(wanted), length_.value - length_.value % entry_size())};
  Result<std::unique_ptr<io::MappedFile>> mapping = file_->map(whole);
  if (!mapping && mapping.error().code == Errc::invalid && TRY(file_->size()) != length_) {
    detached_ = true;  // truncated since it was opened
    return {};
  }
  map_ = TRY(std::move(mapping));
  map_->survive_faults(detached_);
  start_ = map_->bytes().data();
  mapped_entries_ = whole.value / entry_size();
  return {};
}

Result<void> IndexFile::map() const {
  ReadersGate::Closure alone(gate_);
  Descriptor until_the_end{*this};
  if (mapped_entries_ >= entries() || is_detached()) return {};
  return map_locked(entries());
}

Result<void> IndexFile::set_length_locked(ByteCount length) {
  if (length == length_) return {};
  TRY(file_->truncate(length));
  length_ = length;
  reserved_ = std::min(reserved_, length);
  return {};
}

Result<void> IndexFile::grow_locked(std::int64_t added_entries) {
  TRY(open_for_change_locked());
  ByteCount length = std::max(capacity_, {entries() * entry_size()});
  TRY(set_length_locked(length));
  max_entries_ = length.value / entry_size();
  ready_for_appends_ = false;
  TRY(map_locked(entries() + added_entries));
  ready_for_appends_ = true;
  note_ready_entries();
  return {};
}

void IndexFile::note_ready_entries() {
  const std::int64_t ready = std::min<std::int64_t>({reserved_.value / entry_size(), mapped_entries_, INT32_MAX});
  ready_entries_.store(static_cast<std::int32_t>(ready), std::memory_order_relaxed);
}

void IndexFile::prefetch_last_entry() const {
  prefetch(*this);
  __builtin_prefetch(last_appended_.load(std::memory_order_relaxed));
}

Result<void> IndexFile::append(BytesView added) {
  CHECK(added.size() % entry_size_ == 0, "entries of {} bytes in {}", entry_size_, added.size());
  if (added.empty()) return {};
  const auto added_count = static_cast<std::int64_t>(added.size() / entry_size_);
  for (bool has_grown = false;; has_grown = true) {
    if (entries() + added_count > max_entries()) {
      return Error{Errc::limit, fmt::format("{} is full: {} entries", path(), entries())};
    }
    {
      ReadersGate::Pass inside(gate_);
      const std::int64_t count = entries();
      const std::int64_t new_count = count + added_count;
      if (ready_for_appends_ && (is_detached() ? has_grown : new_count <= mapped_entries_)) {
        TRY(reserve({new_count * entry_size()}));
        if (is_detached()) return {};  // the rebuild will add these entries
        std::memcpy(start_ + count * entry_size(), added.data(), added.size());
        last_appended_.store(start_ + (new_count - 1) * entry_size(), std::memory_order_relaxed);
        // Marked after the bytes are there: a sync that clears the mark has them, one that came before leaves it standing.
        changed_.store(true, std::memory_order_release);
        count_.store(new_count, std::memory_order_release);
        return {};
      }
    }
    ReadersGate::Closure alone(gate_);
    Descriptor until_the_end{*this};
    TRY(grow_locked(added_count));
    if (!is_detached()) TRY(reserve({(entries() + added_count) * entry_size()}));  // while the file is open
  }
}

// The caller is inside the gate or has closed it.
Result<void> IndexFile::reserve(ByteCount end) {
  if (end <= reserved_) return {};
  const auto page = static_cast<std::int64_t>(io::page_size());
  const std::int64_t step = std::clamp(reserved_.value / page * page, page, std::max(page, kLargestStep));
  const ByteCount wanted = std::min<ByteCount>({(end.value + step - 1) / step * step}, length_);
  std::shared_ptr<io::File> file = file_;
  if (!file) file = TRY(open_unchanged());
  if (!file) return {};
  TRY(file->reserve(wanted));
  reserved_ = wanted;
  note_ready_entries();
  return {};
}

void IndexFile::close_files() {
  ReadersGate::Closure alone(gate_);
  unmap_locked();
  ready_for_appends_ = false;
}

bool IndexFile::is_mapped() const {
  ReadersGate::Pass inside(gate_);
  return map_ != nullptr;
}

ByteCount IndexFile::size_on_disk() const {
  ReadersGate::Pass inside(gate_);
  return length_;
}

io::Path IndexFile::path() const {
  ReadersGate::Pass inside(gate_);
  return path_;
}

void IndexFile::keep_first(std::int64_t count) {
  CHECK(count >= 0, "keep {} entries", count);
  if (count >= entries()) return;
  // Excludes the readers, so that none of them is among entries that the next append overwrites.
  ReadersGate::Closure alone(gate_);
  count_.store(count, std::memory_order_release);
  changed_ = true;
}

Result<void> IndexFile::reset() {
  ReadersGate::Closure alone(gate_);
  Descriptor until_the_end{*this};
  unmap_locked();
  count_ = 0;
  changed_ = true;
  reserved_ = {};
  ready_for_appends_ = false;
  TRY(open_for_change_locked());
  TRY(set_length_locked({0}));
  restarted_ = false;
  TRY(set_length_locked(capacity_));
  max_entries_ = capacity_.value / entry_size();
  return {};
}

// The file is not emptied first: ext4 starts to write a file out when it is closed after a truncation to zero.
Result<bool> IndexFile::rewrite(BytesView entries) {
  CHECK(entries.size() % entry_size_ == 0, "entries of {} bytes in {}", entry_size_, entries.size());
  ReadersGate::Closure alone(gate_);
  Descriptor until_the_end{*this};
  unmap_locked();
  count_ = 0;
  max_entries_ = 0;
  changed_ = true;
  reserved_ = {};
  ready_for_appends_ = false;
  TRY(open_for_change_locked());
  const bool fits = entries.empty() || TRY(found_room(file_->write_at({0}, entries)));
  const ByteCount written{std::ssize(entries)};
  length_ = std::max(length_, written);  // a failed write may have extended the file too
  TRY(set_length_locked(fits ? written : ByteCount{0}));
  count_ = length_.value / entry_size();
  max_entries_ = count_.load();
  restarted_ = false;
  return fits;
}

Result<void> IndexFile::resize_to_capacity() {
  ReadersGate::Closure alone(gate_);
  Descriptor until_the_end{*this};
  unmap_locked();
  ready_for_appends_ = false;
  TRY(open_for_change_locked());
  ByteCount length = std::max(capacity_, {entries() * entry_size()});
  TRY(set_length_locked(length));
  max_entries_ = length.value / entry_size();
  return {};
}

Result<void> IndexFile::trim() {
  ReadersGate::Closure alone(gate_);
  Descriptor until_the_end{*this};
  if (is_absent_ || is_detached() || length_ != ByteCount{entries() * entry_size()}) TRY(open_for_change_locked());
  std::int64_t count = entries();
  ByteCount length{count * entry_size()};
  max_entries_ = count;
  ready_for_appends_ = false;
  if (length == length_) return {};
  unmap_locked();
  changed_ = true;
  return set_length_locked(length);
}

Result<void> IndexFile::rename_to(io::Path path) {
  ReadersGate::Closure alone(gate_);
  Result<void> renamed = fs_->rename(path_, path);
  bool not_made_yet = length_.value == 0;
  if (!renamed && !(not_made_yet && renamed.error().code == Errc::not_found)) return renamed;
  path_ = std::move(path);
  return {};
}

void IndexFile::moved_to(io::Path path) {
  ReadersGate::Closure alone(gate_);
  path_ = std::move(path);
}

Result<void> IndexFile::replaced() {
  ReadersGate::Closure alone(gate_);
  const io::FileStatus status = TRY(fs_->status(path_));
  unmap_locked();
  file_.reset();
  length_ = status.size;
  is_absent_ = false;
  reserved_ = {};
  ready_for_appends_ = false;
  changed_ = false;
  detached_ = false;
  restarted_ = false;
  count_ = length_.value / entry_size();
  max_entries_ = count_.load();
  return {};
}

Result<void> IndexFile::remove() {
  ReadersGate::Closure alone(gate_);
  Result<void> removed = fs_->remove_file(path_);
  if (!removed && removed.error().code != Errc::not_found) return removed;
  changed_ = false;
  ready_for_appends_ = false;
  // What is mapped stays readable; what is not must not find a new file that has taken the name.
  if (mapped_entries_ < entries()) count_ = 0;
  max_entries_ = entries();
  return {};
}

Result<void> IndexFile::sync() {
  std::lock_guard one_at_a_time(sync_);
  if (!changed_.exchange(false, std::memory_order_acq_rel)) return {};
  const Result<std::shared_ptr<io::File>> file = [&] {
    ReadersGate::Pass inside(gate_);
    return open_unchanged();
  }();
  if (file && !*file) return {};  // detached: the rebuild writes a durable file
  // An fsync covers what was written through a mapping, too, also through one that is gone.
  Result<void> synced = file ? (*file)->sync() : Result<void>(file.error());
  if (!synced) changed_ = true;
  return synced;
}

}  // namespace cordwood::storage
