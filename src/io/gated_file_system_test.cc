#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <functional>
#include <thread>
#include <vector>

#include "io/faulty_file_system.h"
#include "io/gated_file_system_testing.h"
#include "io/memory_file_system.h"

namespace cordwood::io::gated_file_system_test {
namespace {

class GatedFiles : public ::testing::Test {
 protected:
  std::shared_ptr<File> make_file(const Path& path) {
    gate.create_directories(Path(parent_of(path))).value();
    std::shared_ptr<File> file = gate.open(path, OpenMode::create).value();
    file->write_at({0}, as_bytes("data")).value();
    return file;
  }

  MemFileSystem memory;
  GatedFileSystem gate{memory};
  std::shared_ptr<File> slow = make_file("/slow/file");
  std::shared_ptr<File> fast = make_file("/fast/file");
  std::array<std::byte, 4> buffer{};
};

TEST_F(GatedFiles, StalledFilesAreNotCached) {
  const std::unique_ptr<MappedFile> mapping = slow->map({4}).value();
  FaultyFileSystem faulty(gate);
  const std::shared_ptr<File> wrapped = faulty.open("/slow/file", OpenMode::read).value();
  gate.stall("/slow");
  EXPECT_FALSE(slow->is_cached({0}, {4}));
  EXPECT_FALSE(mapping->is_cached(mapping->bytes()));
  EXPECT_TRUE(is_would_wait(slow->read_at_if_cached({0}, buffer).error()));
  EXPECT_TRUE(is_would_wait(wrapped->read_at_if_cached({0}, buffer).error()));
  EXPECT_TRUE(slow->write_at({0}, as_bytes("more")));
  EXPECT_EQ(fast->read_at_if_cached({0}, buffer).value(), 4u);
  EXPECT_TRUE(fast->sync());
  gate.resume();
  EXPECT_TRUE(slow->is_cached({0}, {4}));
  EXPECT_TRUE(mapping->is_cached(mapping->bytes()));
}

TEST_F(GatedFiles, StallBlocksCallsUntilResume) {
  const std::vector<std::function<bool()>> calls = {
      [&] { return slow->read_at({0}, buffer).has_value(); },
      [&] { return slow->prefetch({0}, {4}).has_value(); },
      [&] { return slow->write_at({0}, as_bytes("more")).has_value(); },
      [&] { return slow->sync_data().has_value(); },
      [&] { return gate.open("/slow/file", OpenMode::read).has_value(); },
      [&] { return gate.sync_directory("/slow").has_value(); },
  };
  for (const auto& call : calls) {
    gate.stall("/slow", GatedFileSystem::Writes::stall);
    std::atomic<bool> succeeded{false};
    std::thread caller([&] { succeeded = call(); });
    gate.wait_for_visitor();
    EXPECT_FALSE(succeeded);
    gate.resume();
    caller.join();
    EXPECT_TRUE(succeeded);
    EXPECT_EQ(gate.waiting(), 0);
  }
}

}  // namespace
}  // namespace cordwood::io::gated_file_system_test
