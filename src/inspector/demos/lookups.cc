// How an offset or a time is found: the steps are those that the search tells of itself.
#include "inspector/demos/lookups.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "inspector/demos/example.h"
#include "inspector/demos/scripts.h"
#include "inspector/demos/stage.h"
#include "inspector/engine_values.h"
#include "storage/index/lookup_trace.h"
#include "storage/segment/segment.h"

namespace cordwood::inspector::demos {
namespace {

using Steps = std::vector<storage::LookupStep>;

// Above 8 KiB of file the engine asks the offset index; in a shorter one it reads all in one go.
constexpr FilePosition kAsInALargeSegment{16 * KiB};
constexpr ByteCount kFetch{1 * MiB};

// The demo's clock stands still during a call: microseconds are 0.
api::Lookup lookup_of(const Steps& steps, std::string says) {
  api::Lookup lookup;
  lookup.says = std::move(says);
  tell_steps(steps, lookup);
  return lookup;
}

// The steps up to the last one of `kind`, that one included.
Steps up_to(const Steps& steps, storage::LookupStepKind kind) {
  const auto last = std::find_if(steps.rbegin(), steps.rend(), [&](const storage::LookupStep& step) { return step.kind == kind; });
  return {steps.begin(), last.base()};
}

const storage::LookupStep* last_of(const Steps& steps, storage::LookupStepKind kind) {
  const auto last = std::find_if(steps.rbegin(), steps.rend(), [&](const storage::LookupStep& step) { return step.kind == kind; });
  return last == steps.rend() ? nullptr : &*last;
}

struct TimeSearch {
  Steps steps;
  std::optional<storage::FoundRecord> found;
};

Result<TimeSearch> search_time(const storage::PartitionLog& log, TimestampMs target) {
  storage::LookupTrace trace;
  TimeSearch search;
  search.found = TRY(log.find_by_timestamp(target, &trace));
  search.steps = trace.steps();
  return search;
}

}  // namespace

Result<OffsetSearch> search_offset(const storage::PartitionLog& log, Offset target) {
  OffsetSearch search;
  storage::LookupTrace fetch;
  const storage::ReadResult read = TRY(log.read({target, kFetch, true, storage::ReadLimit::log_end}, &fetch));
  search.as_taken = fetch.steps();
  const storage::CleaningView view = log.view_for_cleaning();
  const std::size_t at = storage::floor_segment(*view.segments, target);
  storage::LookupTrace within;
  const FilePosition end = std::max(kAsInALargeSegment, FilePosition{log.segments()[at].size.value});
  const std::optional<storage::BatchInfo> found = TRY((*view.segments)[at]->find_batch(target, end, &within));
  if (!found || found->position != read.range.position)
    return Error{Errc::invalid, "the index lookup and the scan found different batches"};
  search.batch = *found;
  search.by_index = up_to(search.as_taken, storage::LookupStepKind::segment);
  search.by_index.insert(search.by_index.end(), within.steps().begin(), within.steps().end());
  search.by_index.push_back(search.as_taken.back());
  return search;
}

Result<api::Demo> find_an_offset() {
  Stage stage("find_an_offset", "Find an offset", "How does the broker find an offset without reading the whole log?");
  stage.demo().settings = example_settings();
  const auto log = TRY(stage.open(kExamplePartition, example_options()));
  Offset wanted{9};
  const auto show = [&](std::string title, std::string does, std::string says, const Steps& steps) -> Result<void> {
    TRY(stage.show(std::move(title), std::move(does), says));
    stage.step().lookup = lookup_of(steps, std::move(says));
    stage.step().lookup->offset = wanted.value;
    return {};
  };
  using Kind = storage::LookupStepKind;

  TRY(append_example(stage, *log, 0, kExampleSizes.size()));
  TRY(stage.show("The question", fmt::format("append {} records", kExampleSizes.size()),
                 fmt::format("A consumer wants to read from offset {}. The log holds {} bytes in {} segments. Batches "
                             "vary in size, and no table lists every offset, so the broker has to search.",
                             wanted, log->size(), log->segments().size())));

  OffsetSearch search = TRY(search_offset(*log, wanted));
  TRY(show("Which segment?", "compare the offset with the base offsets",
           fmt::format("Each segment is named after its base offset. The broker picks the largest base offset that is "
                       "not greater than {}, which is {}. Only that segment can hold the record.",
                       wanted, *search.by_index[1].segment),
           up_to(search.by_index, Kind::segment)));

  const storage::LookupStep* start = last_of(search.by_index, Kind::start);
  const storage::LookupStep* scan = last_of(search.by_index, Kind::scan);
  const storage::LookupStep* probe = nullptr;
  for (const storage::LookupStep& step : search.by_index) {
    if (step.kind == Kind::offset_probe && step.hit) probe = &step;
  }
  if (start == nullptr || scan == nullptr || probe == nullptr) return Error{Errc::invalid, "the search did not use the index"};

  TRY(show(
      "Search the index", "search the offset index",
      fmt::format(
          "A binary search finds the last index entry at or below offset {}. That entry says that offset {} is in the "
          "batch at byte {}. The file stores it as {} -> {}, because index offsets are relative to the base offset.",
          wanted, *probe->offset, *probe->from, probe->offset->value - search.by_index[1].segment->value, *probe->from),
      up_to(search.by_index, Kind::offset_probe)));

  TRY(show("Jump to the position", fmt::format("read from byte {}", *start->from),
           fmt::format(
               "The index lets the broker skip the first {} bytes of the segment. Offset {} has no entry of its own, "
               "because the index has only one entry per index.interval.bytes. The broker scans forward from here.",
               *start->from, wanted),
           up_to(search.by_index, Kind::start)));

  TRY(show(
      "Scan the batch headers", "read batch headers",
      fmt::format("Each batch header gives the batch's last offset and its length. The batch at byte {} ends before "
                  "offset {}, so the broker skips its {} bytes, from {} to {}, without reading its records.",
                  *start->from, wanted, (search.batch.position - *start->from), *start->from, search.batch.position),
      up_to(search.by_index, Kind::scan)));

  TRY(show("Found", fmt::format("send the data from byte {}", search.batch.position),
           fmt::format("The batch at byte {} contains offset {}. The broker sends the file's bytes from that position "
                       "to the consumer unchanged. It does not decode any records.",
                       search.batch.position, wanted),
           search.by_index));

  TRY(show("A shortcut for small segments", "repeat the lookup as Cordwood runs it on this log",
           "The previous steps show the lookup in a segment of realistic size. This segment is small enough for a "
           "single read, so Cordwood skips the index and scans from the first batch. It finds the same batch.",
           search.as_taken));

  wanted = {7};
  search = TRY(search_offset(*log, wanted));
  start = last_of(search.by_index, Kind::start);
  TRY(show(
      "Before the first entry", "look up offset 7",
      fmt::format(
          "The index has no entry at or below offset {}, so the scan starts at byte {}, the beginning of the segment.",
          wanted, start == nullptr ? FilePosition{0} : *start->from),
      search.by_index));

  BatchToAppend three;
  three.size = 1200;  // wide enough in the drawing to label each record
  for (std::int64_t i = 0; i < 3; ++i) three.records.push_back(an_order(log->log_end_offset() + OffsetDelta{i}));
  stage.wait({2000});
  const storage::AppendResult appended = TRY(stage.append(*log, three));
  wanted = next(appended.base_offset);
  search = TRY(search_offset(*log, wanted));
  TRY(show("Inside a batch", fmt::format("append 1 batch of 3 records; look up offset {}", wanted),
           fmt::format("Offset {} is the second record of the batch at byte {}. The broker never splits a batch, which "
                       "may be compressed. It sends the whole batch, starting at offset {}, and the client discards "
                       "the records before the offset it requested.",
                       wanted, search.batch.position, search.batch.base_offset),
           search.by_index));

  wanted = {1000};
  storage::LookupTrace trace;
  const auto outside = log->read({wanted, kFetch, true, storage::ReadLimit::log_end}, &trace);
  if (outside) return Error{Errc::invalid, "an offset beyond the log end was found"};
  TRY(show("Out of range", fmt::format("look up offset {}", wanted),
           fmt::format("The lookup fails at its first check: offset {} is not between the log start offset ({}) and "
                       "the log end offset ({}). The client gets OFFSET_OUT_OF_RANGE. A fetch at exactly the log end "
                       "offset is valid, and waits for new records.",
                       wanted, log->log_start_offset(), log->log_end_offset()),
           trace.steps()));
  return std::move(stage.demo());
}

Result<api::Demo> find_by_time() {
  Stage stage("find_by_time", "Find by time", "How does the broker find the first record at or after a given time?");
  stage.demo().settings = example_settings();
  const auto log = TRY(stage.open(kExamplePartition, example_options()));
  TimestampMs wanted = at_second(31);
  const auto show = [&](std::string title, std::string does, std::string says, const Steps& steps) -> Result<void> {
    TRY(stage.show(std::move(title), std::move(does), says));
    stage.step().lookup = lookup_of(steps, std::move(says));
    stage.step().lookup->timestamp_ms = wanted.value;
    return {};
  };
  using Kind = storage::LookupStepKind;

  TRY(append_example(stage, *log, 0, kExampleSizes.size()));
  TRY(stage.show("The question", fmt::format("append {} records, one every 2 s", kExampleSizes.size()),
                 fmt::format("A consumer wants every record from t = {} s onward. No record has exactly that "
                             "timestamp. The broker has to find the offset of the first record at or after that time.",
                             seconds_of(wanted))));

  TimeSearch search = TRY(search_time(*log, wanted));
  const storage::LookupStep* segment = last_of(search.steps, Kind::segment);
  const storage::LookupStep* start = last_of(search.steps, Kind::start);
  const storage::LookupStep* scan = last_of(search.steps, Kind::scan);
  const storage::LookupStep* time_entry = nullptr;
  const storage::LookupStep* offset_entry = nullptr;
  for (const storage::LookupStep& step : search.steps) {
    if (step.kind == Kind::time_probe && step.hit) time_entry = &step;
    if (step.kind == Kind::offset_probe && step.hit) offset_entry = &step;
  }
  if (segment == nullptr || start == nullptr || scan == nullptr || time_entry == nullptr || offset_entry == nullptr || !search.found) {
    return Error{Errc::invalid, "the search did not use the indexes"};
  }

  TRY(show("Which segment?", "compare the time with each segment's largest timestamp",
           fmt::format("The broker checks the segments from oldest to newest and stops at the first one with a record "
                       "at or after t = {} s. That is segment {}, whose largest timestamp is t = {} s. Every record in "
                       "the older segments is too early.",
                       seconds_of(wanted), *segment->segment, seconds_of(*segment->timestamp)),
           up_to(search.steps, Kind::segment)));

  TRY(show("The time index", "search the time index",
           fmt::format("The time index maps timestamps to offsets. Its last entry at or before t = {} s is t = {} s, "
                       "offset {} (stored as {}, relative to the base offset). No record up to that offset has a later "
                       "timestamp, so the record we want comes after it.",
                       seconds_of(wanted), seconds_of(*time_entry->timestamp), *time_entry->offset,
                       time_entry->offset->value - segment->segment->value),
           up_to(search.steps, Kind::time_probe)));

  TRY(show("The offset index", "search the offset index",
           fmt::format("The time index gives an offset, not a position in the file. The broker looks up offset {} in "
                       "the offset index, which points to byte {}.",
                       *time_entry->offset, *offset_entry->from),
           up_to(search.steps, Kind::offset_probe)));

  TRY(show("Scan the batch headers", fmt::format("read batch headers from byte {}", *start->from),
           fmt::format("Each batch header contains the batch's largest timestamp. The broker reads {} headers and "
                       "stops at the first batch with a timestamp at or after the requested time.",
                       scan->batches),
           up_to(search.steps, Kind::scan)));

  TRY(show("The record", "read the records in the batch",
           fmt::format("A batch can hold several records, so the broker checks their timestamps one by one. The result "
                       "is offset {}, with timestamp t = {} s. It is the first record at or after t = {} s.",
                       search.found->offset, seconds_of(search.found->timestamp), seconds_of(wanted)),
           search.steps));

  wanted = at_second(0);
  search = TRY(search_time(*log, wanted));
  TRY(show("Before the first record", fmt::format("look up t = {} s", seconds_of(wanted)),
           fmt::format("Every record is later than this time, so the result is the first record in the log, offset {}.",
                       search.found ? search.found->offset : Offset{-1}),
           search.steps));

  wanted = at_second(60);
  search = TRY(search_time(*log, wanted));
  TRY(show("After the last record", fmt::format("look up t = {} s", seconds_of(wanted)),
           "No segment has a record at or after this time. The broker responds with offset -1, which means that no "
           "record was found.",
           search.steps));
  return std::move(stage.demo());
}

}  // namespace cordwood::inspector::demos
