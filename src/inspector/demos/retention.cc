// What retention takes, when, and why something older or bigger than the settings want is still there.
#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "inspector/demos/example.h"
#include "inspector/demos/scripts.h"
#include "inspector/demos/stage.h"

namespace cordwood::inspector::demos {
namespace {

// One check, as log.retention.check.interval.ms repeats it; how many segments went. Files that were waiting for it long enough are
// deleted, as the broker does it meanwhile.
Result<std::int64_t> check_retention(Stage& stage, storage::PartitionLog& log) {
  TRY(log.remove_retired_files());
  return static_cast<std::int64_t>(TRY(log.apply_retention(stage.clock.now())).size());
}

std::int64_t newest_second(const storage::SegmentInfo& segment) { return seconds_of(segment.largest_timestamp); }

std::int64_t age_seconds(const Stage& stage, const storage::SegmentInfo& segment) {
  return seconds_of(stage.clock.now()) - newest_second(segment);
}

}  // namespace

Result<api::Demo> retention_by_time() {
  Stage stage("retention_by_time", "Retention by time", "When is an old record deleted?");
  storage::OpenOptions options = example_options();
  options.config.retention_ms = {30'000};
  options.config.retention_ms_source = storage::SettingSource::topic;
  options.config.file_delete_delay_ms = {5'000};
  const storage::LogConfig& config = options.config;
  const std::int64_t limit = config.retention_ms.value / 1000;
  stage.demo().settings = example_settings();
  stage.demo().settings.push_back(setting("retention.ms", config.retention_ms.value,
                                          "A segment is deleted when its newest record is older than this."));
  stage.demo().settings.push_back(
      setting("file.delete.delay.ms", config.file_delete_delay_ms.value,
              "How long the files of a deleted segment stay on disk with the suffix .deleted."));
  const auto log = TRY(stage.open(kExamplePartition, options));
  const auto segment = [&](std::size_t i) { return log->segments().at(i); };

  TRY(append_example(stage, *log, 0, kExampleSizes.size()));
  TRY(stage.show(
      "Four segments", fmt::format("append {} records, one every 2 s", kExampleSizes.size()),
      fmt::format("Retention deletes whole segments, never single records. A segment expires when its newest record is "
                  "older than retention.ms, which is {} s here. The newest record in segment {} was written at t = {} "
                  "s and is only {} s old, so nothing has expired yet.",
                  limit, segment(0).base_offset, newest_second(segment(0)), age_seconds(stage, segment(0)))));

  stage.at(at_second(newest_second(segment(0)) + limit));
  TRY(stage.show("Exactly at the limit", fmt::format("advance the clock to t = {} s", seconds_of(stage.clock.now())),
                 fmt::format("The newest record in segment {} is now exactly {} s old. It has to be more than {} s "
                             "old, so the segment is still kept.",
                             segment(0).base_offset, age_seconds(stage, segment(0)), limit)));

  stage.wait({1000});
  TRY(stage.show("Expired, but still there", "advance the clock by 1 s",
                 fmt::format("Segment {} has expired, but nothing happens yet. The broker checks retention only once "
                             "every log.retention.check.interval.ms, which is 5 minutes by default. Until then, "
                             "consumers can still read from offset {}.",
                             segment(0).base_offset, log->log_start_offset())));

  const std::int64_t first = TRY(check_retention(stage, *log));
  TRY(stage.show(
      "The retention check", "run the retention check",
      fmt::format(
          "The check deleted {}. The log start offset is now {}, and lower offsets can no longer be read. For now the "
          "segment's files are only renamed with the suffix .deleted, so that reads in progress can finish.",
          count_of(first, "segment"), log->log_start_offset())));

  stage.wait(config.file_delete_delay_ms);
  TRY(log->remove_retired_files());
  TRY(stage.show("The files are removed",
                 fmt::format("advance the clock by {} s", config.file_delete_delay_ms.value / 1000),
                 fmt::format("After file.delete.delay.ms, the broker removes the renamed files. Only now is the disk "
                             "space freed. The log starts at offset {}.",
                             log->log_start_offset())));

  stage.at(at_second(60));
  const Offset second_base = segment(0).base_offset;
  TRY(check_retention(stage, *log));
  TRY(stage.append(*log, one_order(log->log_end_offset(), 400)));
  TRY(stage.show(
      "A new record", "advance the clock to t = 60 s; run the retention check; append 1 record",
      fmt::format(
          "Segment {} has expired and been deleted too. The new record goes into the active segment, {}, whose largest "
          "timestamp becomes t = {} s. Every older record in that segment will now be kept as long as the new one.",
          second_base, log->segments().back().base_offset, newest_second(log->segments().back()))));

  stage.at(at_second(70));
  const std::int64_t second = TRY(check_retention(stage, *log));
  const storage::SegmentInfo left = segment(0);
  TRY(stage.show("The newest record decides",
                 fmt::format("advance the clock to t = {} s; run the retention check", seconds_of(stage.clock.now())),
                 ""));
  {
    const api::DemoRecord& oldest = stage.step().logs[0].segments.back().batches.front().records.front();
    stage.step().says = fmt::format(
        "The check deleted {}. Offset {} in segment {} was written at t = {} s, so it is more than {} s old. It is "
        "kept anyway, because the newest record in its segment is only {} s old. This is why a record can outlive "
        "retention.ms.",
        count_of(second, "segment"), oldest.offset, left.base_offset, seconds_of({oldest.timestamp_ms}), limit,
        age_seconds(stage, left));
  }

  stage.at(at_second(newest_second(left) + limit + 1));
  TRY(stage.show("The active segment expires",
                 fmt::format("advance the clock to t = {} s", seconds_of(stage.clock.now())),
                 fmt::format("No more records arrive. Segment {} is the active segment, but its newest record is {} s "
                             "old, so it has expired like any other.",
                             left.base_offset, age_seconds(stage, left))));

  TRY(check_retention(stage, *log));
  TRY(stage.show("An empty log", "run the retention check",
                 fmt::format("The broker first rolled a new, empty segment with base offset {}, and then deleted the "
                             "old one. The log is empty, but offsets never restart from 0. The log start offset and "
                             "the log end offset are both {}, and the next record will get that offset.",
                             log->segments().back().base_offset, log->log_end_offset())));
  return std::move(stage.demo());
}

Result<api::Demo> retention_by_size() {
  Stage stage("retention_by_size", "Retention by size", "How large can a partition grow?");
  storage::OpenOptions options = example_options();
  options.config.file_delete_delay_ms = {5'000};
  storage::LogConfig config = options.config;
  stage.demo().settings = example_settings();
  stage.demo().settings.push_back(setting(
      "retention.bytes", 6000, "The oldest segments are deleted as long as the partition stays at least this large."));
  stage.demo().settings.push_back(
      setting("file.delete.delay.ms", config.file_delete_delay_ms.value,
              "How long the files of a deleted segment stay on disk with the suffix .deleted."));
  const auto log = TRY(stage.open(kExamplePartition, options));
  const auto verdict_of = [&](Offset base) -> const api::SegmentVerdict& {
    const std::vector<api::SegmentVerdict>& verdicts = stage.step().logs[0].verdicts;
    return *std::find_if(verdicts.begin(), verdicts.end(), [&](const api::SegmentVerdict& one) { return one.base == base.value; });
  };

  TRY(append_example(stage, *log, 0, kExampleSizes.size()));
  TRY(stage.show("Without a limit", fmt::format("append {} records", kExampleSizes.size()),
                 fmt::format("The log holds {} bytes in {} segments. retention.bytes is {}, the default, which means "
                             "that there is no size limit.",
                             log->size(), log->segments().size(), config.retention_bytes)));

  config.retention_bytes = {6000};
  config.retention_bytes_source = storage::SettingSource::topic;
  log->update_config(config);
  const ByteCount first_size = log->segments().front().size;
  TRY(stage.show(
      "A limit", "set retention.bytes to 6000",
      fmt::format("The log holds {} bytes, more than retention.bytes ({}). The oldest segment is deleted only if the "
                  "rest of the log is still at least that large. Deleting segment 0 leaves {} bytes, so it will be "
                  "deleted. Deleting segment 6 as well would leave less than {}, so segment 6 is kept.",
                  log->size(), config.retention_bytes, log->size() - first_size, config.retention_bytes)));

  const ByteCount before = log->size();
  TRY(check_retention(stage, *log));
  TRY(stage.show(
      "The retention check", "run the retention check",
      fmt::format(
          "The log shrank from {} to {} bytes, which is still more than retention.bytes. Only whole segments are "
          "deleted, so the setting is the minimum that is kept, not a maximum. The log start offset is now {}.",
          before, log->size(), log->log_start_offset())));

  stage.wait(config.file_delete_delay_ms);
  TRY(log->remove_retired_files());
  TRY(stage.show("The files are removed",
                 fmt::format("advance the clock by {} s", config.file_delete_delay_ms.value / 1000), ""));
  stage.step().says = fmt::format(
      "After file.delete.delay.ms, the broker removes the .deleted files and the disk space is freed. Segment 6 is "
      "next. It can be deleted once another {} bytes have been written.",
      verdict_of({6}).goes_after_bytes.value_or(0));

  for (std::size_t size : {600, 600, 700}) TRY(stage.append(*log, one_order(log->log_end_offset(), size)));
  TRY(stage.show("The log grows", "append 3 records", ""));
  stage.step().says = fmt::format(
      "The log now holds {} bytes. Segment 6 is still kept, because without it the log would be {} bytes short of "
      "retention.bytes.",
      log->size(), verdict_of({6}).goes_after_bytes.value_or(0));

  TRY(stage.append(*log, one_order(log->log_end_offset(), 400)));
  TRY(stage.show(
      "Large enough", "append 1 record",
      fmt::format(
          "This record starts segment {}. At {} bytes, the log is now large enough for segment 6 to be deleted.",
          log->segments().back().base_offset, log->size())));

  TRY(check_retention(stage, *log));
  TRY(stage.show("The next check", "run the retention check",
                 fmt::format("The log is down to {} bytes. Under steady load, a partition holds retention.bytes, plus "
                             "up to one more segment, plus the data written between two checks. Plan disk space for "
                             "all three, and remember that the limit applies to each partition, not to the topic.",
                             log->size())));

  config.retention_bytes = {1};
  log->update_config(config);
  TRY(check_retention(stage, *log));
  TRY(stage.show(
      "The active segment is kept", "set retention.bytes to 1; run the retention check",
      fmt::format("Every closed segment has been deleted. Segment {} and its {} bytes are kept, because deleting it "
                  "would leave less than retention.bytes. A size limit above 0 never deletes the active segment.",
                  log->segments().back().base_offset, log->size())));
  return std::move(stage.demo());
}

}  // namespace cordwood::inspector::demos
