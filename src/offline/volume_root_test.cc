// The tools on log directories that are the roots of volumes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/crc32c.h"
#include "datadir/volume_entries.h"
#include "io/faulty_file_system.h"
#include "offline/backup/backup_manifest.h"
#include "offline/offline_testing.h"

namespace cordwood::offline {

extern const cli::Command backup_command;
extern const cli::Command diff_command;
extern const cli::Command du_command;
extern const cli::Command repair_command;
extern const cli::Command restore_command;

}  // namespace cordwood::offline

namespace cordwood::offline::volume_root_test {
namespace {

using testing::HasSubstr;
using testing::Not;

class VolumeRoot : public testing::Test {
 protected:
  VolumeRoot() {
    load_golden(disk_, "idempotent");
    for (const std::string root : {"/data", "/data/g-idem-0", "/saved", "/back"}) {
      put_file(disk_, root + "/lost+found/#12", root);
      put_file(disk_, root + "/.snapshot/hourly/meta.properties", root);
    }
  }

  // From now on, every call on a path that contains `part` fails.
  void deny(const std::string& part) {
    fs_.before_each_call([this, part](io::FileCall, const std::string& subject) {
      if (subject.contains(part)) fs_.arm({.counted = io::FileCall::all, .fail_at = 1, .sys_errno = 13});
    });
  }

  bool has(const io::Path& path) { return disk_.exists(path).value(); }

  io::MemFileSystem disk_;
  io::FaultyFileSystem fs_{disk_};
};

TEST(VolumeEntries, AreNeverPartitions) {
  EXPECT_TRUE(is_volume_entry(".nfs000000000123abcd00000001"));
  for (const char* name : {".nfs-0", ".snapshot-0", "00000000000000000000.snapshot", ".lock"}) {
    EXPECT_FALSE(is_volume_entry(name)) << name;
  }
}

TEST_F(VolumeRoot, BackupAndRestoreLeaveItsEntriesAlone) {
  deny("lost+found");
  const CommandRun saved = run_command(backup_command, {"/data", "/saved"}, fs_);
  ASSERT_EQ(saved.code, 0) << saved.err;
  EXPECT_THAT(saved.err, Not(HasSubstr("lost+found")));
  EXPECT_FALSE(has("/saved/0/.snapshot"));
  EXPECT_FALSE(has("/saved/0/g-idem-0/.snapshot"));
  const CommandRun restored = run_command(restore_command, {"/saved", "/back"}, fs_);
  ASSERT_EQ(restored.code, 0) << restored.err;
  EXPECT_EQ(run_command(diff_command, {"/data", "/back"}, fs_).code, 0);
  EXPECT_EQ(run_command(du_command, {"/data"}, fs_).err, "");
  EXPECT_THAT(run_command(restore_command, {"/saved", "/back"}, fs_).err, HasSubstr("is not empty: it contains "));
}

TEST_F(VolumeRoot, AFailedRestoreRemovesOnlyItsOwnFiles) {
  ASSERT_EQ(run_command(backup_command, {"/data", "/saved"}, disk_).code, 0);
  put_file(disk_, "/saved/0/g-idem-0/00000000000000000000.log", "x");
  const auto before = files_below(disk_, "/back");
  EXPECT_EQ(run_command(restore_command, {"/saved", "/back"}, disk_).code, 1);
  EXPECT_EQ(files_below(disk_, "/back"), before);
}

TEST_F(VolumeRoot, AnOlderBackupWithItsEntriesRestores) {
  ASSERT_EQ(run_command(backup_command, {"/data", "/saved"}, disk_).code, 0);
  BackupManifest manifest = read_manifest(disk_, "/saved").value();
  put_file(disk_, "/saved/0/lost+found/#12", "x");
  manifest.files.push_back({"0/lost+found/#12", ByteCount{1}, crc32c(as_bytes(std::string_view("x"))), {}});
  put_file(disk_, io::join("/saved", kManifest), to_text(manifest));
  const CommandRun run = run_command(restore_command, {"/saved", "/back"}, disk_);
  EXPECT_EQ(run.code, 0) << run.err;
  EXPECT_THAT(run.err, HasSubstr("/saved/0/lost+found/#12"));
}

TEST_F(VolumeRoot, RepairCopiesNeitherItsEntriesNorTheToken) {
  put_file(disk_, "/data/inspector.token", "x");
  deny("lost+found");
  const CommandRun run = run_command(repair_command, {"/data", "--output", "/back"}, fs_);
  ASSERT_EQ(run.code, 0) << run.err;
  EXPECT_EQ(run_command(diff_command, {"/data", "/back"}, fs_).code, 0);
  EXPECT_FALSE(has("/back/inspector.token"));
}

TEST_F(VolumeRoot, AnotherUnreadableFolderIsNamed) {
  put_file(disk_, "/data/private/a", "x");
  deny("/data/private");
  for (const CommandRun& run : {run_command(backup_command, {"/data", "/saved"}, fs_),
                                run_command(repair_command, {"/data", "--output", "/back"}, fs_)}) {
    EXPECT_EQ(run.code, 0) << run.err;
    EXPECT_THAT(run.err, HasSubstr("/data/private"));
  }
}

TEST_F(VolumeRoot, AnUnreadablePartitionOrSegmentIsAnError) {
  for (const char* part : {"/data/g-idem-0", "/data/g-idem-0/00000000000000000000.log"}) {
    deny(part);
    EXPECT_EQ(run_command(backup_command, {"/data", "/saved"}, fs_).code, 1) << part;
    EXPECT_FALSE(has("/saved/0")) << part;
  }
}

}  // namespace
}  // namespace cordwood::offline::volume_root_test
