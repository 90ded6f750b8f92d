// A copy that fails or is killed must not pass for a whole one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <cstdint>
#include <string>
#include <vector>

#include "io/faulty_file_system.h"
#include "offline/file_copy.h"
#include "offline/offline_testing.h"
#include "storage/manifest/log_manifest.h"

namespace cordwood::offline {

extern const cli::Command backup_command;
extern const cli::Command find_command;
extern const cli::Command import_command;
extern const cli::Command repair_command;
extern const cli::Command restore_command;
extern const cli::Command verify_command;

}  // namespace cordwood::offline

namespace cordwood::offline::incomplete_copy_test {
namespace {

using testing::HasSubstr;

struct Copying {
  const cli::Command* command;
  std::vector<std::string> words;
};

class IncompleteCopy : public testing::Test {
 protected:
  IncompleteCopy() {
    load_golden(disk_, "idempotent");
    EXPECT_EQ(run_command(backup_command, {"/data", "/saved"}, disk_).code, 0);
    std::string log = files_below(disk_, "/data").at(kLog);
    log.at(64) ^= 1;
    put_file(disk_, kLog, log);
  }

  static constexpr const char* kLog = "/data/g-idem-0/00000000000000000000.log";
  const std::vector<Copying> startable_ = {{&repair_command, {"/data", "--output", "/out"}},
                                           {&restore_command, {"/saved", "/out"}},
                                           {&restore_command, {"/saved", "/out", "g-idem"}}};
  io::MemFileSystem disk_;
  io::FaultyFileSystem fs_{disk_};
};

TEST_F(IncompleteCopy, IsDeletedWhenTheDiskIsFull) {
  std::vector<Copying> all = startable_;
  all.push_back({&backup_command, {"/data", "/out"}});
  all.push_back({&find_command, {"/data", "g-idem", "-f", "segment", "--to", "/out"}});
  for (const auto& [command, words] : all) {
    fs_.arm({.counted = io::FileCall::write});
    // The last write that the copy needs. It is complete without a log's manifest.
    std::int64_t writes = 0;
    fs_.clear_trace();
    run_command(*command, words, fs_);
    std::int64_t seen = 0;
    for (const std::string& call : fs_.trace()) {
      if (!call.starts_with("write ")) continue;
      ++seen;
      if (!call.contains(storage::kLogManifestFile)) writes = seen;
    }
    ASSERT_GT(writes, 1);
    for (const std::int64_t first_failure : {std::int64_t{2}, (writes + 1) / 2, writes}) {
      disk_.remove_directory_tree("/out").value();
      fs_.arm({.counted = io::FileCall::write,
               .fail_at = first_failure,
               .repeat = io::Fault::Repeat::from_then_on,
               .sys_errno = ENOSPC});
      EXPECT_THAT(run_command(*command, words, fs_).err, HasSubstr("the partial copy was deleted"))
          << command->name << " " << first_failure << " of " << writes;
      EXPECT_TRUE(own_paths_in(disk_, "/out").empty()) << command->name;
    }
    disk_.remove_directory_tree("/out").value();
  }
}

TEST_F(IncompleteCopy, IsMarkedDuringEveryWrite) {
  for (const auto& [command, words] : startable_) {
    fs_.before_each_call([&](io::FileCall call, const std::string& subject) {
      if (call != io::FileCall::write) return;
      EXPECT_FALSE(expect_complete_copy(disk_, "/out")) << subject;
    });
    EXPECT_LT(run_command(*command, words, fs_).code, 2);
    EXPECT_TRUE(disk_.exists("/out/meta.properties").value());
    EXPECT_TRUE(expect_complete_copy(disk_, "/out"));
    disk_.remove_directory_tree("/out").value();
  }
}

TEST_F(IncompleteCopy, IsNotTheSourceOfAnother) {
  disk_.rename("/data", "/half").value();
  load_golden(disk_, "fresh-kraft");
  mark_incomplete_copy(disk_, "/half").value();
  for (const auto& [command, words] : std::vector<Copying>{{&backup_command, {"/half", "/out"}},
                                                           {&repair_command, {"/half", "--output", "/out"}},
                                                           {&import_command, {"/data", "/half/g-idem-0"}},
                                                           {&verify_command, {"/half"}}}) {
    const CommandRun done = run_command(*command, words, disk_);
    EXPECT_NE(done.code, 0) << command->name;
    EXPECT_THAT(done.err, HasSubstr("/half is an incomplete copy")) << command->name;
  }
}

}  // namespace
}  // namespace cordwood::offline::incomplete_copy_test
