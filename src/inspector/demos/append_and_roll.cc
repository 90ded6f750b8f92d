// Where records go: to the end of the active segment, and what makes a new one.
#include <fmt/format.h>

#include <utility>

#include "inspector/demos/example.h"
#include "inspector/demos/scripts.h"
#include "inspector/demos/stage.h"

namespace cordwood::inspector::demos {

Result<api::Demo> append_and_roll() {
  Stage stage("append_and_roll", "Append and roll", "Where is a record stored, and when does a new segment start?");
  stage.demo().settings = example_settings();
  const storage::LogConfig config = example_options().config;
  const auto log = TRY(stage.open(kExamplePartition, example_options()));
  const auto active = [&] { return log->segments().back(); };
  const auto last_batch = [&]() -> const api::DemoBatch& { return stage.step().logs[0].segments.back().batches.back(); };

  TRY(stage.show(
      "An empty partition", "create the partition's log",
      fmt::format("A partition is a directory, and its log is a sequence of segments. Each segment has a .log file for "
                  "the records and two index files. The files are named after the segment's base offset, the offset of "
                  "its first record. This first segment is empty, and its base offset is {}.",
                  active().base_offset)));

  TRY(append_example(stage, *log, 0, 1));
  TRY(stage.show("The first record", "append 1 record",
                 fmt::format("Records are stored in batches. This batch holds one record and takes {} bytes at the "
                             "start of the .log file. The broker gave the record offset 0. The log end offset, which "
                             "is the offset that the next record will get, is now {}.",
                             active().size, log->log_end_offset())));

  TRY(append_example(stage, *log, 1, 3));
  TRY(stage.show("An index entry", "append 2 records", ""));
  {
    const api::DemoSegment& segment = stage.step().logs[0].segments.back();
    stage.step().says = fmt::format(
        "The segment has grown by more than index.interval.bytes ({}), so the broker indexes the next batch. The "
        "offset index gets an entry that points to byte {} for offset {}, and the time index gets an entry too. The "
        "batches in between get no entry. This is called a sparse index, and it keeps the index files small.",
        config.index_interval_bytes, *segment.offset_index.back().position, segment.offset_index.back().offset);
  }

  TRY(append_example(stage, *log, 3, 6));
  TRY(stage.show("Nearly full", "append 3 records",
                 fmt::format("The newest segment is called the active segment. It holds {} bytes, and "
                             "internal.segment.bytes allows {}. The broker only appends to the end of it and never "
                             "changes a record in place.",
                             active().size, config.segment_bytes)));

  TRY(append_example(stage, *log, 6, 7));
  TRY(stage.show("A roll by size", "append 1 record", ""));
  stage.step().says = fmt::format(
      "The next batch has {} bytes and does not fit, because {} of {} bytes are already used. The broker closes the "
      "segment and starts a new one with base offset {}. This is called rolling. The closed segment gets a final time "
      "index entry for its newest timestamp, and its index files are trimmed to size.",
      last_batch().size_bytes, log->segments().front().size, config.segment_bytes, active().base_offset);

  TRY(append_example(stage, *log, 7, 9));
  TRY(stage.show("Index entries are relative", "append 2 records", ""));
  {
    const api::DemoSegment& segment = stage.step().logs[0].segments.back();
    const api::DemoIndexEntry& entry = segment.offset_index.back();
    stage.step().says = fmt::format(
        "Offset {} is at byte {} of segment {}. The index stores this offset as {}, its distance from the base offset. "
        "A relative offset fits in 4 bytes, and so does the position, so each entry takes only 8 bytes.",
        entry.offset, *entry.position, segment.base, entry.offset - segment.base);
    stage.step().facts = {
        fact("offset index entry", fmt::format("{} -> {}", entry.offset - segment.base, *entry.position), segment.files.front()),
        fact("time index entry",
             fmt::format("t={} -> {}", seconds_of({*segment.time_index.back().timestamp_ms}),
                         segment.time_index.back().offset - segment.base),
             segment.files.back())};
  }

  TRY(append_example(stage, *log, 9, 12));
  TRY(stage.show("Another roll", "append 3 records",
                 fmt::format("Segment {} is full and has rolled too. Each segment starts where the previous one ends, "
                             "so the file names alone show which segment holds an offset.",
                             log->segments()[1].base_offset)));

  TRY(append_example(stage, *log, 12, kExampleSizes.size()));
  TRY(stage.show(
      "Four segments", fmt::format("append {} records", kExampleSizes.size() - 12),
      fmt::format("The log now holds {} records in {} bytes. Its segments have the base offsets {}, {}, {} and {}. "
                  "Only the last segment is active; the others are closed.",
                  log->log_end_offset(), log->size(), log->segments()[0].base_offset, log->segments()[1].base_offset,
                  log->segments()[2].base_offset, log->segments()[3].base_offset)));

  stage.wait({2000});
  TRY(stage.append(*log, one_order(log->log_end_offset(), 300)));
  TRY(stage.show(
      "Room to spare", "append 1 record",
      fmt::format("The active segment holds {} bytes, well below the limit. Size alone would not roll it yet.",
                  active().size)));

  stage.wait({40'000});
  TRY(stage.show("An idle partition", "advance the clock by 40 s",
                 "No records arrive, and nothing changes. The active segment is now older than segment.ms, but no "
                 "timer rolls it. The broker checks that setting only when it appends a record."));

  TRY(stage.append(*log, one_order(log->log_end_offset(), 400)));
  TRY(stage.show("A roll by time", "append 1 record", ""));
  {
    const storage::SegmentInfo before = log->segments()[3];
    stage.step().says = fmt::format(
        "The first record of segment {} is more than segment.ms ({} s) older than the new record. The broker therefore "
        "starts segment {}, although the old segment holds only {} bytes. Retention deletes only whole segments, so a "
        "low-traffic topic needs these rolls for its old records to be deleted.",
        before.base_offset, config.segment_ms.value / 1000, active().base_offset, before.size);
  }
  return std::move(stage.demo());
}

}  // namespace cordwood::inspector::demos
