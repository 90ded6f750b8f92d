#include "io/page_cache.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <memory>

#include "io/mapping_guard.h"
#include "io/posix_file.h"
#include "io/temporary_directory_testing.h"

namespace cordwood::io::page_cache_test {
namespace {

using Method = PageCacheProbe::Method;

constexpr ByteCount kFileSize{8 * MiB};
constexpr FilePosition kMiddle{4 * MiB};
constexpr std::array kMethods{Method::cachestat, Method::nowait_read, Method::mincore};

class PageCache : public ::testing::Test {
 protected:
  PageCache() {
    file->write_at({0}, ByteVector(kFileSize.value, std::byte{7})).value();
    file->sync().value();
  }

  // Drops the file's pages from `from` on. Returns false if the last page stays in memory, as it does on tmpfs.
  bool evict(FilePosition from) const {
    ::posix_fadvise(fd, from.value, 0, POSIX_FADV_DONTNEED);
    void* last_page = ::mmap(nullptr, 1, PROT_READ, MAP_SHARED, fd, kFileSize.value - static_cast<off_t>(page_size()));
    unsigned char state = 1;
    ::mincore(last_page, 1, &state);
    ::munmap(last_page, 1);
    return (state & 1) == 0;
  }

  TemporaryDirectory directory;
  PosixFileSystem fs;
  std::shared_ptr<File> file = fs.open(directory / "file", OpenMode::create).value();
  int fd = file->native_fd();
  std::array<std::byte, 100> buffer{};
};

TEST_F(PageCache, EveryMethodReadsCachedBytes) {
  for (const Method method : kMethods) {
    PageCacheProbe probe(method);
    buffer = {};
    EXPECT_TRUE(probe.is_cached(fd, {1}, kFileSize - ByteCount{1}));
    EXPECT_TRUE(probe.try_read(fd, {4090}, buffer));
    EXPECT_EQ(std::ranges::count(buffer, std::byte{7}), 100);
    EXPECT_FALSE(probe.try_read(fd, {kFileSize.value - 50}, buffer));
  }
}

TEST_F(PageCache, EveryMethodNoticesOneMissingPage) {
  if (!evict(kMiddle)) GTEST_SKIP() << "the file system keeps all pages in memory";
  for (const Method method : kMethods) {
    PageCacheProbe probe(method);
    EXPECT_TRUE(probe.is_cached(fd, {0}, {1 * MiB}));
    EXPECT_FALSE(probe.is_cached(fd, {0}, {kMiddle.value + 1}));
    EXPECT_TRUE(probe.is_cached(fd, {0}, {1 * MiB}));
  }
  EXPECT_FALSE(PageCacheProbe(Method::mincore).try_read(fd, kMiddle, buffer));
}

TEST_F(PageCache, PrefetchLoadsTheRange) {
  if (!evict({0})) GTEST_SKIP() << "the file system keeps all pages in memory";
  EXPECT_FALSE(file->is_cached(kMiddle, {1 * MiB}));
  file->prefetch(kMiddle, {1 * MiB}).value();
  EXPECT_TRUE(file->is_cached(kMiddle, {1 * MiB}));
  EXPECT_EQ(file->read_at_if_cached(kMiddle, buffer).value(), buffer.size());
  EXPECT_TRUE(file->prefetch({kFileSize.value - 1}, {1 * MiB}));
}

TEST_F(PageCache, AReadWithoutCachingNeitherLoadsNorEvictsPages) {
  ByteVector piece(256 * KiB);
  file->read_without_caching(kMiddle, piece).value();
  EXPECT_TRUE(file->is_cached(kMiddle, {std::ssize(piece)}));
  if (!evict({0})) GTEST_SKIP() << "the file system keeps all pages in memory";
  EXPECT_EQ(file->read_without_caching({0}, piece).value(), piece.size());
  EXPECT_FALSE(file->is_cached({64 * KiB}, {1}));
}

// The invalid descriptor makes every system call fail, so a result of true cannot come from the kernel.
TEST(PageCacheFallback, TrustsTheLastWritesUntilAMiss) {
  PageCacheProbe probe(Method::mincore);
  probe.note_write({100}, {200});
  EXPECT_TRUE(probe.is_cached(-1, {100}, {100}));
  probe.note_write({200}, {2 * MiB});
  EXPECT_TRUE(probe.is_cached(-1, {1 * MiB}, {1 * MiB}));
  EXPECT_FALSE(probe.is_cached(-1, {1 * MiB - 1}, {10}));
  EXPECT_FALSE(probe.is_cached(-1, {1 * MiB}, {1 * MiB}));
}

// As above, a result of true cannot come from the kernel.
class FreshWrites : public ::testing::Test {
 protected:
  FreshWrites() {
    probe.note_write({100}, {200});
    EXPECT_TRUE(probe.is_cached(-1, {100}, {100}));
  }
  ManualClock clock;
  PageCacheProbe probe{clock};
};

TEST_F(FreshWrites, CoverOnlyTheWrittenBytes) {
  EXPECT_FALSE(probe.is_cached(-1, {100}, {101}));
}

TEST_F(FreshWrites, CoverAFewMegabytesAtMost) {
  probe.note_write({200}, {5 * MiB});
  EXPECT_TRUE(probe.is_cached(-1, {2 * MiB}, {3 * MiB}));
  EXPECT_FALSE(probe.is_cached(-1, {100}, {100}));
}

TEST_F(FreshWrites, EndWithASync) {
  probe.forget_fresh_writes();
  EXPECT_FALSE(probe.is_cached(-1, {100}, {100}));
}

TEST_F(FreshWrites, EndWithTime) {
  clock.advance(PageCacheProbe::kMaxFreshTime + DurationMs{1});
  EXPECT_FALSE(probe.is_cached(-1, {100}, {100}));
}

TEST_F(FreshWrites, AreNotRenewedByLaterOnes) {
  clock.advance(PageCacheProbe::kMaxFreshTime + DurationMs{1});
  probe.note_write({200}, {300});
  EXPECT_TRUE(probe.is_cached(-1, {200}, {100}));
  EXPECT_FALSE(probe.is_cached(-1, {100}, {200}));
}

TEST(PageCacheFallback, ReadsFromTmpfs) {
  PosixFile file(UniqueFd(::memfd_create("test", MFD_CLOEXEC)), "memory");
  ASSERT_EQ(::pwrite(file.native_fd(), "data", 4, 0), 4);
  std::array<std::byte, 4> buffer{};
  EXPECT_EQ(file.read_at_if_cached({0}, buffer).value(), 4u);
  EXPECT_EQ(buffer[3], std::byte{'a'});
  EXPECT_TRUE(file.is_cached({0}, {4}));
}

TEST_F(PageCache, MappingRemembersPagesUntilRecheck) {
  const std::unique_ptr<MappedFile> mapping = file->map(kFileSize).value();
  const BytesView part = mapping->bytes().subspan(kMiddle.value - 4, 8);
  EXPECT_TRUE(mapping->is_cached(part));
  if (!evict(kMiddle)) GTEST_SKIP() << "the file system keeps all pages in memory";
  EXPECT_TRUE(mapping->is_cached(part));
  mapping->recheck_cache();
  EXPECT_TRUE(mapping->is_cached(part.first(4)));
  EXPECT_FALSE(mapping->is_cached(part));
  EXPECT_EQ(part.back(), std::byte{7});
  EXPECT_TRUE(mapping->is_cached(part));
}

}  // namespace
}  // namespace cordwood::io::page_cache_test
