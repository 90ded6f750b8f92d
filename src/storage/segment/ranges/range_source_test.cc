// Ranges that hold no descriptor return the bytes that were read, whatever happens to their segment, or fail.
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "storage/log/maintenance/log_copy.h"
#include "storage/log_testing.h"
#include "storage/segment/open_files.h"
#include "storage/segment/segment.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::range_source_test {
namespace {

using namespace testing_support;

constexpr std::size_t kMaxOpenFiles = 8;

Result<ByteVector> bytes_of(const FileRange& range) {
  ByteVector bytes(static_cast<std::size_t>(range.size.value));
  bytes.resize(TRY(range.source->read_at(range.position, bytes)));
  return bytes;
}

class RangeSourceTest : public testing::Test {
 protected:
  struct Pending {
    FileRange range;
    ByteVector bytes;
  };

  // Each log has one batch per segment. The batches of all logs have the same size and different bytes.
  std::shared_ptr<PartitionLog> create(int segments = 1) {
    LogEnvironment environment = world.environment();
    environment.open_files = files;
    OpenOptions options = small_segments();
    options.config.file_delete_delay_ms = {0};
    auto created = PartitionLog::open(environment, kDirectory, {"t", {0}}, options).value();
    for (int i = 0; i < segments; ++i) {
      append(*created, {.timestamp = {++timestamp}});
      created->roll().value();
    }
    return created;
  }

  Pending read(Offset from = {0}) const {
    const ReadOptions options{.from = from, .max_bytes = {1000}, .range_file = RangeFile::opened_on_demand};
    const FileRange range = log->read(options).value().range;
    Pending pending{range, bytes_of(range).value()};
    close_files();
    return pending;
  }

  void close_files() const {
    for (int i = 0; i < 2; ++i) files->close_idle(SIZE_MAX);
  }

  void expect_original_bytes(const Pending& pending) const {
    close_files();
    ASSERT_FALSE(pending.bytes.empty());
    EXPECT_EQ(bytes_of(pending.range).value(), pending.bytes);
  }

  World world;
  std::shared_ptr<OpenFiles> files = std::make_shared<OpenFiles>(kMaxOpenFiles);
  std::int64_t timestamp = 1'700'000'000'000;
  std::shared_ptr<PartitionLog> log;
};

TEST_F(RangeSourceTest, HoldsNoFileAndReopensItOnlyWhereItMayWait) {
  log = create();
  const Pending pending = read();
  const std::weak_ptr<const ByteSource> file = open_source(pending.range, ReadMode::may_wait).value();
  EXPECT_TRUE(open_source(pending.range, ReadMode::cached_only));
  close_files();
  EXPECT_TRUE(file.expired());
  EXPECT_TRUE(is_would_wait(open_source(pending.range, ReadMode::cached_only).error()));
  expect_original_bytes(pending);
}

TEST_F(RangeSourceTest, SurvivesDeletionsThatReuseItsName) {
  log = create();
  const Pending pending = read();
  for (int i = 0; i < 2; ++i) {
    log->truncate_fully_and_start_at({0}).value();
    append(*log, {.timestamp = {++timestamp}});
    expect_original_bytes(pending);
  }
  log->remove_retired_files().value();
  expect_original_bytes(pending);
}

TEST_F(RangeSourceTest, SurvivesCompaction) {
  log = create();
  const Pending pending = read();
  const CleaningView view = log->view_for_cleaning();
  const Segment::Settings settings = Segment::Settings::from(log->config(), world.random, files);
  const auto empty =
      Segment::create(*world.fs, kDirectory, {0}, settings, {0}, Segment::IndexFiles::at_once, kCleanedSuffix).value();
  log->replace_segments(view, {view.segments->front()}, {empty}).value();
  log->remove_retired_files().value();
  expect_original_bytes(pending);
}

TEST_F(RangeSourceTest, SurvivesANewTopicWithTheSameName) {
  log = create();
  const Pending pending = read();
  log->rename_directory("/data/deleted").value();
  log->close_abruptly();
  world.fs->remove_directory_tree("/data/deleted").value();
  log = create();
  expect_original_bytes(pending);
}

TEST_F(RangeSourceTest, SurvivesAMove) {
  log = create();
  const Pending pending = read();
  world.fs->create_directories("/other").value();
  LogCopy copy{.directory = "/other/future"};
  log->copy_into(copy, {MiB}).value();
  log->move_into(copy, "/other/t-0", "/data/deleted", {MiB}).value();
  world.fs->remove_directory_tree("/data/deleted").value();
  expect_original_bytes(pending);
}

TEST_F(RangeSourceTest, FailsInsteadOfReadingTheFilesOfARepairedLog) {
  log = create();
  const Pending pending = read();
  log->close_abruptly();
  world.fs->remove_directory_tree(kDirectory).value();
  const auto repaired = create();
  EXPECT_EQ(bytes_of(pending.range).error().code, Errc::not_found);
}

TEST_F(RangeSourceTest, KeepsOnlyTheLatestDeletedFiles) {
  log = create(3);
  const std::vector<Pending> pending{read({2}), read({1}), read({0})};
  log->truncate_fully_and_start_at({0}).value();  // the newest segment first
  EXPECT_EQ(bytes_of(pending[0].range).error().code, Errc::not_found);
  expect_original_bytes(pending[1]);
  expect_original_bytes(pending[2]);
}

TEST_F(RangeSourceTest, ATruncationDoesNotBeginWithoutDescriptors) {
  log = create(3);
  rlimit usual{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &usual), 0);
  // The sanitizers need two descriptors, and a truncation more.
  const int lowest_free = ::dup(STDERR_FILENO);
  ::close(lowest_free);
  const rlimit tight{static_cast<rlim_t>(lowest_free) + 3, usual.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &tight), 0);
  const Result<void> truncated = log->truncate_as_follower({1});
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &usual), 0);
  EXPECT_EQ(truncated.error().sys_errno, EMFILE);
  EXPECT_EQ(log->log_end_offset(), Offset{3});
  EXPECT_TRUE(log->truncate_as_follower({1}));
}

}  // namespace
}  // namespace cordwood::storage::range_source_test
