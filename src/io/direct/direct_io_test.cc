#include "io/direct/direct_io.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>

#include "base/random.h"
#include "io/memory_file_system.h"
#include "io/temporary_directory_testing.h"

namespace cordwood::io::direct_io_test {

constexpr std::size_t kSize = 300'001;

struct alignas(kDirectAlignment) Buffer {
  std::byte bytes[2 * kSize];
};

void expect_round_trips(FileSystem& fs, const Path& path) {
  const auto source = std::make_unique<Buffer>();
  const auto target = std::make_unique<Buffer>();
  SeededRandom random(1);
  for (std::byte& byte : source->bytes) byte = static_cast<std::byte>(random.next());
  const BytesView content(source->bytes, kSize);
  for (const std::size_t position : {0UL, 1UL, 4096UL, 70'001UL, kSize - 1, kSize, kSize + 5000}) {
    for (const std::size_t shift : {0UL, 16UL}) {
      for (const std::size_t size : {65'536UL, 100'003UL, kSize + 9000}) {
        // A new file has no pages in the cache, except for its last one.
        const std::shared_ptr<File> file = fs.open(path, OpenMode::truncate).value();
        ASSERT_TRUE(write_direct(*file, {0}, content.first(131'072)));
        ASSERT_TRUE(write_direct(*file, {131'072}, content.subspan(131'072)));
        ASSERT_EQ(file->size().value().value, kSize);
        const MutableBytesView into(target->bytes + shift, size);
        const std::size_t count = read_direct(*file, {static_cast<std::int64_t>(position)}, into).value();
        const BytesView rest = content.subspan(std::min(position, kSize));
        EXPECT_TRUE(std::ranges::equal(into.first(count), rest.first(std::min(size, rest.size()))))
            << size << " bytes at " << position << ", shifted by " << shift;
      }
    }
  }
}

TEST(DirectIo, ReadsWhatWasWrittenAtAnyAlignment) {
  PosixFileSystem fs;
  const TemporaryDirectory directory;
  expect_round_trips(fs, directory / "file");
}

TEST(DirectIo, WorksOnAFileSystemWithoutIt) {
  MemFileSystem fs;
  expect_round_trips(fs, "/file");
}

}  // namespace cordwood::io::direct_io_test
