#include "offline/copy/private_copy.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "io/temporary_directory_testing.h"
#include "storage/directory_files.h"

namespace cordwood::offline::private_copy_test {

using testing::ElementsAre;
using testing::HasSubstr;

struct PrivateCopies : testing::Test {
  PrivateCopies() {
    fs.create_directories(target).value();
    fs.create_directories(source + "/orders-0").value();
    storage::write_meta_properties(fs, source, {"cluster", NodeId{7}, {}}, clock.now()).value();
    write(segment, "batches");
  }
  void write(const io::Path& path, std::string_view text) {
    io::write_file_atomically(fs, path, as_bytes(text), io::Fsync::no).value();
  }
  // `during` runs once, after the source was listed and before its first file is copied.
  Result<PrivateCopy> copy(const std::function<void()>& during = [] {}, bool is_stopped = false) {
    std::atomic<bool> has_run = false;
    const auto stop_requested = [&] {
      if (!has_run.exchange(true)) during();
      return is_stopped;
    };
    return make_private_copy(source, std::nullopt, target, {fs, clock, random, logger, stop_requested});
  }

  io::PosixFileSystem fs;
  ManualClock clock;
  SeededRandom random{1};
  MemoryLogger logger;
  io::TemporaryDirectory dir;
  const io::Path source = dir / "source";
  const io::Path target = dir / "target";
  const io::Path segment = source + "/orders-0/00000000000000000000.log";
};

TEST_F(PrivateCopies, HoldOnlyWhatABrokerOpens) {
  const std::string id(32, 'a');
  for (const std::string& folder : {std::string("archive"), "old-0." + id + "-delete", "old-1." + id + "-stray"}) {
    fs.create_directories(io::join(source, folder)).value();
  }
  write(source + "/.lock", "");
  const PrivateCopy made = copy().value();
  EXPECT_THAT(made.log_dirs, ElementsAre(target));
  EXPECT_EQ(made.node_id, NodeId{7});
  const auto named = [](const char* name) { return testing::Field(&io::DirectoryEntry::name, name); };
  EXPECT_THAT(fs.list(target).value(), ElementsAre(named("meta.properties"), named("orders-0")));
}

TEST_F(PrivateCopies, NoticeABrokerThatStartsMeanwhile) {
  std::unique_ptr<io::FileLock> lock;
  const Error error = copy([&] { lock = fs.lock(source + "/.lock").value(); }).error();
  EXPECT_EQ(error.code, Errc::locked);
  EXPECT_THAT(error.what, HasSubstr("is in use by a running broker"));
}

TEST_F(PrivateCopies, NoticeAFileThatGrowsMeanwhile) {
  EXPECT_THAT(copy([&] { write(segment, "batches and more"); }).error().what, HasSubstr("changed while it was copied"));
}

TEST_F(PrivateCopies, NoticeAFileThatIsDeletedMeanwhile) {
  EXPECT_THAT(copy([&] { fs.remove_file(segment).value(); }).error().what, HasSubstr("changed while it was copied"));
}

TEST_F(PrivateCopies, EndAtAStopRequest) {
  EXPECT_EQ(copy([] {}, true).error().code, Errc::closed);
}

}  // namespace cordwood::offline::private_copy_test
