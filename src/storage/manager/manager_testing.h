// The lower parts of a log manager on two in-memory log directories, /d0 and /d1, for the tests of the other parts.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "base/executor.h"
#include "io/faulty_file_system.h"
#include "storage/log_testing.h"
#include "storage/manager/checkpoint_writer.h"
#include "storage/manager/loading/pending_logs.h"
#include "storage/manager/log_directories.h"
#include "storage/manager/log_registry.h"
#include "storage/manager/maintenance/background_tasks.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage::manager_testing {

inline TopicPartition partition_of(std::string topic) {
  return {std::move(topic), PartitionId{0}};
}

inline PendingLogPtr make_pending_log(const std::string& topic, std::size_t directory = 0) {
  auto log = std::make_shared<PendingLog>();
  log->partition = partition_of(topic);
  log->directory = directory;
  log->log_dir = "/d" + std::to_string(directory);
  log->name = log->partition.to_string();
  return log;
}

struct ManagerParts {
  ManagerParts() {
    directories->set_evictor([this](std::size_t directory) { registry.evict(directory); });
  }

  // Opens a log with small segments, without registering it.
  RegisteredLog open_log(const std::string& topic, std::size_t directory = 0) {
    const io::Path path = io::join(directories->path(directory), topic + "-0");
    return {PartitionLog::open(env, path, partition_of(topic), testing_support::small_segments()).value(), directory};
  }
  // Opens and registers a log, and appends `batches` batches of one record. Two of them fill a segment.
  std::shared_ptr<PartitionLog> add_log(const std::string& topic, std::size_t directory = 0, int batches = 0) {
    const RegisteredLog entry = open_log(topic, directory);
    EXPECT_TRUE(registry.add(entry));
    for (int i = 0; i < batches; ++i) testing_support::append(*entry.log, {.value_size = 400});
    return entry.log;
  }
  OffsetsByPartition read_checkpoint(std::size_t directory, const char* name) {
    return read_offset_checkpoint(fs, io::join(directories->path(directory), name)).value();
  }
  bool exists(const io::Path& path) { return world.memory->exists(path).value(); }
  // Makes every call of these kinds fail from here on.
  void fail(io::FileCall calls, int sys_errno) {
    fs.arm({.counted = calls, .fail_at = 1, .repeat = io::Fault::Repeat::from_then_on, .sys_errno = sys_errno});
  }
  // Moves the clock and runs the background tasks that are due.
  void advance(DurationMs by) {
    world.clock.advance(by);
    executor.run_ready();
  }

  testing_support::World world;
  io::FaultyFileSystem fs{*world.memory};
  LogEnvironment env{&fs, &world.clock, &world.random, &world.logger, std::make_shared<OpenFiles>(100)};
  std::unique_ptr<LogDirectories> directories = LogDirectories::open(env, {"/d0", "/d1"}).value();
  LogRegistry registry{2};
  PendingLogs pending{2};
  CheckpointWriter checkpoints{fs, *directories, registry, pending};
  ManualExecutor executor{world.clock};
  BackgroundTasks tasks{world.clock};
};

}  // namespace cordwood::storage::manager_testing
