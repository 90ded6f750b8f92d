// What is left of records after a kill and after a power cut, and what the next start makes of it.
#include <fmt/format.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "inspector/demos/example.h"
#include "inspector/demos/scripts.h"
#include "inspector/demos/stage.h"
#include "storage/checkpoint_file.h"

namespace cordwood::inspector::demos {
namespace {

using LogPointer = std::shared_ptr<storage::PartitionLog>;

// Of the outcomes that a power cut may have, one is looked for that shows a torn batch.
constexpr std::uint64_t kMostSeeds = 2000;

io::Path checkpoint_path() { return io::join(kLogDirectory, storage::kRecoveryPointCheckpoint); }

// What a broker does each minute, and when a segment was closed: all that was written goes to the disk, and the file says so.
Result<void> flush_and_checkpoint(Stage& stage, storage::PartitionLog& log) {
  TRY(log.flush());
  return storage::write_offset_checkpoint(stage.fs(), checkpoint_path(), {{log.partition(), log.recovery_point_to_checkpoint()}});
}

Result<Offset> recovery_checkpoint(Stage& stage) {
  const storage::OffsetsByPartition offsets = TRY(storage::read_offset_checkpoint(stage.fs(), checkpoint_path()));
  const auto at = offsets.find(kExamplePartition);
  return at == offsets.end() ? Offset{0} : at->second;
}

void end_process(Stage& stage, LogPointer& log) {
  log->close_abruptly();
  stage.forget_logs();
  log.reset();
}

Result<api::DemoLog> look_at_disk(Stage& stage) {
  return look_at_files(stage.fs(), stage.directory_of(kExamplePartition), kExamplePartition, TRY(recovery_checkpoint(stage)));
}

Result<LogPointer> start_again(Stage& stage, storage::RecoveryReport& report) {
  storage::OpenOptions options = example_options();
  options.last_stop = storage::StopKind::unclean;
  options.recovery_point_checkpoint = TRY(recovery_checkpoint(stage));
  options.high_watermark_checkpoint = options.recovery_point_checkpoint;
  LogPointer log = TRY(stage.open(kExamplePartition, options, &report));
  log->set_high_watermark(log->log_end_offset());
  return log;
}

// The machine loses its power: a disk that holds what was synced, and of the rest just so much that the last batch is torn.
Result<void> cut_power(Stage& stage, Offset log_end) {
  for (std::uint64_t seed = 1; seed <= kMostSeeds; ++seed) {
    std::unique_ptr<io::MemFileSystem> after = stage.disk->crash_clone(seed);
    const auto left = look_at_files(*after, stage.directory_of(kExamplePartition), kExamplePartition, {0});
    if (!left || left->segments.empty()) continue;
    if (left->log_end != log_end.value || left->segments.back().torn_bytes == 0) continue;
    stage.disk = std::move(after);
    return {};
  }
  return Error{Errc::invalid, "none of the simulated power failures left a partly written batch"};
}

std::string list_of_files(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + name;
  return text.empty() ? "none" : text;
}

std::vector<api::Fact> facts_of(const storage::RecoveryReport& report) {
  std::vector<api::Fact> facts{
      fact("segments checked", report.segments_recovered, "the recovery report"),
      fact("bytes truncated", report.bytes_cut, "the recovery report"),
      fact("files rebuilt", list_of_files(report.rebuilt_files), "the recovery report"),
  };
  for (const storage::RecoveryVerdict& verdict : report.verdicts)
    facts.push_back(fact("finding", storage::describe(verdict), verdict.file));
  return facts;
}

}  // namespace

Result<api::Demo> crash_and_recovery() {
  Stage stage("crash_and_recovery", "Crash and recovery", "What is lost when a broker crashes or loses power?");
  stage.demo().settings = example_settings();
  LogPointer log = TRY(stage.open(kExamplePartition, example_options()));
  const auto show_disk = [&](std::string title, std::string does, std::string says) -> Result<void> {
    TRY(stage.show(std::move(title), std::move(does), std::move(says)));
    stage.step().logs.push_back(TRY(look_at_disk(stage)));
    stage.step().facts.push_back(fact("checkpoint", TRY(recovery_checkpoint(stage)), storage::kRecoveryPointCheckpoint));
    return {};
  };

  TRY(append_example(stage, *log, 0, 6));
  TRY(stage.show(
      "Acknowledged, not yet on disk", "append 6 records",
      fmt::format("The broker has acknowledged all {}, but they may exist only in the page cache, the operating "
                  "system's file cache in memory. By default, a broker does not wait for the disk. The recovery point "
                  "is the offset below which every record is known to be on disk, and it is still {}.",
                  count_of(log->log_end_offset().value, "record"), log->recovery_point())));

  TRY(flush_and_checkpoint(stage, *log));
  const Offset written = TRY(recovery_checkpoint(stage));
  TRY(stage.show(
      "Flushed to disk", "flush; write the checkpoint",
      fmt::format("A flush (fsync) has written all {} to disk. For the next startup, the broker updates {}, which now "
                  "contains {}. That value is one less than the recovery point on purpose: the segment's index files "
                  "are not flushed yet, so the segment must be checked again after a crash.",
                  count_of(log->recovery_point().value, "record"), storage::kRecoveryPointCheckpoint, written),
      {fact("recovery point", log->recovery_point(), "the log"),
       fact("checkpoint", written, storage::kRecoveryPointCheckpoint)}));

  TRY(append_example(stage, *log, 6, 9));
  TRY(stage.show("More unflushed records", "append 3 records",
                 fmt::format("Offsets {} to {} went into a new segment. They are acknowledged too, but they have not "
                             "been flushed, so the recovery point is still {}.",
                             6, log->log_end_offset().value - 1, log->recovery_point())));

  std::unique_ptr<io::MemFileSystem> after = stage.disk->process_crash_clone();
  end_process(stage, log);
  stage.disk = std::move(after);
  TRY(show_disk("The broker is killed", "kill -9", ""));
  stage.step().says = fmt::format(
      "The broker process is gone, but the operating system and its page cache are still running, so all {} records "
      "survive. The broker had no chance to trim its index files or to write the file that marks a clean shutdown.",
      stage.step().logs[0].log_end);

  storage::RecoveryReport report;
  log = TRY(start_again(stage, report));
  TRY(stage.show("Recovery after the kill", "open the log",
                 fmt::format("The broker finds no clean shutdown marker, so it recovers the log. It verifies every "
                             "batch in the {} with data beyond the checkpoint and rebuilds the indexes there. Any "
                             "older segments are trusted without a check. Nothing was lost: the log end offset is {}.",
                             count_of(report.segments_recovered, "segment"), log->log_end_offset()),
                 facts_of(report)));

  TRY(flush_and_checkpoint(stage, *log));
  TRY(append_example(stage, *log, 9, 11));
  TRY(stage.show("Writing continues", "flush; append 2 records",
                 fmt::format("Every record below offset {} is on disk. Offsets {} and {} are acknowledged, but they "
                             "exist only in the page cache.",
                             log->recovery_point(), log->log_end_offset().value - 2, log->log_end_offset().value - 1)));

  const Offset acknowledged = log->log_end_offset();
  end_process(stage, log);
  TRY(cut_power(stage, {acknowledged.value - 1}));
  TRY(show_disk("The power fails", "cut the power", ""));
  {
    const api::DemoLog& disk = stage.step().logs[0];
    stage.step().says = fmt::format(
        "A power failure loses the page cache. The operating system had written only part of it to disk. The first of "
        "the two records is complete, but the second is a torn write: {} bytes that fail the length or checksum test "
        "for a batch.",
        disk.segments.back().torn_bytes);
  }

  report = {};
  log = TRY(start_again(stage, report));
  TRY(stage.show("The torn write is truncated", "open the log",
                 fmt::format("Recovery finds the invalid batch and no readable data after it, so it truncates those {} "
                             "bytes. The log end offset is now {}. The broker has lost {} that it had acknowledged.",
                             report.bytes_cut, log->log_end_offset(),
                             count_of(acknowledged.value - log->log_end_offset().value, "record")),
                 facts_of(report)));

  TRY(stage.append(*log, one_order(log->log_end_offset(), 650)));
  TRY(stage.show(
      "An offset is reused", "append 1 record",
      fmt::format(
          "The new record gets offset {}, the offset that the lost record had. Kafka's usual protection against this "
          "loss is replication with acks=all, because several machines rarely lose their page caches at the same time.",
          log->log_end_offset().value - 1)));

  storage::LogConfig careful = log->config();
  careful.flush_messages = 1;
  log->update_config(careful);
  TRY(stage.append(*log, one_order(log->log_end_offset(), 400)));
  TRY(stage.show("Flushing every record", "set flush.messages to 1; append 1 record",
                 fmt::format("The other protection is flush.messages=1. The broker then acknowledges a record only "
                             "after it is on disk, so the recovery point has advanced to {} with this append. The cost "
                             "is one fsync per append, although concurrent appends can share one.",
                             log->recovery_point())));

  const Offset durable = log->log_end_offset();
  TRY(storage::write_offset_checkpoint(stage.fs(), checkpoint_path(), {{log->partition(), log->recovery_point_to_checkpoint()}}));
  after = stage.disk->crash_clone(1);
  end_process(stage, log);
  stage.disk = std::move(after);
  report = {};
  log = TRY(start_again(stage, report));
  TRY(stage.show("Another power failure", "cut the power; open the log",
                 fmt::format("This time nothing is lost, because every acknowledged record was already on disk. The "
                             "log end offset is still {}, and {} bytes were truncated.",
                             durable, report.bytes_cut),
                 facts_of(report)));
  if (log->log_end_offset() != durable) return Error{Errc::corrupt, "a flushed record was lost"};
  return std::move(stage.demo());
}

}  // namespace cordwood::inspector::demos
