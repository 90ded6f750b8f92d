#include "io/posix_file.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>

#include "io/mapping_guard.h"
#include "io/sharing/file_sharing.h"

namespace cordwood::io {

namespace {

// Calls again while a signal interrupts.
template <class Call>
auto retried(Call call) {
  for (;;) {
    auto answer = call();
    if (answer != -1 || errno != EINTR) return answer;
  }
}

// A regular file takes at least a byte or gives an error; anything else would be an endless loop.
Error write_failed(std::string_view call, ssize_t answer, const Path& path) {
  if (answer < 0) return call_failed(call, path);
  return system_error(fmt::format("{} {}: nothing written", call, path), EIO);
}

// The room that is left on the file's disk, if that has ext4. There a write into allocated blocks is cheaper; XFS
// allocates ahead by itself, and btrfs would stop compressing.
std::optional<ByteCount> room_on_ext4(int fd) {
  struct statfs disk;
  if (::fstatfs(fd, &disk) != 0 || disk.f_type != EXT4_SUPER_MAGIC) return std::nullopt;
  return ByteCount{static_cast<std::int64_t>(disk.f_bavail) * disk.f_bsize};
}

class PosixMapping final : public MappedFile {
 public:
  PosixMapping(void* start, std::size_t size, Path path)
      : start_(start), size_(size), path_(std::move(path)), resident_({static_cast<const std::byte*>(start), size}) {}
  ~PosixMapping() override {
    guard_.reset();
    if (size_ > 0) ::munmap(start_, size_);
  }
  PosixMapping(const PosixMapping&) = delete;
  PosixMapping& operator=(const PosixMapping&) = delete;

  MutableBytesView bytes() override { return {static_cast<std::byte*>(start_), size_}; }
  Result<void> sync() override {
    if (size_ > 0 && ::msync(start_, size_, MS_SYNC) != 0) return call_failed("msync", path_);
    return {};
  }
  void survive_faults(std::atomic<bool>& faulted) override {
    if (size_ > 0) guard_.emplace(bytes(), faulted);
  }
  bool is_cached(BytesView part) const override { return resident_.contains(part); }
  void recheck_cache() override { resident_.forget(); }

 private:
  void* start_;
  std::size_t size_;
  Path path_;
  std::optional<MappingGuard> guard_;
  mutable ResidentPages resident_;
};

}  // namespace

UniqueFd::~UniqueFd() {
  if (fd_ >= 0) ::close(fd_);
}

Result<void> UniqueFd::close(const Path& path) {
  int fd = std::exchange(fd_, -1);
  // On Linux the descriptor is released whatever close(2) answers, EINTR included: a second call could hit a file that
  // another thread has opened meanwhile.
  if (fd >= 0 && ::close(fd) != 0 && errno != EINTR) return call_failed("close", path);
  return {};
}

Error call_failed(std::string_view call, const Path& path) {
  int failure = errno;
  return system_error(fmt::format("{} {}", call, path), failure);
}

Result<UniqueFd> open_fd(const Path& path, int flags) {
  int fd = retried([&] { return ::open(path.c_str(), flags | O_CLOEXEC, 0666); });
  if (fd < 0) return call_failed("open", path);
  return UniqueFd(fd);
}

Result<std::size_t> PosixFile::read_at(FilePosition position, MutableBytesView into) const {
  std::size_t done = 0;
  while (done < into.size()) {
    ssize_t got = retried([&] {
      return ::pread(fd_.get(), into.data() + done, into.size() - done, position.value + static_cast<off_t>(done));
    });
    if (got < 0) return call_failed("pread", path_);
    if (got == 0) break;
    done += static_cast<std::size_t>(got);
  }
  return done;
}

bool PosixFile::is_cached(FilePosition position, ByteCount size) const {
  return cache_.is_cached(fd_.get(), position, size);
}

Result<std::size_t> PosixFile::read_at_if_cached(FilePosition position, MutableBytesView into) const {
  if (!cache_.try_read(fd_.get(), position, into)) return would_wait();
  return into.size();
}

Result<std::size_t> PosixFile::read_without_caching(FilePosition position, MutableBytesView into) const {
  const ByteCount size{std::ssize(into)};
  // Pages that were read ahead would later pass for those of a consumer.
  ::posix_fadvise(fd_.get(), 0, 0, POSIX_FADV_RANDOM);
  const bool was_cached = is_cached(position, size);
  Result<std::size_t> read = read_at(position, into);
  if (!was_cached) ::posix_fadvise(fd_.get(), position.value, size.value, POSIX_FADV_DONTNEED);
  return read;
}

bool PosixFile::set_direct_io(bool is_on) {
  const int flags = ::fcntl(fd_.get(), F_GETFL);
  return flags >= 0 && ::fcntl(fd_.get(), F_SETFL, is_on ? flags | O_DIRECT : flags & ~O_DIRECT) == 0;
}

// Reading is the only way to load a range that waits for it, reports errors and works on every file system.
Result<void> PosixFile::prefetch(FilePosition position, ByteCount size) const {
  if (is_cached(position, size)) return {};
  // A consumer that misses the page cache is catching up, and goes on to the end of the segment. The hint makes the
  // kernel read ahead in larger pieces, which costs it much less per byte. Failure only loses that gain.
  ::posix_fadvise(fd_.get(), 0, 0, POSIX_FADV_SEQUENTIAL);
  constexpr std::int64_t kChunkBytes = 256 * KiB;
  ByteVector chunk;
  for (std::int64_t done = 0; done < size.value; done += kChunkBytes) {
    chunk.resize(static_cast<std::size_t>(std::min(kChunkBytes, size.value - done)));
    if (TRY(read_at(position + ByteCount{done}, chunk)) < chunk.size()) break;
  }
  return {};
}

Result<void> PosixFile::unshare(ByteCount keep) {
  TRY(unshare_file(*this, keep));
  is_linked_ = false;
  return {};
}

Result<void> PosixFile::begin_write() {
  if (is_linked_) TRY(unshare(ByteCount{INT64_MAX}));
  has_unfinished_write_.store(true, std::memory_order_relaxed);
  return {};
}

Result<void> PosixFile::write_at(FilePosition position, BytesView bytes) {
  TRY(begin_write());
  const FilePosition start = position;
  while (!bytes.empty()) {
    const ssize_t written = retried([&] { return ::pwrite(fd_.get(), bytes.data(), bytes.size(), position.value); });
    if (written <= 0) return write_failed("pwrite", written, path_);
    bytes = bytes.subspan(static_cast<std::size_t>(written));
    position += ByteCount{written};
  }
  note_write(start, position);
  return {};
}

Result<void> PosixFile::write_at(FilePosition position, std::span<const BytesView> pieces) {
  TRY(begin_write());
  iovec vectors[64];
  static_assert(std::size(vectors) <= IOV_MAX);
  off_t at = position.value;
  std::size_t piece = 0;
  std::size_t skip = 0;  // bytes of pieces[piece] that are written already
  while (piece < pieces.size()) {
    if (skip == pieces[piece].size()) {
      ++piece;
      skip = 0;
      continue;
    }
    std::size_t count = 0;
    for (std::size_t i = piece; i < pieces.size() && count < std::size(vectors); ++i) {
      std::size_t from = i == piece ? skip : 0;
      if (from == pieces[i].size()) continue;
      vectors[count++] = {const_cast<std::byte*>(pieces[i].data()) + from, pieces[i].size() - from};
    }
    ssize_t written = retried([&] { return ::pwritev(fd_.get(), vectors, static_cast<int>(count), at); });
    if (written <= 0) return write_failed("pwritev", written, path_);
    at += written;
    auto left = static_cast<std::size_t>(written);
    while (left > 0) {
      std::size_t taken = std::min(left, pieces[piece].size() - skip);
      left -= taken;
      skip += taken;
      if (skip == pieces[piece].size()) {
        ++piece;
        skip = 0;
      }
    }
  }
  note_write(position, FilePosition{at});
  return {};
}

void PosixFile::note_write(FilePosition from, FilePosition to) {
  has_unfinished_write_.store(false, std::memory_order_relaxed);
  cache_.note_write(from, to);
  if (was_written_.load(std::memory_order_relaxed)) return;
  was_written_.store(true, std::memory_order_relaxed);
  // With the default mount option relatime, the first read after each write updates the access time. On ext4 that doubles
  // the cost of a tailing consumer's read. Only the file's owner may set the flag, and failure only loses that gain.
  if (const int flags = ::fcntl(fd_.get(), F_GETFL); flags >= 0) ::fcntl(fd_.get(), F_SETFL, flags | O_NOATIME);
}

Result<ByteCount> PosixFile::size() const {
  struct stat status;
  if (::fstat(fd_.get(), &status) != 0) return call_failed("fstat", path_);
  return ByteCount{status.st_size};
}

Result<void> PosixFile::truncate(ByteCount size) {
  // A backup of a running broker links files that are open already. Undoing a failed write must not need disk space.
  const bool undoes_write = has_unfinished_write_.exchange(false, std::memory_order_relaxed);
  if (is_linked_ || (!undoes_write && has_other_links(*this))) {
    if (size == TRY(this->size())) return {};
    TRY(unshare(size));
  }
  cache_.forget_fresh_writes();
  if (retried([&] { return ::ftruncate(fd_.get(), size.value); }) != 0) return call_failed("ftruncate", path_);
  return {};
}

Result<void> PosixFile::reserve(ByteCount size) {
  // No copy is made for this, because the file's writer may have another descriptor, which would keep the old file.
  if (size.value <= 0 || is_linked_) return {};
  if (retried([&] { return ::fallocate(fd_.get(), FALLOC_FL_KEEP_SIZE, 0, size.value); }) == 0) return {};
  if (errno == EOPNOTSUPP || errno == ENOSYS) return {};
  return call_failed("fallocate", path_);
}

void PosixFile::expect_writes(FilePosition from, FilePosition to) {
  // A hint must not be what fills a disk.
  constexpr ByteCount kPlentyOfRoom{4 * GiB};
  if (is_linked_ || room_on_ext4(fd_.get()).value_or(ByteCount{0}) < kPlentyOfRoom) return;
  ::fallocate(fd_.get(), FALLOC_FL_KEEP_SIZE, from.value, (to - from).value);
}

void PosixFile::expect_no_writes() {
  struct stat status;
  if (is_linked_ || !room_on_ext4(fd_.get()) || ::fstat(fd_.get(), &status) != 0) return;
  // The last block and the tree of extents make a file take a little more than its length.
  const auto usual_surplus = std::clamp<std::int64_t>(status.st_size / 64, 8 * KiB, 64 * KiB);
  // Under another name somebody else may be appending.
  if (status.st_nlink > 1 || status.st_blocks * S_BLKSIZE <= status.st_size + usual_surplus) return;
  if (!truncate({status.st_size})) return;
  const timespec times[2] = {status.st_atim, status.st_mtim};
  ::futimens(fd_.get(), times);
}

// As nothing is waited for, an error of the disk stays for the sync to find.
void PosixFile::start_writeback() {
  cache_.forget_fresh_writes();
  ::sync_file_range(fd_.get(), 0, 0, SYNC_FILE_RANGE_WRITE);
}

Result<void> PosixFile::sync_data() {
  cache_.forget_fresh_writes();
  if (retried([&] { return ::fdatasync(fd_.get()); }) != 0) return call_failed("fdatasync", path_);
  return {};
}

Result<void> PosixFile::sync() {
  cache_.forget_fresh_writes();
  if (retried([&] { return ::fsync(fd_.get()); }) != 0) return call_failed("fsync", path_);
  return {};
}

Result<std::unique_ptr<MappedFile>> PosixFile::map(ByteCount size) {
  // Touching a page behind the end of the file is SIGBUS, so a short file is refused here.
  ByteCount length = TRY(this->size());
  if (size.value < 0 || size > length) {
    return Error{Errc::invalid,
                 fmt::format("map {}: {} bytes were requested, but the file has {}", path_, size, length)};
  }
  auto bytes = static_cast<std::size_t>(size.value);
  void* start = nullptr;
  if (bytes > 0) {
    start = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd_.get(), 0);
    if (start == MAP_FAILED) return call_failed("mmap", path_);
    // Index files are searched, not scanned: read-ahead would fill the page cache with what nobody asked for. Advice
    // that is not taken costs speed only.
    ::madvise(start, bytes, MADV_RANDOM);
  }
  return std::unique_ptr<MappedFile>(std::make_unique<PosixMapping>(start, bytes, path_));
}

}  // namespace cordwood::io
