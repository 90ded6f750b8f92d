#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <memory>
#include <string>
#include <vector>

#include "io/faulty_file_system.h"
#include "io/memory_file_system.h"
#include "remote_log/stores/directory_store.h"
#include "remote_log/stores/faulty_store.h"
#include "remote_log/stores/overlay_store.h"

namespace cordwood::remote_log::stores_test {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

Result<void> put(ObjectStore& store, const std::string& key, std::string_view content) {
  const std::unique_ptr<ObjectWriter> writer = TRY(store.create(key, {0}, {}));
  TRY(writer->write(as_bytes(content.substr(0, 2))));
  TRY(writer->write(as_bytes(content.substr(2))));
  return writer->commit();
}

Result<std::string> get(ObjectStore& store, const std::string& key) {
  const ByteVector bytes = TRY(store.read_all(key, {100}, {}));
  return std::string(as_text(bytes));
}

std::vector<std::string> keys_of(ObjectStore& store, const std::string& prefix = "") {
  std::vector<std::string> keys;
  store.list(prefix, [&](const ObjectInfo& object) { keys.push_back(object.key); }, {}).value();
  return keys;
}

struct Stores : testing::Test {
  std::shared_ptr<ObjectStore> open(io::FileSystem& files, StoreAccess access = StoreAccess::read_write) {
    return open_directory_store({.root = "/mnt/archive"}, {.fs = &files, .clock = &clock}, access).value();
  }
  std::size_t staged_files() { return fs.list("/mnt/archive/.cordwood-uploads").value().size(); }

  ManualClock clock;
  io::MemFileSystem fs{&clock};
  std::shared_ptr<ObjectStore> store = open(fs);
};

TEST_F(Stores, AnOverlayKeepsEveryChangeAwayFromItsBase) {
  ASSERT_TRUE(put(*store, "t/0/inherited", "of the base"));
  const auto overlay =
      make_overlay_store(store, open_directory_store({.root = "/own"}, {.fs = &fs, .clock = &clock}).value());
  const std::string key = "a prefix that no directory can hold//t/0/new";
  ASSERT_TRUE(put(*overlay, key, "its own"));
  EXPECT_EQ(get(*overlay, key).value(), "its own");
  ByteVector bytes(20);
  EXPECT_EQ(overlay->read(key, {4}, bytes, {}).value(), 3);
  EXPECT_EQ(overlay->read("t/0/inherited", {3}, bytes, {}).value(), 8);

  ASSERT_TRUE(put(*overlay, "t/0/inherited", "replaced"));
  EXPECT_EQ(get(*overlay, "t/0/inherited").value(), "replaced");
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(overlay->remove("t/0/inherited", {}));
  EXPECT_EQ(get(*overlay, "t/0/inherited").value(), "of the base");
  EXPECT_EQ(get(*overlay, "t/0/absent").error().code, Errc::not_found);
  EXPECT_THAT(keys_of(*store), ElementsAre("t/0/inherited"));
  EXPECT_EQ(staged_files(), 0);
}

TEST_F(Stores, ADirectoryWritesReadsListsAndRemoves) {
  for (const char* key : {"a/0/x", "a/1/y", "ab/z", "top"}) ASSERT_TRUE(put(*store, key, "content"));
  EXPECT_THAT(keys_of(*store), ElementsAre("a/0/x", "a/1/y", "ab/z", "top"));
  EXPECT_THAT(keys_of(*store, "a/1"), ElementsAre("a/1/y"));
  EXPECT_THAT(keys_of(*store, "ab"), ElementsAre("ab/z"));
  ByteVector bytes(10);
  EXPECT_EQ(store->read("top", {3}, bytes, {}).value(), 4);
  EXPECT_EQ(store->read_all("top", {6}, {}).error().code, Errc::corrupt);
  EXPECT_TRUE(store->remove("top", {}));
  EXPECT_TRUE(store->remove("no/such/key", {}));
  EXPECT_EQ(get(*store, "top").error().code, Errc::not_found);
}

TEST_F(Stores, NoKeyEscapesTheRoot) {
  for (const char* key : {"../x", "a/../../x", "/x", "a//b", "a/", "", ".", ".cordwood-uploads/x"}) {
    EXPECT_EQ(put(*store, key, "content").error().code, Errc::invalid) << key;
    EXPECT_EQ(get(*store, key).error().code, Errc::invalid) << key;
    EXPECT_EQ(store->remove(key, {}).error().code, Errc::invalid) << key;
  }
}

TEST_F(Stores, ACommittedObjectSurvivesAPowerCutAndAnUnfinishedOneIsInvisible) {
  ASSERT_TRUE(put(*store, "new/directories/done", "content"));
  const std::unique_ptr<ObjectWriter> writer = store->create("new/directories/open", {0}, {}).value();
  ASSERT_TRUE(writer->write(as_bytes("half")));
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    const std::unique_ptr<io::MemFileSystem> crashed = fs.crash_clone(seed);
    const std::shared_ptr<ObjectStore> reopened = open(*crashed, StoreAccess::read_only);
    ASSERT_THAT(keys_of(*reopened), ElementsAre("new/directories/done")) << "seed " << seed;
    EXPECT_EQ(get(*reopened, "new/directories/done").value(), "content");
  }
}

TEST_F(Stores, WhatACrashHasStagedIsDeletedWithItsKeyOrAfterADay) {
  const std::unique_ptr<ObjectWriter> first = store->create("a/x", {0}, {}).value();
  const std::unique_ptr<ObjectWriter> second = store->create("b/x", {0}, {}).value();
  open(fs);
  EXPECT_EQ(staged_files(), 2);
  ASSERT_TRUE(store->remove("a/x", {}));
  EXPECT_EQ(staged_files(), 1);
  clock.advance({25 * 3'600'000L});
  open(fs);
  EXPECT_EQ(staged_files(), 0);
}

TEST_F(Stores, AnUnmountedVolumeIsNotAnEmptyStore) {
  ASSERT_TRUE(put(*store, "a/x", "content"));
  for (const bool keeps_mount_point : {false, true}) {
    const std::unique_ptr<ObjectWriter> writer = store->create("a/late", {0}, {}).value();
    ASSERT_TRUE(fs.rename("/mnt/archive", "/elsewhere"));
    if (keeps_mount_point) fs.create_directories("/mnt/archive").value();
    const Result<void> listed = store->list("", [](const ObjectInfo&) {}, {});
    for (const Error& error : {get(*store, "a/x").error(), put(*store, "a/y", "content").error(),
                               writer->commit().error(), store->remove("a/x", {}).error(), listed.error()}) {
      EXPECT_EQ(error.code, Errc::io);
      EXPECT_THAT(error.what, HasSubstr("volume is mounted"));
    }
    EXPECT_EQ(fs.exists("/mnt/archive").value(), keeps_mount_point);
    EXPECT_FALSE(fs.exists("/mnt/archive/a").value());
    ASSERT_TRUE(fs.remove_directory_tree("/mnt/archive"));
    ASSERT_TRUE(fs.rename("/elsewhere", "/mnt/archive"));
    EXPECT_EQ(get(*store, "a/x").value(), "content");
  }
}

TEST_F(Stores, AFullArchiveIsNotReportedAsAFullLogDirectory) {
  io::FaultyFileSystem faulty(fs);
  const std::shared_ptr<ObjectStore> failing = open(faulty);
  for (std::int64_t call = 1;; ++call) {
    faulty.arm({.fail_at = call, .sys_errno = ENOSPC});
    const Result<void> written = put(*failing, "a/b/x", "content");
    ASSERT_EQ(written.has_value(), !faulty.has_failed()) << "call " << call;
    if (written) break;
    EXPECT_EQ(written.error().code, Errc::io);
    EXPECT_EQ(written.error().sys_errno, 0);
    EXPECT_THAT(written.error().what, HasSubstr("No space left"));
    EXPECT_EQ(staged_files(), 0);
    const Result<std::string> content = get(*store, "a/b/x");
    EXPECT_TRUE(!content || *content == "content");
  }
}

TEST_F(Stores, AReaderCreatesAndChangesNothing) {
  const StoreEnvironment environment{.fs = &fs, .clock = &clock};
  EXPECT_EQ(open_directory_store({.root = "/new"}, environment, StoreAccess::read_only).error().code, Errc::invalid);
  EXPECT_EQ(open_directory_store({.root = "/new", .create_root = false}, environment).error().code, Errc::invalid);
  EXPECT_FALSE(fs.exists("/new").value());
  ASSERT_TRUE(put(*store, "x", "content"));
  const std::shared_ptr<ObjectStore> reader = open(fs, StoreAccess::read_only);
  EXPECT_FALSE(reader->remove("x", {}));
  EXPECT_FALSE(put(*reader, "y", "content"));
  EXPECT_THAT(keys_of(*reader), ElementsAre("x"));
}

TEST_F(Stores, AScriptedFaultComesBeforeOrAfterTheEffect) {
  FaultyStore faulty(store);
  faulty.add_rule({.call = StoreCall::write, .key_part = "before"});
  faulty.add_rule({.call = StoreCall::write, .fault = StoreFault::error_after, .key_part = "after", .skip = 1});
  EXPECT_FALSE(put(faulty, "before", "content"));
  EXPECT_THAT(keys_of(faulty), IsEmpty());
  EXPECT_TRUE(put(faulty, "after1", "content"));
  EXPECT_FALSE(put(faulty, "after2", "content"));
  EXPECT_TRUE(put(faulty, "before", "content"));
  EXPECT_THAT(keys_of(faulty), ElementsAre("after1", "after2", "before"));

  for (const StoreFault fault : {StoreFault::missing, StoreFault::truncated, StoreFault::corrupt}) {
    faulty.add_rule({.fault = fault});
  }
  EXPECT_EQ(get(faulty, "before").error().code, Errc::not_found);
  EXPECT_EQ(get(faulty, "before").value(), "con");
  EXPECT_NE(get(faulty, "before").value(), "content");
  faulty.set_unreachable(true);
  EXPECT_FALSE(faulty.remove("before", {}));
  faulty.heal();
  EXPECT_EQ(get(faulty, "before").value(), "content");
  EXPECT_EQ(faulty.injected_faults(), 6);
  EXPECT_EQ(faulty.calls(StoreCall::read), 4);
}

TEST_F(Stores, TheSameSeedGivesTheSameFaults) {
  ASSERT_TRUE(put(*store, "x", "content"));
  const auto outcomes = [&](std::uint64_t seed) {
    FaultyStore faulty(store, seed);
    faulty.set_rates({.error_before = 100, .missing = 100, .corrupt = 100});
    std::string all;
    for (int call = 0; call < 200; ++call) {
      const Result<std::string> content = get(faulty, "x");
      all += content ? *content : content.error().what;
    }
    EXPECT_NEAR(static_cast<double>(faulty.injected_faults()), 60, 25);
    return all;
  };
  EXPECT_EQ(outcomes(1), outcomes(1));
  EXPECT_NE(outcomes(1), outcomes(2));
}

}  // namespace cordwood::remote_log::stores_test
