#include "io/sharing/file_sharing.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "io/posix_calls_testing.h"
#include "io/temporary_directory_testing.h"

namespace cordwood::io::file_sharing_test {

constexpr TimestampMs kLongAgo{1'000'000'000'000};

struct FileSharing : testing::Test {
  FileSharing() {
    write_file_atomically(fs, original, as_bytes(std::string_view("records")), Fsync::no).value();
    fs.set_modified(original, kLongAgo).value();
    fs.create_directories(dir / "copy").value();
  }
  std::string text_of(const Path& path) {
    const ByteVector bytes = read_file(fs, path).value();
    return std::string(as_text(bytes));
  }
  std::shared_ptr<File> open_link(OpenMode mode = OpenMode::read_write) {
    ::unlink(copy.c_str());
    EXPECT_EQ(::link(original.c_str(), copy.c_str()), 0);
    return fs.open(copy, mode).value();
  }
  void expect_original_unchanged() {
    EXPECT_EQ(text_of(original), "records");
    EXPECT_EQ(fs.status(original).value().modified, kLongAgo);
  }

  PosixFileSystem fs;
  TemporaryDirectory dir;
  const Path original = dir / "original";
  const Path copy = dir / "copy/file";
  const BytesView x = as_bytes(std::string_view("x"));
};

TEST_F(FileSharing, NoChangeReachesTheOtherLink) {
  struct Case {
    std::function<void(File&)> change;
    std::string result;
  };
  const std::vector<Case> cases = {
      {[&](File& file) { file.write_at({7}, x).value(); }, "recordsx"},
      {[&](File& file) { file.write_at({0}, std::array{x, x}).value(); }, "xxcords"},
      {[&](File& file) { file.truncate({3}).value(); }, "rec"},
      {[&](File& file) { file.truncate({8}).value(); }, std::string("records\0", 8)},
      {[&](File&) { fs.open(copy, OpenMode::truncate).value(); }, ""},
  };
  for (const Case& each : cases) {
    each.change(*open_link());
    EXPECT_EQ(text_of(copy), each.result);
    EXPECT_FALSE(has_other_links(original));
    expect_original_unchanged();
  }
  EXPECT_EQ(fs.list(dir / "copy").value().size(), 1);
}

TEST_F(FileSharing, ReadsAndHintsKeepTheLink) {
  const std::shared_ptr<File> file = open_link(OpenMode::create);
  ByteVector bytes(10);
  EXPECT_EQ(file->read_at({0}, bytes).value(), 7);
  file->expect_writes({7}, {1 * MiB});
  file->expect_no_writes();
  EXPECT_EQ(as_text(file->map({7}).value()->bytes()), "records");
  EXPECT_TRUE(file->truncate({7}));
  EXPECT_TRUE(file->sync());
  EXPECT_TRUE(has_other_links(copy));
  expect_original_unchanged();
}

// The metadata log's reserve is refilled through a second descriptor.
TEST_F(FileSharing, AWriterKeepsItsFileIfSpaceIsReservedAfterALink) {
  const std::shared_ptr<File> writer = fs.open(original, OpenMode::read_write).value();
  ASSERT_EQ(::link(original.c_str(), copy.c_str()), 0);
  fs.open(original, OpenMode::read_write).value()->reserve({1 * MiB}).value();
  writer->write_at({7}, x).value();
  EXPECT_EQ(text_of(original), "recordsx");
}

TEST_F(FileSharing, ATruncationSparesALinkThatWasMadeAfterTheOpen) {
  const std::shared_ptr<File> writer = fs.open(original, OpenMode::read_write).value();
  ASSERT_EQ(::link(original.c_str(), copy.c_str()), 0);
  {
    const DisturbedCalls full({.fail_from = 1, .sys_errno = ENOSPC, .only = "pwrite"});
    EXPECT_EQ(writer->write_at({7}, x).error().code, Errc::no_space);
    EXPECT_TRUE(writer->truncate({6})) << "the rest of a failed write is removed without a copy";
  }
  writer->truncate({3}).value();
  writer->write_at({3}, x).value();
  EXPECT_EQ(text_of(original), "recx");
  EXPECT_EQ(text_of(copy), "record");
}

TEST_F(FileSharing, AFileKeepsItsModeAndFollowsARename) {
  ASSERT_EQ(::chmod(original.c_str(), 0640), 0);
  const std::shared_ptr<File> file = open_link();
  fs.rename(dir / "copy", dir / "moved").value();
  file->write_at({7}, x).value();
  file->write_at({8}, x).value();
  EXPECT_EQ(text_of(dir / "moved/file"), "recordsxx");
  struct stat status{};
  ASSERT_EQ(::stat((dir / "moved/file").c_str(), &status), 0);
  EXPECT_EQ(status.st_mode & 0777, 0640);
  expect_original_unchanged();
}

TEST_F(FileSharing, AHandleThatHasLostItsNameCannotWrite) {
  const std::shared_ptr<File> file = open_link();
  fs.remove_file(copy).value();
  EXPECT_EQ(file->write_at({0}, x).error().code, Errc::io);
  expect_original_unchanged();
  fs.remove_file(original).value();
  EXPECT_EQ(file->write_at({0}, x).error().code, Errc::io);
}

TEST_F(FileSharing, AFullDiskLeavesBothNamesAsTheyWere) {
  const std::shared_ptr<File> file = open_link();
  {
    const DisturbedCalls full({.fail_from = 1, .sys_errno = ENOSPC, .only = "pwrite"});
    EXPECT_EQ(file->truncate({3}).error().code, Errc::no_space);
  }
  EXPECT_EQ(text_of(copy), "records");
  EXPECT_EQ(fs.list(dir / "copy").value().size(), 1);
  EXPECT_TRUE(file->truncate({3}));
  expect_original_unchanged();
}

TEST_F(FileSharing, OnlyAWholeFileIsLinkedAndOnlyIfThatIsAllowed) {
  EXPECT_NE(clone_file(original, dir / "a").value(), CloneKind::hard_link);
  EXPECT_EQ(text_of(dir / "a"), "records");
  EXPECT_EQ(fs.status(dir / "a").value().modified, kLongAgo);
  EXPECT_EQ(clone_file(original, dir / "b", {.max_size = {3}, .may_link = true}).value(), CloneKind::copy);
  EXPECT_EQ(text_of(dir / "b"), "rec");
  EXPECT_NE(clone_file(original, dir / "c", {.may_link = true}).value(), CloneKind::copy);
  EXPECT_EQ(text_of(dir / "c"), "records");
  EXPECT_EQ(clone_file(original, dir / "c").error().code, Errc::exists);
  expect_original_unchanged();
}

TEST_F(FileSharing, ACopyKeepsHolesAndCanBeStopped) {
  constexpr std::int64_t kSize = 8 * MiB;
  const std::shared_ptr<File> file = fs.open(original, OpenMode::read_write).value();
  file->write_at({kSize / 2}, x).value();
  file->truncate({kSize + 1}).value();
  clone_file(original, copy, {.max_size = {kSize}}).value();
  EXPECT_TRUE(text_of(copy) == text_of(original).substr(0, kSize));
  EXPECT_LE(fs.status(copy).value().allocated, fs.status(original).value().allocated);

  const CloneOptions stopped{.max_size = {kSize}, .stop_requested = [] { return true; }};
  EXPECT_EQ(clone_file(original, dir / "stopped", stopped).error().code, Errc::closed);
}

}  // namespace cordwood::io::file_sharing_test
