#include "storage/manager/log_provisioner.h"

#include <cerrno>
#include <thread>
#include <vector>

#include "storage/directory_files.h"
#include "storage/manager/log_move.h"
#include "storage/manager/manager_testing.h"

namespace cordwood::storage::log_provisioner_test {

using namespace manager_testing;

struct Provisioning : ManagerParts {
  static LogCleaner::Owner owner_without_logs() {
    LogCleaner::Owner owner;
    owner.logs = [] { return std::vector<LogCleaner::ManagedLog>(); };
    owner.directory_failed = [](std::size_t /*directory*/, const Error& why) { ADD_FAILURE() << why.message(); };
    return owner;
  }
  Result<std::shared_ptr<PartitionLog>> create(const std::string& topic) {
    return provisioner.get_or_create({partition_of(topic), Uuid{7, 7}, LogConfig()});
  }

  DiskSpaceMonitor space{env, ByteCount{0}, *directories, registry};
  LogWatcher watcher{world.logger, *directories, registry, space, tasks};
  PartitionDirectoryDeleter deleter{env, *directories, registry, pending, tasks};
  LogCleaner cleaner{env, {"/d0", "/d1"}, {}, owner_without_logs()};
  LogProvisioner provisioner{env, {*directories, registry, pending, checkpoints, cleaner, watcher, deleter}};
};

TEST(LogProvisioner, PendingLogsCountForPlacementAndAreNotReplaced) {
  Provisioning test;
  test.pending.assign({make_pending_log("loading", 0)});
  EXPECT_EQ(test.create("loading").error().what, "the log of loading-0 is still loading");
  EXPECT_EQ(test.create("new").value()->directory(), "/d1/new-0");
}

TEST(LogProvisioner, ACreationThatLacksDescriptorsIsOfferedAgain) {
  Provisioning test;
  test.fail(io::FileCall::open, EMFILE);
  EXPECT_FALSE(test.create("t"));
  test.fs.disarm();
  EXPECT_EQ(test.provisioner.take_creations_to_retry(), std::vector{partition_of("t")});
  EXPECT_EQ(test.create("t").value()->directory(), "/d0/t-0");
}

TEST(LogProvisioner, ALogWhoseDirectoryFailsDuringItsCreationIsNotServed) {
  Provisioning test;
  test.fs.before_each_call([&](io::FileCall call, const std::string& /*subject*/) {
    if (call == io::FileCall::create) test.directories->mark_offline(0, Error{Errc::io, "another log failed"});
  });
  EXPECT_EQ(test.create("t").error().code, Errc::closed);
  test.fs.before_each_call(nullptr);
  EXPECT_FALSE(test.registry.find(partition_of("t")));
  EXPECT_FALSE(test.exists("/d1/t-0"));
}

TEST(LogProvisioner, TheDirectoryOfAnotherTopicIsNotTouched) {
  Provisioning test;
  test.fs.create_directories("/d0/t-0").value();
  write_partition_metadata(test.fs, "/d0/t-0", Uuid{8, 8}).value();
  EXPECT_TRUE(test.create("t").error().what.contains("/d0/t-0 belongs to topic id"));
  EXPECT_EQ(test.fs.list("/d0/t-0").value().size(), 1U);
  EXPECT_FALSE(test.directories->is_offline(0));
}

TEST(LogProvisioner, AnOpenFileOnAFullNetworkDiskDoesNotTakeItOffline) {
  Provisioning test;
  test.create("t").value();
  test.fs.before_each_call([&](io::FileCall call, const std::string& /*subject*/) {
    if (call == io::FileCall::rename) test.fail(call, ENOSPC);
    if (call != io::FileCall::remove) return;
    test.world.fs->remove_directory_tree("/d0/t-0").value();
    testing_support::put(*test.world.fs, "/d0/t-0/.nfs0001", "x");
    test.fail(call, ENOTEMPTY);
  });
  EXPECT_TRUE(test.provisioner.remove(partition_of("t")));
  test.fs.before_each_call(nullptr);
  EXPECT_FALSE(test.directories->is_offline(0));
}

TEST(LogProvisioner, ABusySegmentOnAFullDiskIsNotLeftToANewTopic) {
  for (const bool frees_space : {true, false}) {
    Provisioning test;
    test.create("t").value();
    bool is_full = true;
    test.fs.before_each_call([&](io::FileCall call, const std::string& /*subject*/) {
      if (call == io::FileCall::rename && is_full) test.fail(call, ENOSPC);
      if (call != io::FileCall::remove) return;
      test.fail(call, EBUSY);
      is_full = !frees_space;
    });
    EXPECT_EQ(test.provisioner.remove(partition_of("t")).has_value(), frees_space);
    test.fs.before_each_call(nullptr);
    EXPECT_EQ(test.exists("/d0/t-0"), !frees_space);
    EXPECT_EQ(test.directories->is_offline(0), !frees_space);
  }
}

// Moves the log t-0 from /d0 to /d1, and takes /d1 offline during the first rename whose subject contains `trigger`.
Result<void> relocate_while_target_fails(Provisioning& test, PartitionLog& log, const std::string& trigger) {
  test.checkpoints.enable();
  LogCopy copy;
  copy.directory = "/d1/t-0.0123456789abcdef0123456789abcdef-future";
  TRY(log.copy_into(copy, ByteCount{1 * MiB}));
  test.fs.before_each_call([&](io::FileCall call, const std::string& subject) {
    if (call != io::FileCall::rename || !subject.contains(trigger)) return;
    test.directories->mark_offline(1, Error{Errc::io, "another log failed"});
  });
  Result<void> moved = test.provisioner.relocate(log.partition(), 1, copy);
  test.fs.before_each_call(nullptr);
  EXPECT_TRUE(test.directories->is_offline(1));
  return moved;
}

TEST(LogProvisioner, ALogStaysIfItsTargetFailsBeforeTheMove) {
  Provisioning test;
  const auto log = test.create("t").value();
  ASSERT_FALSE(relocate_while_target_fails(test, *log, "/d1/replication-offset-checkpoint"));
  EXPECT_EQ(log->directory(), "/d0/t-0");
  EXPECT_EQ(test.registry.directory_of(log->partition()), 0u);
  EXPECT_TRUE(log->flush());
}

TEST(LogProvisioner, ALogIsClosedIfItsTargetFailsDuringTheMove) {
  Provisioning test;
  const auto log = test.create("t").value();
  // The move succeeds, so that the broker records where the log's files are.
  ASSERT_TRUE(relocate_while_target_fails(test, *log, "-future"));
  EXPECT_FALSE(test.registry.find(log->partition()));
  EXPECT_EQ(test.registry.count_in(0) + test.registry.count_in(1), 0u);
  EXPECT_FALSE(log->flush());
}

TEST(LogProvisioner, ALateRemovalDoesNotHitANewLogWithTheSameName) {
  Provisioning test;
  const PendingLogPtr old_log = make_pending_log("t");
  test.fs.create_directories(old_log->path()).value();
  test.pending.assign({old_log});
  test.provisioner.remove(old_log->partition).value();
  EXPECT_FALSE(test.exists("/d0/t-0"));
  ASSERT_EQ(test.create("t").value()->directory(), "/d0/t-0");
  test.provisioner.finish_removal(old_log);
  EXPECT_TRUE(test.exists("/d0/t-0"));
}

TEST(LogProvisioner, AShutdownFinishesRemovalsThatWaitedForALoadingThread) {
  Provisioning test;
  const PendingLogPtr log = make_pending_log("t");
  test.fs.create_directories(log->path()).value();
  test.pending.assign({log});
  ASSERT_TRUE(test.pending.begin_attempt(log));
  test.provisioner.remove(log->partition).value();
  EXPECT_TRUE(test.exists("/d0/t-0"));
  EXPECT_TRUE(test.pending.end_attempt(log, nullptr));
  EXPECT_TRUE(test.provisioner.shut_down([] { return Result<void>(); }));
  EXPECT_FALSE(test.exists("/d0/t-0"));
  EXPECT_TRUE(test.pending.is_fully_loaded(0));
}

// The lookups run inside every file system call of a creation and a removal, so a lock held there would deadlock.
TEST(LogProvisioner, HoldsNoLockThatALookupNeedsDuringIo) {
  Provisioning test;
  test.pending.assign({make_pending_log("loading")});
  test.checkpoints.enable();
  const auto other = test.create("other").value();
  int lookups = 0;
  test.fs.before_each_call([&](io::FileCall /*call*/, const std::string& /*subject*/) {
    std::thread([&] {
      EXPECT_EQ(test.registry.find(partition_of("other")), other);
      EXPECT_TRUE(test.pending.find(partition_of("loading")));
      EXPECT_EQ(test.directories->describe().size(), 2u);
    }).join();
    ++lookups;
  });
  EXPECT_TRUE(test.create("t"));
  EXPECT_TRUE(test.provisioner.remove(partition_of("t")));
  EXPECT_TRUE(test.create("t"));
  test.fs.before_each_call(nullptr);
  EXPECT_GT(lookups, 10);
}

}  // namespace cordwood::storage::log_provisioner_test
