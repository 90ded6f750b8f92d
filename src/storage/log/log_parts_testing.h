// A test fixture with the parts of one log on an in-memory disk whose calls can be traced, failed and observed.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "io/faulty_file_system.h"
#include "storage/directory_files.h"
#include "storage/log/log_parts.h"
#include "storage/log_testing.h"
#include "storage/recovery/log_loader.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage::testing_support {

class LogPartsTest : public testing::Test {
 protected:
  LogPartsTest() {
    world.fs = &disk;
    load();
  }

  void load() {
    log.reset();
    RecoveryReport report;
    LoadedLog loaded = load_log(world.environment(), kDirectory, options, report).value();
    log = std::make_unique<LogParts>(world.environment(), TopicPartition{"t", PartitionId{0}}, kDirectory, options,
                                     std::move(loaded));
    commit();
    disk.clear_trace();
  }
  void close() { log->flusher.close_cleanly().value(); }
  void commit() { log->ledger.advance_high_watermark(end()); }
  Offset end() const { return log->segments.end().offset; }
  LogState state() const { return log->context.lifecycle().state(); }

  AppendResult add(const BatchSpec& spec = {}, DueFlush due_flush = DueFlush::by_append) {
    ByteVector batch = make_batch(spec);
    return log->appender.append_as_leader(batch, LeaderEpoch{0}, AppendOrigin::client, {}, due_flush);
  }
  AppendResult add_abort_marker(std::int64_t producer_id) {
    ByteVector batch = make_marker(producer_id, 0, true);
    return log->appender.append_as_leader(batch, LeaderEpoch{0}, AppendOrigin::coordinator, {}, DueFlush::by_append);
  }
  void add_aborted_transaction(std::int64_t producer_id) {
    add({.producer_id = producer_id, .transactional = true});
    add_abort_marker(producer_id);
    commit();
  }
  // Adds closed segments of one record each.
  void add_segments(int count) {
    for (int i = 0; i < count; ++i) {
      add();
      log->appender.roll().value();
    }
    commit();
  }

  static io::Path path(std::int64_t base, std::string_view suffix) {
    return io::join(kDirectory, segment_file_name(Offset{base}, suffix));
  }
  bool exists(const io::Path& file) const { return world.memory->exists(file).value(); }
  std::vector<std::int64_t> bases() const {
    std::vector<std::int64_t> offsets;
    for (const SegmentInfo& segment : log->segments.describe()) offsets.push_back(segment.base_offset.value);
    return offsets;
  }
  // The position of the first traced call that starts with `call`, or -1.
  std::ptrdiff_t traced(const std::string& call) const {
    const std::vector<std::string> calls = disk.trace();
    const auto found = std::ranges::find_if(calls, [&](const std::string& line) { return line.starts_with(call); });
    return found == calls.end() ? -1 : found - calls.begin();
  }

  World world;
  io::FaultyFileSystem disk{*world.memory};
  OpenOptions options = small_segments();
  std::unique_ptr<LogParts> log;
};

}  // namespace cordwood::storage::testing_support
