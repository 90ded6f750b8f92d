#include "storage/manifest/log_manifest.h"

#include <cerrno>

#include "io/faulty_file_system.h"
#include "storage/log_testing.h"

namespace cordwood::storage::log_manifest_test {
namespace {

using testing_support::kDirectory;

class LogManifestTest : public testing::Test {
 protected:
  LogManifestTest() {
    memory.create_directories(kDirectory).value();
    write_log_manifest(disk, kDirectory, manifest, ManifestSync::none).value();
    memory.sync_everything();
  }

  io::MemFileSystem memory;
  io::FaultyFileSystem disk{memory};
  const io::Path path = io::join(kDirectory, kLogManifestFile);
  LogManifest manifest{.log_start = {3},
                       .segments = {{Offset{0}, {{5}, {700}}}, {Offset{5}, {{9}, {0}}}, {Offset{9}, {{12}, {80}}}},
                       .txn_indexes = {{Offset{9}, {{80}, 0xfedcba98}}}};
};

TEST_F(LogManifestTest, AnyFlippedBitOrLostEndMakesItCountAsMissing) {
  ASSERT_EQ(read_log_manifest(disk, kDirectory), manifest);
  const std::string good = testing_support::content_of(disk, path);
  for (std::size_t bit = 0; bit < good.size() * 8; ++bit) {
    std::string flipped = good;
    flipped[bit / 8] ^= static_cast<char>(1 << (bit % 8));
    for (const std::string& content : {flipped, good.substr(0, bit / 8)}) {
      testing_support::put(memory, path, content);
      ASSERT_FALSE(read_log_manifest(memory, kDirectory)) << bit;
    }
  }
}

TEST_F(LogManifestTest, ChangesOfAClosedLogAreDurable) {
  unlist_segments(disk, kDirectory, Offset{8}, Offset{9}).value();
  set_listed_log_start(disk, kDirectory, Offset{5}).value();
  const LogManifest expected{.log_start = {5}, .segments = {{Offset{9}, {{12}, {80}}}}};
  for (std::uint64_t seed = 0; seed < 8; ++seed) {
    EXPECT_EQ(read_log_manifest(*memory.crash_clone(seed), kDirectory), expected);
  }
}

TEST_F(LogManifestTest, AManifestThatCannotBeChangedIsRemoved) {
  for (const auto& [call, error] : {std::pair(io::FileCall::read, EIO), std::pair(io::FileCall::write, ENOSPC)}) {
    write_log_manifest(memory, kDirectory, manifest, ManifestSync::durable).value();
    disk.arm({.counted = call, .fail_at = 1, .sys_errno = error});
    unlist_segments(disk, kDirectory, Offset{0}, Offset{1}).value();
    EXPECT_FALSE(memory.exists(path).value());
  }
}

TEST_F(LogManifestTest, ItsLogStartOverridesTheCheckpoint) {
  EXPECT_EQ(check_log_start(std::nullopt, Offset{9}).entry, Offset{9});
  for (const std::optional<Offset> found : {std::optional<Offset>(), {Offset{1}}, {Offset{3}}, {Offset{9}}}) {
    const bool is_higher = found > Offset{3};
    manifest.starts_with_first_segment = false;
    EXPECT_EQ(check_log_start(manifest, found).entry, Offset{3});
    EXPECT_EQ(check_log_start(manifest, found).warning.empty(), !is_higher);
    manifest.starts_with_first_segment = true;
    EXPECT_EQ(check_log_start(manifest, found).entry, is_higher ? std::nullopt : found);
  }
}

}  // namespace
}  // namespace cordwood::storage::log_manifest_test
