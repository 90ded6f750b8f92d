// The tools on stray and deleted partition directories, and on a malformed partition.metadata.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "offline/offline_testing.h"
#include "storage/directory_files.h"

namespace cordwood::offline {

extern const cli::Command backup_command;
extern const cli::Command diff_command;
extern const cli::Command explain_command;
extern const cli::Command find_command;
extern const cli::Command import_command;
extern const cli::Command repair_command;
extern const cli::Command restore_command;
extern const cli::Command roll_command;
extern const cli::Command stat_command;
extern const cli::Command verify_command;

}  // namespace cordwood::offline

namespace cordwood::offline::unserved_test {
namespace {

using testing::HasSubstr;

constexpr const char* kStray = "/data/mail-0.0a-stray";
constexpr const char* kDeleted = "/data/news-0.0b-delete";

// /data is an empty node, and /old/g-idem-0 has 67 records.
class Unserved : public testing::Test {
 protected:
  Unserved() {
    load_golden(fs_, "idempotent");
    fs_.rename("/data", "/old").value();
    load_golden(fs_, "fresh-kraft");
  }

  void copy_partition(const io::Path& to) {
    for (const auto& [path, content] : files_below(fs_, "/old/g-idem-0")) {
      put_file(fs_, io::join(to, io::file_name(path)), content);
    }
  }
  CommandRun run(const cli::Command& command, const std::vector<std::string>& words) {
    return run_command(command, words, fs_);
  }

  io::MemFileSystem fs_;
};

TEST_F(Unserved, ANamedDirectoryIsRead) {
  for (const char* path : {kStray, kDeleted, "/data/mail-0.0c-future"}) {
    copy_partition(path);
    EXPECT_EQ(run(find_command, {path, "--count"}).out, "67\n") << path;
    EXPECT_EQ(run(find_command, {"/data", std::string(io::file_name(path)), "--count"}).out, "67\n") << path;
    EXPECT_THAT(run(stat_command, {path}).out, HasSubstr("records      67 ")) << path;
    for (const char* what : {"retention", "compaction"}) {
      EXPECT_THAT(run(explain_command, {what, path}).out, HasSubstr("log end 67")) << path;
    }
    EXPECT_THAT(run(explain_command, {"lookup", path, "--offset", "3"}).out, HasSubstr("result: a batch of")) << path;
    EXPECT_THAT(run(explain_command, {"start", path}).out, HasSubstr("so the broker would")) << path;
    EXPECT_THAT(run(roll_command, {path}).err, HasSubstr("which no broker opens")) << path;
  }
  copy_partition("/other/mail-0");
  EXPECT_EQ(run(diff_command, {kStray, "/other/mail-0"}).code, 0);
  EXPECT_EQ(run(diff_command, {kDeleted, "/other/mail-0"}).code, 1);
  const std::string both = std::string(kStray) + ",/other/mail-0";
  EXPECT_THAT(run(diff_command, {both, "/other/mail-0"}).err, HasSubstr("are the same partition"));
  EXPECT_THAT(run(find_command, {both, "-f", "segment", "--to", "/out"}).err, HasSubstr("are the same partition"));
}

TEST_F(Unserved, ASkippedDirectoryIsNamed) {
  copy_partition(kDeleted);
  for (const CommandRun& done :
       {run(find_command, {"/data"}), run(find_command, {"/data", "news"}), run(stat_command, {"/data"}),
        run(verify_command, {"/data"}), run(repair_command, {"/data"}), run(explain_command, {"retention", "/data"}),
        run(diff_command, {"/data", "/data"}), run(backup_command, {"/data", "/saved"})}) {
    EXPECT_THAT(done.err, HasSubstr(kDeleted));
  }
}

TEST_F(Unserved, AStrayIsBackedUpButIsNotThePartitionOfItsName) {
  copy_partition("/data/mail-0");
  copy_partition(kStray);
  ASSERT_EQ(run(backup_command, {"/data", "/saved"}).code, 0);
  ASSERT_EQ(run(restore_command, {"/saved", "/back"}).code, 0);
  EXPECT_EQ(files_below(fs_, "/back/mail-0.0a-stray").size(), files_below(fs_, kStray).size());
  EXPECT_EQ(run(diff_command, {"/data", "/back"}).code, 0);
  ASSERT_EQ(run(restore_command, {"/saved", "/topic", "mail"}).code, 0);
  EXPECT_THAT(run(diff_command, {"/data", "/topic"}).out, HasSubstr("mail-0.0a-stray: only in A\n"));
}

TEST_F(Unserved, TheAdviceForAStrayLeadsToIt) {
  copy_partition(kStray);
  ASSERT_EQ(run(backup_command, {"/data", "/saved"}).code, 0);
  const CommandRun restored = run(restore_command, {"/saved", "/topic", "mail"});
  EXPECT_EQ(restored.code, 1);
  EXPECT_THAT(restored.err, HasSubstr("`cordwood import DIR /saved/0/mail-0.0a-stray`"));

  const io::Path path = io::join(kStray, "00000000000000000000.log");
  std::string log = files_below(fs_, kStray).at(path);
  log.at(64) ^= 1;
  put_file(fs_, path, log);
  const CommandRun verified = run(verify_command, {"/data"});
  EXPECT_EQ(verified.code, 1);
  EXPECT_THAT(verified.out, HasSubstr("; no broker opens this directory\n"));
  EXPECT_THAT(verified.out, testing::Not(HasSubstr("; Kafka ")));
  EXPECT_THAT(verified.err, HasSubstr("`cordwood repair --dry-run /data/mail-0.0a-stray`"));
  EXPECT_EQ(run(repair_command, {"--dry-run", kStray}).code, 1);
}

TEST_F(Unserved, AStrayNeedNotHaveBeenClosed) {
  copy_partition(kStray);
  storage::write_clean_shutdown(fs_, "/data", {}).value();
  for (const char* name : {"00000000000000000065.timeindex", "leader-epoch-checkpoint"}) {
    put_file(fs_, io::join(kStray, name), "");
  }
  const CommandRun intact = run(verify_command, {kStray});
  EXPECT_EQ(intact.code, 0) << intact.out;

  for (const char* name : {"00000000000000000000.log", "00000000000000000043.log"}) {
    const io::Path path = io::join(kStray, name);
    std::string log = files_below(fs_, kStray).at(path);
    log.at(64) ^= 1;
    put_file(fs_, path, log);
  }
  const CommandRun corrupt = run(verify_command, {kStray});
  EXPECT_EQ(corrupt.code, 1);
  EXPECT_THAT(corrupt.out, HasSubstr("/00000000000000000000.log: corrupt"));
  EXPECT_THAT(corrupt.out, HasSubstr("/00000000000000000043.log: corrupt"));
}

TEST_F(Unserved, ImportTellsApartATopicThatWasDeletedTwice) {
  copy_partition(kDeleted);
  for (const char* other : {"/data/news-0.0c-delete", "/data/news-1.0c-delete"}) {
    copy_partition(other);
    storage::write_partition_metadata(fs_, other, Uuid{8, 8}).value();
    const CommandRun done = run(import_command, {"/data", kDeleted, other});
    EXPECT_EQ(done.code, 1);
    EXPECT_THAT(done.err, HasSubstr("2 different topics named news"));
    EXPECT_THAT(done.err, HasSubstr(std::string(": ") + other + ")"));
  }
}

TEST_F(Unserved, ADeletedPartitionIsImportedAndStays) {
  copy_partition(kDeleted);
  const auto before = files_below(fs_, kDeleted);
  const CommandRun done = run(import_command, {"/data", kDeleted});
  ASSERT_EQ(done.code, 0) << done.err;
  EXPECT_EQ(run(find_command, {"/data", "news", "--count"}).out, "67\n");
  EXPECT_EQ(files_below(fs_, kDeleted), before);
}

TEST_F(Unserved, TheCheckpointsOfItsSuccessorDoNotApply) {
  copy_partition(kStray);
  put_file(fs_, "/data/recovery-point-offset-checkpoint", "0\n1\nmail 0 500\n");
  put_file(fs_, "/data/log-start-offset-checkpoint", "0\n1\nmail 0 400\n");
  put_file(fs_, "/data/.lock", "");
  const auto before = files_below(fs_, "/data");
  EXPECT_EQ(run(verify_command, {kStray}).code, 0);
  const CommandRun done = run(repair_command, {kStray});
  EXPECT_EQ(done.code, 0) << done.out << done.err;
  EXPECT_TRUE(files_below(fs_, "/data") == before);
}

TEST_F(Unserved, ImportInventsNoIdForAMalformedFile) {
  copy_partition("/other/mail-0");
  copy_partition("/other/mail-1");
  put_file(fs_, "/other/mail-0/partition.metadata", "version: 0\ntopic_id: ?\n");
  const auto before = files_below(fs_, "/data");
  const CommandRun alone = run(import_command, {"/data", "/other/mail-0"});
  EXPECT_EQ(alone.code, 1);
  EXPECT_THAT(alone.err, HasSubstr("/other/mail-0/partition.metadata: invalid topic id '?'"));
  EXPECT_TRUE(files_below(fs_, "/data") == before);
  const CommandRun both = run(import_command, {"/data", "/other/mail-0", "/other/mail-1"});
  EXPECT_EQ(both.code, 0) << both.err;
  EXPECT_THAT(both.err, HasSubstr(" from /other/mail-1"));
}

TEST_F(Unserved, ANewTopicIdIsReported) {
  fs_.remove_file("/old/g-idem-0/partition.metadata").value();
  EXPECT_THAT(run(import_command, {"/data", "/old/g-idem-0"}).err, HasSubstr("gets the new id"));
}

}  // namespace
}  // namespace cordwood::offline::unserved_test
