#include "io/mapping_guard.h"

#include <gtest/gtest.h>

#include "io/file_system.h"
#include "io/temporary_directory_testing.h"

namespace cordwood::io::mapping_guard_test {
namespace {

// Two mapped pages of a file that has been truncated since.
struct TruncatedMapping {
  TruncatedMapping() {
    const ByteCount size{2 * static_cast<std::int64_t>(page_size())};
    const auto file = fs.open(directory / "mapped", OpenMode::create).value();
    file->truncate(size).value();
    mapping = file->map(size).value();
    last_byte() = 7;
    file->truncate({0}).value();
  }
  volatile char& last_byte() const { return *reinterpret_cast<volatile char*>(&mapping->bytes().back()); }

  PosixFileSystem fs;
  TemporaryDirectory directory;
  std::atomic<bool> faulted{false};
  std::unique_ptr<MappedFile> mapping;
};

TEST(MappingGuard, AReadBeyondTheFileSetsTheFlagAndYieldsZero) {
  TruncatedMapping test;
  test.mapping->survive_faults(test.faulted);
  EXPECT_FALSE(test.faulted);
  const char read = test.last_byte();
  EXPECT_EQ(read, 0);
  EXPECT_TRUE(test.faulted);
}

TEST(MappingGuard, AWriteBeyondTheFileSetsOnlyItsOwnFlag) {
  TruncatedMapping test;
  TruncatedMapping other;
  test.mapping->survive_faults(test.faulted);
  other.mapping->survive_faults(other.faulted);
  test.last_byte() = 1;
  EXPECT_TRUE(test.faulted);
  EXPECT_FALSE(other.faulted);
}

TEST(MappingGuardDeathTest, AFaultInAnUnguardedMappingStillEndsTheProcess) {
  TruncatedMapping guarded;
  TruncatedMapping unguarded;
  guarded.mapping->survive_faults(guarded.faulted);
  EXPECT_DEATH(unguarded.last_byte() = 1, "");
}

}  // namespace
}  // namespace cordwood::io::mapping_guard_test
