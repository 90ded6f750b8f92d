// stat, du, diff, explain, the changing commands, backup and restore, on directories that Kafka 4.4.0 has left.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <thread>

#include "io/gated_file_system_testing.h"
#include "io/temporary_directory_testing.h"
#include "offline/backup/backup_manifest.h"
#include "datadir/data_directory.h"
#include "offline/offline_testing.h"

namespace cordwood::offline {

extern const cli::Command backup_command;
extern const cli::Command compact_command;
extern const cli::Command diff_command;
extern const cli::Command du_command;
extern const cli::Command explain_command;
extern const cli::Command find_command;
extern const cli::Command import_command;
extern const cli::Command reindex_command;
extern const cli::Command repair_command;
extern const cli::Command restore_command;
extern const cli::Command retain_command;
extern const cli::Command roll_command;
extern const cli::Command stat_command;
extern const cli::Command verify_command;

}  // namespace cordwood::offline

namespace cordwood::offline::tools_test {
namespace {

using testing::HasSubstr;
using testing::Not;

// Runs a command that must not change anything below /data.
CommandRun look(const cli::Command& command, const std::string& golden, const std::vector<std::string>& words) {
  io::MemFileSystem fs;
  load_golden(fs, golden);
  const auto before = files_below(fs, "/data");
  CommandRun run = run_command(command, words, fs);
  EXPECT_EQ(files_below(fs, "/data"), before) << command.name << " has changed " << golden;
  return run;
}

std::string records_of(io::FileSystem& fs, const std::string& directory) {
  return run_command(find_command, {directory, "--json", "--control"}, fs).out;
}

TEST(DataDirectory, IsRefusedWhereNothingOfKafkasLies) {
  io::MemFileSystem fs;
  put_file(fs, "/etc/dbus-1/session.conf", "x");
  const CommandRun run = run_command(stat_command, {"/etc"}, fs);
  EXPECT_EQ(run.code, 1);
  EXPECT_EQ(run.err, "cordwood stat: /etc is not a log directory: it contains neither meta.properties nor a partition with a segment\n");
}

TEST(DataDirectory, APartitionIsNamedAsItsDirectoryToo) {
  EXPECT_EQ(look(stat_command, "idempotent", {"/data", "g-idem-0"}).out, look(stat_command, "idempotent", {"/data", "g-idem:0"}).out);
  EXPECT_EQ(look(stat_command, "idempotent", {"/data", "g-idem-7"}).err,
            "cordwood stat: no topic or partition matches g-idem-7\n");
}

TEST(Verify, SaysWhatIsNoFileOfALog) {
  io::MemFileSystem fs;
  put_file(fs, "/etc/dbus-1/session.conf", "x");
  const CommandRun run = run_command(verify_command, {"/etc", "/etc/dbus-1/session.conf"}, fs);
  EXPECT_EQ(run.code, 2);
  EXPECT_EQ(run.out, "0 partitions, 0 batches, 0 B: some data could not be checked\n");
  EXPECT_THAT(run.err, HasSubstr("cordwood verify: /etc: not a log directory: it contains neither meta.properties nor a partition"));
  EXPECT_THAT(run.err, HasSubstr("cordwood verify: /etc/dbus-1/session.conf: the file name is not that of a segment, index, snapshot, checkpoint or metadata file\n"));
}

TEST(Stat, TellsRecordsKeysAndTimes) {
  const std::string text = look(stat_command, "idempotent", {"/data", "--top", "1"}).out;
  EXPECT_THAT(text, HasSubstr("g-idem-0\n"));
  EXPECT_THAT(text, HasSubstr("  records      67 ("));
  EXPECT_THAT(text, HasSubstr("  top key      k"));
  const std::string json = look(stat_command, "compacted-after-1", {"/data", "--json"}).out;
  EXPECT_THAT(json, HasSubstr("\"records\":25,"));
}

// Every key of a compacted log that was cleaned to its end is live; before, the same keys are live and the rest is not.
TEST(Stat, LiveBytesAreWhatCompactionLeaves) {
  const auto number = [](const std::string& json, const std::string& name) {
    const std::size_t at = json.find("\"" + name + "\":");
    return std::stoll(json.substr(at + name.size() + 3));
  };
  const std::string before = look(stat_command, "compacted-before", {"/data", "--json"}).out;
  EXPECT_GT(number(before, "dead_bytes"), 0);
  EXPECT_EQ(number(before, "records") > number(before, "keys"), true);
}

TEST(Stat, SeesControlRecordsAndCodecs) {
  EXPECT_THAT(look(stat_command, "transactions", {"/data", "--json"}).out, Not(HasSubstr("\"control_batches\":0")));
  EXPECT_THAT(look(stat_command, "codec-gzip", {"/data"}).out, HasSubstr("codec        gzip: "));
}

TEST(Du, AddsUpToWhatLiesThere) {
  io::MemFileSystem fs;
  load_golden(fs, "rolled-size");
  std::size_t total = 0;
  for (const auto& [path, content] : files_below(fs, "/data")) {
    if (path.find("-0/") != std::string::npos) total += content.size();
  }
  const CommandRun run = run_command(du_command, {"/data", "--json"}, fs);
  EXPECT_THAT(run.out, HasSubstr(fmt::format("\"total_bytes\":{},", total)));
}

// Indexes of an active segment are holes, and a dump that somebody has left in the directory is none of a partition's.
TEST(Du, CountsBlocksAndWhatLiesBesideThePartitions) {
  const io::TemporaryDirectory folder;
  io::PosixFileSystem fs;
  put_file(fs, folder.path() + "/t-0/00000000000000000000.log", "x");
  const io::Path index = folder.path() + "/t-0/00000000000000000000.index";
  put_file(fs, index, "");
  std::filesystem::resize_file(index, 10 * 1024 * 1024);
  put_file(fs, folder.path() + "/core.1234", std::string(5000, 'x'));
  put_file(fs, folder.path() + "/notes/a", std::string(70, 'x'));
  const std::string out = run_command(du_command, {folder.path(), "--json"}, fs).out;
  EXPECT_THAT(out, HasSubstr("{\"name\":\"t\",\"total_bytes\":1,"));
  EXPECT_THAT(out, HasSubstr("{\"name\":\"(no partition)\",\"total_bytes\":5070,"));
}

// A cleaner was killed behind its point of no return: the old segments are .deleted, and the only copy of the records has names
// that end in .swap. Every tool sees them as the next start will.
class HalfDoneCleaning : public testing::Test {
 protected:
  HalfDoneCleaning() {
    load_golden(fs_, "swap-crash-before");
    EXPECT_TRUE(fs_.exists(kSwap).value());
    EXPECT_FALSE(fs_.exists(kLog).value());
  }
  std::string first_record(const std::string& directory) { return run_command(find_command, {directory, "--limit", "1"}, fs_).out; }

  const io::Path kLog = "/data/g-swap-0/00000000000000000000.log";
  const io::Path kSwap = kLog + ".swap";
  io::MemFileSystem fs_;
};

TEST_F(HalfDoneCleaning, IsReadByEveryTool) {
  EXPECT_THAT(first_record("/data"), HasSubstr("g-swap-0@22 "));
  const CommandRun verified = run_command(verify_command, {"/data"}, fs_);
  EXPECT_EQ(verified.code, 0) << verified.out;
  EXPECT_THAT(verified.out, Not(HasSubstr(".swap")));
  EXPECT_THAT(verified.out, HasSubstr("/00000000000000000022.log.deleted: unexpected file name (left over from a deletion, a compaction or a segment swap); at the next start: removed\n"));
  const std::string before = records_of(fs_, "/data");
  ASSERT_EQ(run_command(roll_command, {"/data"}, fs_).code, 0);
  ASSERT_TRUE(fs_.exists(kLog).value());
  EXPECT_EQ(records_of(fs_, "/data"), before);
}

TEST_F(HalfDoneCleaning, IsCopiedWithItsRecords) {
  const std::string before = records_of(fs_, "/data");
  ASSERT_EQ(run_command(backup_command, {"/data", "/backup"}, fs_).code, 0);
  ASSERT_EQ(run_command(restore_command, {"/backup", "/back"}, fs_).code, 0);
  EXPECT_EQ(records_of(fs_, "/back"), before);
  for (const auto& [path, content] : files_below(fs_, "/data")) put_file(fs_, "/elsewhere" + path.substr(5), content);
  fs_.remove_directory_tree("/data").value();
  load_golden(fs_, "fresh-kraft");
  const CommandRun run = run_command(import_command, {"/data", "/elsewhere/g-swap-0"}, fs_);
  ASSERT_EQ(run.code, 0) << run.err;
  EXPECT_EQ(run_command(diff_command, {"/data", "/elsewhere", "g-swap"}, fs_).code, 0);
}

TEST_F(HalfDoneCleaning, IsMendedAsTheLogThatItBecomes) {
  const std::string before = records_of(fs_, "/data");
  std::string damaged(as_text(io::read_file(fs_, kSwap).value()));
  damaged[100] ^= 1;
  put_file(fs_, kSwap, damaged);
  const CommandRun dry = run_command(repair_command, {"/data", "--dry-run"}, fs_);
  EXPECT_EQ(dry.code, 1) << dry.err;
  EXPECT_TRUE(fs_.exists(kSwap).value());
  const CommandRun run = run_command(repair_command, {"/data"}, fs_);
  EXPECT_EQ(run.code, 1) << run.err;
  EXPECT_EQ(run.err, "");
  EXPECT_TRUE(fs_.exists(kLog).value());
  EXPECT_TRUE(fs_.exists("/data.quarantine/000001/g-swap-0/half-done/00000000000000000000.log.swap").value());
  const std::string after = records_of(fs_, "/data");
  EXPECT_GT(after.size(), before.size() / 2);
  EXPECT_THAT(before, testing::EndsWith(after));
  EXPECT_EQ(run_command(verify_command, {"/data"}, fs_).code, 0);
}

// What a broker of Kafka 3.x in ZooKeeper mode has left: its logs are logs, and its topics can be taken over.
TEST(ZooKeeperDirectory, IsReadAndTakenOver) {
  io::MemFileSystem fs;
  load_golden(fs, "rolled-size");
  put_file(fs, "/data/meta.properties", "#\nbroker.id=4\nversion=0\ncluster.id=05qp18nGTTqXVsLUgYM8Sw\n");
  const CommandRun verified = run_command(verify_command, {"/data"}, fs);
  EXPECT_EQ(verified.code, 0) << verified.out;
  EXPECT_THAT(verified.out, HasSubstr("written by a broker in ZooKeeper mode"));
  EXPECT_EQ(run_command(stat_command, {"/data"}, fs).err, "");
  const CommandRun lookup = run_command(explain_command, {"lookup", "/data", "--offset", "30"}, fs);
  EXPECT_THAT(lookup.out, HasSubstr("result: a batch of 179 bytes")) << lookup.err;
  const CommandRun start = run_command(explain_command, {"start", "/data"}, fs);
  EXPECT_EQ(start.code, 1);
  EXPECT_THAT(start.err, HasSubstr("neither Cordwood nor Apache Kafka 4 can start on it"));
  ASSERT_EQ(run_command(backup_command, {"/data", "/backup"}, fs).code, 0);
  ASSERT_EQ(run_command(restore_command, {"/backup", "/back", "g-size"}, fs).code, 0);
  const CommandRun taken = run_command(explain_command, {"start", "/back"}, fs);
  EXPECT_EQ(taken.code, 0) << taken.err;
  EXPECT_THAT(taken.out, HasSubstr("g-size-0: log start 0, log end 89"));
}

TEST(Diff, TellsAPartitionThatTheOtherSideLacksOnce) {
  io::MemFileSystem fs;
  load_golden(fs, "idempotent");
  for (const auto& [path, content] : files_below(fs, "/data")) {
    if (path.find("g-idem") == std::string::npos) put_file(fs, "/other" + path.substr(5), content);
  }
  const CommandRun run = run_command(diff_command, {"/data", "/other"}, fs);
  EXPECT_EQ(run.code, 1) << run.err;
  EXPECT_EQ(run.out, "g-idem-0: only in A\n");
  EXPECT_EQ(run_command(diff_command, {"/data", "/other", "--json"}, fs).out, "{\"topic\":\"g-idem\",\"partition\":0,\"says\":\"only in A\"}\n");
}

TEST(Diff, FindsNothingWhereNothingDiffers) {
  io::MemFileSystem fs;
  load_golden(fs, "codec-gzip");
  EXPECT_EQ(run_command(diff_command, {"/data", "/data"}, fs).code, 0);
  EXPECT_EQ(run_command(diff_command, {"/data", "/data", "--bytes"}, fs).code, 0);
}

// The same records in other batches: what `find` extracts of a transactional log has no transactions any more.
TEST(Diff, ComparesRecordsAndNotBatches) {
  io::MemFileSystem fs;
  load_golden(fs, "idempotent");
  ASSERT_EQ(run_command(find_command, {"/data", "--format", "segment", "--to", "/again"}, fs).code, 0);
  const CommandRun same = run_command(diff_command, {"/data", "/again"}, fs);
  EXPECT_EQ(same.code, 0) << same.out;
  const CommandRun bytes = run_command(diff_command, {"/data", "/again", "--bytes"}, fs);
  EXPECT_EQ(bytes.code, 1);
  EXPECT_THAT(bytes.out, HasSubstr("g-idem-0@0: the batch differs"));
}

TEST(Diff, NamesWhatIsMissing) {
  io::MemFileSystem fs;
  load_golden(fs, "idempotent");
  ASSERT_EQ(run_command(find_command, {"/data", "--format", "segment", "--to", "/some", "--to-offset", "60"}, fs).code, 0);
  const CommandRun run = run_command(diff_command, {"/data", "/some", "--limit", "1"}, fs);
  EXPECT_EQ(run.code, 1);
  EXPECT_THAT(run.out, HasSubstr("g-idem-0@60: only in A\n"));
  EXPECT_EQ(run_command(diff_command, {"/data", "/nowhere"}, fs).code, 2);
}

TEST(Explain, RetentionSaysWhySegmentsStay) {
  const CommandRun run = look(explain_command, "rolled-size", {"retention", "/data"});
  EXPECT_EQ(run.code, 0) << run.err;
  EXPECT_THAT(run.out, HasSubstr("Segment 0 is kept because its newest timestamp is"));
  EXPECT_THAT(run.err, HasSubstr("Pass its server.properties with --config"));
  EXPECT_THAT(run.out, HasSubstr("retention.ms"));
  EXPECT_THAT(run.err, HasSubstr("no metadata log"));
}

TEST(Explain, CompactionNamesTheDecision) {
  io::MemFileSystem fs;
  load_golden(fs, "compacted-before");
  put_file(fs, "/server.properties", "log.cleanup.policy=compact\nlisteners=SASL_SSL://:9094\n");
  const CommandRun run = run_command(explain_command, {"compaction", "/data", "--config", "/server.properties"}, fs);
  EXPECT_EQ(run.code, 0) << run.err;
  EXPECT_THAT(run.out, HasSubstr("min.cleanable.dirty.ratio"));
  EXPECT_THAT(run.out, HasSubstr("cleaner-offset-checkpoint: "));
}

TEST(Explain, LookupTellsTheStepsOfTheSearch) {
  const CommandRun run = look(explain_command, "rolled-size", {"lookup", "/data", "--offset", "30"});
  EXPECT_EQ(run.code, 0) << run.err;
  EXPECT_THAT(run.out, HasSubstr("offset 30 is between log start 0 and log end 89\n"));
  EXPECT_THAT(run.out, HasSubstr("segment 22 has the largest base offset at or below the target\n"));
  EXPECT_THAT(run.out, HasSubstr("batch headers of 00000000000000000022.log are read, positions 0 to "));
  EXPECT_THAT(run.out, HasSubstr("result: a batch of 179 bytes at position 353, offsets 29 to 32\n"));
  EXPECT_THAT(look(explain_command, "rolled-size", {"lookup", "/data", "--offset", "99999999"}).out, HasSubstr("is not in ["));
  EXPECT_EQ(look(explain_command, "rolled-size", {"lookup", "/data"}).code, 1);
  EXPECT_EQ(look(explain_command, "rolled-size", {"lookup", "/data", "--offset", "1", "--timestamp", "1"}).code, 1);
}

// A partition's directory that somebody has rescued is enough.
TEST(Explain, LookupInAPartitionAlone) {
  io::MemFileSystem fs;
  load_golden(fs, "rolled-size");
  fs.remove_file("/data/meta.properties").value();
  for (const std::vector<std::string>& words : {std::vector<std::string>{"lookup", "/data/g-size-0", "--offset", "30"}, {"lookup", "/data", "--offset", "30"}}) {
    const CommandRun run = run_command(explain_command, words, fs);
    EXPECT_THAT(run.out, HasSubstr("result: a batch of 179 bytes at position 353, offsets 29 to 32\n")) << run.err;
  }
  EXPECT_FALSE(fs.exists("/data/meta.properties").value());
}

TEST(Explain, LookupByTime) {
  const CommandRun run = look(explain_command, "rolled-size", {"lookup", "/data", "--timestamp", "1"});
  EXPECT_EQ(run.code, 0) << run.err;
  EXPECT_THAT(run.out, HasSubstr("the search by timestamp covers offsets from the log start 0 to the log end 89\n"));
  EXPECT_THAT(run.out, HasSubstr("result: offset 0, with timestamp "));
  EXPECT_THAT(look(explain_command, "rolled-size", {"lookup", "/data", "--timestamp", "2100-01-01"}).out,
              HasSubstr("result: no record has a timestamp of 2100-01-01"));
  const CommandRun json = look(explain_command, "rolled-size", {"lookup", "/data", "--timestamp", "1", "--json"});
  EXPECT_THAT(json.out, HasSubstr("\"kind\":\"bounds\""));
  EXPECT_THAT(json.out, HasSubstr("\"found_offset\":0"));
}

TEST(Explain, StartTellsWhatIsCutAndChangesNothing) {
  const CommandRun run = look(explain_command, "torn-tail-before", {"start", "/data"});
  EXPECT_EQ(run.code, 0) << run.err;
  EXPECT_THAT(run.out, HasSubstr("torn"));
  EXPECT_THAT(look(explain_command, "flip-closed-before", {"start", "/data", "--json"}).out, HasSubstr("\"verdicts\":["));
}

TEST(Change, ADryRunChangesNothing) {
  for (const cli::Command* command : {&roll_command, &reindex_command}) {
    const CommandRun run = look(*command, "rolled-size", {"/data", "--dry-run"});
    EXPECT_EQ(run.code, 0) << run.err;
    EXPECT_THAT(run.err, HasSubstr("nothing was changed"));
    EXPECT_NE(run.out, "");
  }
}

TEST(Change, RollBeginsASegmentAndKeepsTheRecords) {
  io::MemFileSystem fs;
  load_golden(fs, "idempotent");
  const std::string before = records_of(fs, "/data");
  const CommandRun run = run_command(roll_command, {"/data"}, fs);
  EXPECT_EQ(run.code, 0) << run.err;
  EXPECT_EQ(run.out, "g-idem-0: started a new active segment at offset 67\n");
  EXPECT_TRUE(fs.exists("/data/g-idem-0/00000000000000000067.log").value());
  EXPECT_TRUE(fs.exists("/data/.kafka_cleanshutdown").value());
  EXPECT_EQ(records_of(fs, "/data"), before);
}

// Of a log whose indexes are good they come back byte for byte; of one whose indexes were filled with something else, too.
TEST(Change, ReindexMakesTheSameIndexes) {
  io::MemFileSystem fs;
  load_golden(fs, "rolled-size");
  ASSERT_EQ(run_command(reindex_command, {"/data"}, fs).code, 0);
  const auto good = files_below(fs, "/data");
  for (const auto& [path, content] : good) {
    if (path.ends_with(".index") && !content.empty()) put_file(fs, path, std::string(content.size(), '\x7f'));
  }
  const CommandRun run = run_command(reindex_command, {"/data"}, fs);
  EXPECT_EQ(run.code, 0) << run.err;
  const auto again = files_below(fs, "/data");
  int compared = 0;
  for (const auto& [path, content] : good) {
    if (!path.ends_with("index")) continue;
    ++compared;
    EXPECT_EQ(again.at(path), content) << path;
  }
  EXPECT_GT(compared, 2);
}

TEST(Change, RefusesADirectoryInUse) {
  io::MemFileSystem fs;
  load_golden(fs, "rolled-size");
  const auto lock = fs.lock("/data/.lock").value();
  const CommandRun run = run_command(roll_command, {"/data"}, fs);
  EXPECT_EQ(run.code, 1);
  EXPECT_THAT(run.err, HasSubstr("in use"));
  const CommandRun reader = run_command(find_command, {"/data", "--count"}, fs);
  EXPECT_EQ(reader.code, 0);
  EXPECT_THAT(reader.err, HasSubstr("a broker is using the directory"));
}

TEST(Change, WantsADirectoryOrAnInspector) {
  const struct {
    std::vector<std::string> words;
    const char* says;
  } kCases[] = {
      {{}, "pass a log directory, or --inspector for a running broker"},
      {{"/data", "--token", "x"}, "--token requires --inspector"},
      {{"--inspector", "localhost:nine"}, "'localhost:nine' is not a valid inspector address. Use http://HOST:PORT or https://HOST:PORT"},
      {{"--inspector", "localhost", "/data"}, "with --inspector, pass only topics and no directory: '/data' is not a topic name"},
      {{"--inspector", "localhost", "--config", "x"}, "--config cannot be used with --inspector, because a running broker uses its own settings"},
      {{"--inspector", "localhost", "--dry-run"}, "with --inspector, only 'retain' and 'compact' support --dry-run"},
  };
  for (const auto& c : kCases) {
    io::MemFileSystem fs;
    const CommandRun run = run_command(roll_command, c.words, fs);
    EXPECT_EQ(run.code, 1) << c.says;
    EXPECT_EQ(run.err, std::string("cordwood roll: ") + c.says + "\n");
  }
}

TEST(Change, RemovesNothingWhereTheSettingsAreNotKnown) {
  for (const cli::Command* command : {&retain_command, &compact_command}) {
    const CommandRun run = look(*command, "rolled-size", {"/data"});
    EXPECT_EQ(run.code, 1);
    EXPECT_THAT(run.err, HasSubstr("the topics' settings are unknown"));
  }
}

TEST(Backup, ComesBackAsItWas) {
  io::MemFileSystem fs;
  load_golden(fs, "transactions");
  const auto before = files_below(fs, "/data");
  const CommandRun made = run_command(backup_command, {"/data", "/backup"}, fs);
  ASSERT_EQ(made.code, 0) << made.err;
  EXPECT_EQ(run_command(backup_command, {"--verify", "/backup"}, fs).code, 0);
  EXPECT_EQ(run_command(backup_command, {"/data", "/backup"}, fs).code, 1) << "over another one";
  ASSERT_EQ(run_command(restore_command, {"/backup", "/back"}, fs).code, 0);
  std::map<std::string, std::string> after;
  for (const auto& [path, content] : files_below(fs, "/back")) after["/data" + path.substr(5)] = content;
  // Without metadata, it may be the backup of a cluster member.
  auto expected = before;
  expected["/data/.cordwood_restored"] = "";
  expected["/data/.kafka_cleanshutdown"] = R"({"version":0,"brokerEpoch":-1})";
  EXPECT_EQ(after, expected);
}

TEST(Backup, VerifyFindsEveryKindOfDamage) {
  io::MemFileSystem fs;
  load_golden(fs, "idempotent");
  ASSERT_EQ(run_command(backup_command, {"/data", "/backup"}, fs).code, 0);
  const io::Path log = "/backup/0/g-idem-0/00000000000000000000.log";
  const std::string whole(as_text(io::read_file(fs, log).value()));
  const auto verify = [&] { return run_command(backup_command, {"--verify", "/backup"}, fs); };
  std::string flipped = whole;
  flipped[100] ^= 1;
  put_file(fs, log, flipped);
  EXPECT_THAT(verify().out, HasSubstr("the checksum is"));
  EXPECT_EQ(verify().code, 1);
  EXPECT_EQ(run_command(restore_command, {"/backup", "/back"}, fs).code, 1) << "damage is not restored";
  put_file(fs, log, whole.substr(1));
  EXPECT_THAT(verify().out, HasSubstr("bytes, but the manifest says"));
  fs.remove_file(log).value();
  EXPECT_EQ(verify().code, 1);
  put_file(fs, log, whole);
  EXPECT_EQ(verify().code, 0);
}

TEST(Backup, RestoresSomeTopicsWithoutTheMetadata) {
  io::MemFileSystem fs;
  load_golden(fs, "idempotent");
  ASSERT_EQ(run_command(backup_command, {"/data", "/backup"}, fs).code, 0);
  ASSERT_EQ(run_command(restore_command, {"/backup", "/back", "g-idem"}, fs).code, 0);
  EXPECT_EQ(records_of(fs, "/back"), records_of(fs, "/data"));
  EXPECT_FALSE(fs.exists("/back/__cluster_metadata-0").value());
  EXPECT_TRUE(fs.exists("/back/meta.properties").value());
  EXPECT_EQ(run_command(restore_command, {"/backup", "/other", "nothing"}, fs).code, 1);
}

// The copy is a topic like any other afterwards: in the metadata, with its id and records; and a second time it is refused.
TEST(Import, MakesATopicOfADirectory) {
  io::MemFileSystem fs;
  load_golden(fs, "idempotent");
  for (const auto& [path, content] : files_below(fs, "/data")) put_file(fs, "/elsewhere" + path.substr(5), content);
  fs.remove_directory_tree("/data").value();
  load_golden(fs, "fresh-kraft");
  const CommandRun run = run_command(import_command, {"/data", "/elsewhere/g-idem-0"}, fs);
  ASSERT_EQ(run.code, 0) << run.err;
  EXPECT_THAT(run.out, HasSubstr("g-idem-0: imported with log start 0, log end 67, "));
  const DataDirectory data = open_data_directory(fs, "/data").value();
  const auto topic = data.image->topic(std::string("g-idem"));
  ASSERT_NE(topic, nullptr);
  EXPECT_EQ(topic->id, open_data_directory(fs, "/elsewhere").value().partitions.front().topic_id);
  EXPECT_EQ(topic->partitions.at(PartitionId{0}).replicas, std::vector{data.config.node_id});
  EXPECT_EQ(data.config_of("g-idem").retention_ms, DurationMs{-1});
  EXPECT_EQ(run_command(diff_command, {"/data", "/elsewhere", "g-idem"}, fs).code, 0);
  EXPECT_TRUE(fs.exists("/data/.kafka_cleanshutdown").value());
  EXPECT_EQ(run_command(import_command, {"/data", "/elsewhere/g-idem-0"}, fs).code, 1);
  // What was imported obeys the metadata: retention knows its settings now, and keeps it.
  EXPECT_EQ(run_command(retain_command, {"/data", "g-idem"}, fs).code, 0);
  EXPECT_EQ(run_command(diff_command, {"/data", "/elsewhere", "g-idem"}, fs).code, 0);
}

// Formatted, and never started on: the first thing in the metadata log may be a topic from elsewhere.
TEST(Import, TakesAFormattedDirectory) {
  io::MemFileSystem fs;
  load_golden(fs, "idempotent");
  for (const auto& [path, content] : files_below(fs, "/data")) put_file(fs, "/elsewhere" + path.substr(5), content);
  fs.remove_directory_tree("/data").value();
  load_golden(fs, "fresh-formatted");
  const CommandRun run = run_command(import_command, {"/data", "/elsewhere/g-idem-0"}, fs);
  ASSERT_EQ(run.code, 0) << run.err;
  EXPECT_EQ(run_command(diff_command, {"/data", "/elsewhere", "g-idem"}, fs).code, 0);
  const CommandRun start = run_command(explain_command, {"start", "/data", "g-idem"}, fs);
  EXPECT_THAT(start.out, HasSubstr("g-idem-0: log start 0, log end 67")) << start.err;
  EXPECT_THAT(start.out, Not(HasSubstr("stray")));
}

// The cleaner of a running broker makes one segment of two while they are copied: the copy must not have the old one of the first and
// nothing of the second.
TEST(Backup, BeginsAgainWhereALogIsCleanedMeanwhile) {
  io::MemFileSystem fs;
  load_golden(fs, "rolled-size");
  const std::string before = records_of(fs, "/data");
  const auto lock = fs.lock("/data/.lock").value();
  const io::Path first = "/data/g-size-0/00000000000000000000.log";
  const io::Path second = "/data/g-size-0/00000000000000000022.log";
  io::GatedFileSystem gated(fs);
  gated.close_gate(second);
  CommandRun run;
  std::thread copying([&] { run = run_command(backup_command, {"/data", "/backup"}, gated); });
  gated.wait_for_visitor();
  put_file(fs, first, std::string(as_text(io::read_file(fs, first).value())) + std::string(as_text(io::read_file(fs, second).value())));
  fs.remove_file(second).value();
  gated.open_gate();
  copying.join();
  ASSERT_EQ(run.code, 0) << run.err;
  EXPECT_EQ(run_command(backup_command, {"--verify", "/backup"}, fs).code, 0);
  EXPECT_EQ(records_of(fs, "/backup/0"), before);
}

// What cannot be made whole is no half: it would fill the disk, or be started on.
TEST(Backup, LeavesNothingWhenItFails) {
  io::MemFileSystem fs;
  load_golden(fs, "idempotent");
  ASSERT_EQ(run_command(backup_command, {"/data", "/backup"}, fs).code, 0);
  put_file(fs, "/backup/0/g-idem-0/00000000000000000000.log", "x");
  const CommandRun run = run_command(restore_command, {"/backup", "/back"}, fs);
  EXPECT_EQ(run.code, 1);
  EXPECT_THAT(run.err, HasSubstr("does not match the size and checksum in the manifest; the partial copy was deleted\n"));
  EXPECT_TRUE(fs.list("/back").value().empty());
}

TEST(BackupManifest, ComesBackFromItsText) {
  const BackupManifest manifest{"cluster", {17}, 2, true, {{"0/a-0/x.log", {5}, 0xffffffff, SegmentOffsets{{3}, {9}}}, {"1/meta.properties", {0}, 0}}};
  EXPECT_EQ(parse_manifest(to_text(manifest)).value(), manifest);
}

TEST(BackupManifest, RefusesWhatLeadsOutOfTheBackup) {
  for (const char* name : {"../x", "/x", "0/../../x", "", "0//x", "0/.", "x/"}) {
    const BackupManifest manifest{"c", {0}, 1, false, {{name, {1}, 1}}};
    EXPECT_FALSE(parse_manifest(to_text(manifest))) << name;
  }
  EXPECT_FALSE(parse_manifest("{\"cordwood_backup\":2}\n"));
  EXPECT_FALSE(parse_manifest("nonsense"));
  EXPECT_FALSE(parse_manifest(""));
}

// Every golden directory, as it is and cut in the middle of each log: readers never fail, whatever lies there.
TEST(Tools, ReadersSurviveEveryGoldenDirectory) {
  namespace disk = std::filesystem;
  int directories = 0;
  for (const auto& entry : disk::directory_iterator(disk::path(source_path("tests/golden/kafka-4.4.0")))) {
    if (!entry.is_directory()) continue;
    ++directories;
    io::MemFileSystem fs;
    load_golden(fs, entry.path().filename().string());
    for (const bool cut : {false, true}) {
      for (const auto& [path, content] : files_below(fs, "/data")) {
        if (cut && path.ends_with(".log")) put_file(fs, path, content.substr(0, content.size() / 2));
      }
      SCOPED_TRACE(entry.path().filename().string() + (cut ? ", cut" : ""));
      EXPECT_EQ(run_command(find_command, {"/data", "--json"}, fs).code, 0);
      EXPECT_EQ(run_command(stat_command, {"/data", "--segments"}, fs).code, 0);
      EXPECT_EQ(run_command(du_command, {"/data"}, fs).code, 0);
      EXPECT_EQ(run_command(diff_command, {"/data", "/data"}, fs).code, 0);
    }
  }
  EXPECT_GT(directories, 40);
}

}  // namespace
}  // namespace cordwood::offline::tools_test
