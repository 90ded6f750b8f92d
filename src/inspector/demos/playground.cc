#include "inspector/demos/playground.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "inspector/demos/example.h"
#include "inspector/demos/lookups.h"
#include "inspector/demos/playground_settings.h"
#include "inspector/demos/playground_steps.h"
#include "inspector/demos/stage.h"
#include "inspector/engine_values.h"
#include "inspector/views/views.h"

namespace cordwood::inspector::demos {
namespace {

// The clock counts nanoseconds in 64 bits, and the engine adds file.delete.delay.ms to it.
static_assert(kStart.value + static_cast<std::int64_t>(kMaxPlaygroundSteps + 1) * kMaxPlaygroundWait.value +
                  kMaxPlaygroundRecords * kMaxPlaygroundPause.value <
              INT64_MAX / 1'000'000);

constexpr std::size_t kMaxEngineLogLines = 10;

struct StepReport {
  std::string title;
  std::string does;
  std::string says;
  std::optional<api::Lookup> lookup;
};

// "2.5 s"
std::string seconds_text(DurationMs time) {
  return fmt::format("{} s", static_cast<double>(time.value) / 1000);
}

std::string describe_append(const AppendStep& step) {
  std::string text =
      fmt::format("append {} of {}", count_of(step.count, "record"), count_of(step.value_size.value, "byte"));
  if (step.count > 1 && step.records_per_batch > 1) {
    text += fmt::format(", {} per batch", std::min(step.count, step.records_per_batch));
  }
  if (step.codec != record::Codec::none) text += fmt::format(", {}", record::to_string(step.codec));
  return text;
}

BatchToAppend playground_batch(const AppendStep& step, Offset base_offset, std::int64_t count) {
  BatchToAppend batch;
  batch.codec = step.codec;
  for (std::int64_t i = 0; i < count; ++i) {
    std::string value = step.text.value_or(fmt::format("#{}", base_offset.value + i));
    value.resize(static_cast<std::size_t>(step.value_size.value), '.');
    batch.records.push_back({std::nullopt, std::move(value)});
  }
  return batch;
}

// Runs steps on one log. The stage must outlive it.
class StepRunner {
 public:
  StepRunner(Stage& stage, std::shared_ptr<storage::PartitionLog> log, DurationMs retention_check_interval)
      : stage_(stage), log_(std::move(log)), check_interval_(retention_check_interval) {}

  Result<StepReport> operator()(const AppendStep& step) {
    const Offset first = log_->log_end_offset();
    std::int64_t deleted = 0;
    std::string rejection;
    for (std::int64_t left = step.count; left > 0 && rejection.empty(); left -= step.records_per_batch) {
      deleted += TRY(pass_time(step.pause));
      const std::int64_t count = std::min(left, step.records_per_batch);
      ByteVector batch = make_batch(playground_batch(step, log_->log_end_offset(), count), stage_.clock.now());
      const storage::AppendResult result = log_->append_as_leader(batch, {0}, storage::AppendOrigin::client);
      if (result.fault == storage::AppendFault::record_list_too_large) {
        rejection = fmt::format(
            "A batch of {} bytes was rejected with RECORD_LIST_TOO_LARGE, because it is larger than segment.bytes. ",
            batch.size());
      } else if (result.fault != storage::AppendFault::none) {
        return result.error.value_or(Error{Errc::io, "the playground's log rejected a batch"});
      }
      log_->set_high_watermark(log_->settled_end());
    }
    const Offset end = log_->log_end_offset();
    const std::string appended = end == first ? "" : fmt::format("Appended {}. ", offsets_text(first, end));
    return StepReport{"Append", describe_append(step), appended + rejection + describe_log(deleted)};
  }

  Result<StepReport> operator()(const WaitStep& step) {
    const std::int64_t deleted = TRY(pass_time(step.time));
    return StepReport{"Time passes", "advance the clock by " + seconds_text(step.time), describe_log(deleted)};
  }

  Result<StepReport> operator()(const OffsetLookupStep& step) {
    api::LookupQuery query;
    query.offset = step.offset.value;
    api::Lookup lookup = TRY(look_up(query));
    if (lookup.found) TRY(show_index_search(step.offset, lookup));
    return StepReport{"Lookup by offset", fmt::format("look up offset {}", step.offset), lookup.says, lookup};
  }

  Result<StepReport> operator()(const TimeLookupStep& step) {
    api::LookupQuery query;
    query.timestamp_ms = kStart.value + step.since_start.value;
    const api::Lookup lookup = TRY(look_up(query));
    return StepReport{"Lookup by time", "look up t = " + seconds_text(step.since_start), lookup.says, lookup};
  }

 private:
  TimestampMs first_check_after(TimestampMs time) const {
    return {kStart.value + ((time.value - kStart.value) / check_interval_.value + 1) * check_interval_.value};
  }

  // Advances the clock and runs the retention checks on the way. Returns how many segments they deleted.
  Result<std::int64_t> pass_time(DurationMs time) {
    const TimestampMs end{stage_.clock.now().value + time.value};
    std::size_t deleted = 0;
    TimestampMs check = first_check_after(stage_.clock.now());
    while (check <= end) {
      stage_.at(check);
      deleted += TRY(log_->apply_retention(check)).size();
      if (first_check_after(check) > end) break;
      // A year can hold billions of checks. None has any effect until the oldest segment expires, so skip to then.
      const std::vector<storage::RetentionVerdict> verdicts = TRY(log_->explain_retention(check));
      const std::optional<TimestampMs> expiry = verdicts.front().goes_at;
      if (!expiry || *expiry > end) break;
      check = first_check_after(std::max(check, TimestampMs{expiry->value - 1}));
    }
    stage_.at(end);
    TRY(log_->remove_retired_files());
    return static_cast<std::int64_t>(deleted);
  }

  std::string describe_log(std::int64_t deleted_segments) const {
    const std::string deletion = fmt::format("Retention deleted {}, and the log starts at offset {}. ",
                                             count_of(deleted_segments, "segment"), log_->log_start_offset());
    return fmt::format("{}The log holds {} in {}.", deleted_segments > 0 ? deletion : "",
                       count_of(log_->size().value, "byte"),
                       count_of(static_cast<std::int64_t>(log_->segment_list()->size()), "segment"));
  }

  Result<api::Lookup> look_up(const api::LookupQuery& query) const {
    PartitionAt at;
    at.partition = log_->partition();
    at.log = log_;
    api::Lookup lookup = TRY(view_lookup(at, query, stage_.clock));
    lookup.page_faults.reset();  // they differ from one replay to the next
    return lookup;
  }

  // The engine skips the index of a small segment, which would hide the effect of index.interval.bytes.
  Result<void> show_index_search(Offset offset, api::Lookup& lookup) const {
    const OffsetSearch search = TRY(search_offset(*log_, offset));
    if (std::ranges::count(search.as_taken, storage::ScanStart::one_window, &storage::LookupStep::why) == 0) return {};
    api::Lookup indexed;
    tell_steps(search.by_index, indexed);
    lookup.steps = std::move(indexed.steps);
    lookup.bytes_read = indexed.bytes_read;
    lookup.reads = indexed.reads;
    lookup.says +=
        " The steps below use the index, as in a segment of realistic size. A broker would scan a segment this small"
        " in one read.";
    return {};
  }

  Stage& stage_;
  const std::shared_ptr<storage::PartitionLog> log_;
  const DurationMs check_interval_;
};

std::vector<std::string> engine_log_since(const MemoryLogger& logger, std::size_t first_line) {
  std::vector<std::string> lines = logger.lines();
  lines.erase(lines.begin(), lines.begin() + static_cast<std::ptrdiff_t>(first_line));
  if (lines.size() > kMaxEngineLogLines) {
    const std::size_t omitted = lines.size() - (kMaxEngineLogLines - 1);
    lines.resize(kMaxEngineLogLines);
    lines.back() = fmt::format("({} more lines)", omitted);
  }
  return lines;
}

}  // namespace
}  // namespace cordwood::inspector::demos

namespace cordwood::inspector {

Result<api::Playground> replay_playground(const api::PlaygroundQuery& query) {
  demos::PlaygroundSettings settings = TRY(demos::read_playground_settings(query));
  const std::vector<demos::PlaygroundStep> steps = TRY(demos::parse_playground_steps(query.steps.value_or("")));

  demos::Stage stage("playground", "Playground", "");
  stage.logger.set_minimum(Severity::debug);  // most rolls are logged at this level
  storage::OpenOptions options;
  options.last_stop = storage::StopKind::clean;
  options.config = settings.log;
  demos::StepRunner runner(stage, TRY(stage.open(demos::kExamplePartition, options)),
                           settings.retention_check_interval);

  api::Playground playground;
  playground.starts_ms = demos::kStart.value;
  playground.settings = std::move(settings.shown);
  demos::StepReport report{"An empty partition", "create the partition's log", "The log has one empty segment."};
  std::size_t first_log_line = stage.logger.lines().size();
  for (const demos::PlaygroundStep& step : steps) {
    // A snapshot reads every file, so only the states before and after the last step get one.
    if (&step == &steps.back()) {
      TRY(stage.show(report.title, report.does, report.says));
      playground.previous = std::move(stage.step());
      first_log_line = stage.logger.lines().size();
    }
    report = TRY(std::visit(runner, step));
    playground.history.push_back(report.does);
  }
  playground.engine_log = demos::engine_log_since(stage.logger, first_log_line);
  TRY(stage.show(report.title, report.does, report.says));
  playground.current = std::move(stage.step());
  playground.current.lookup = std::move(report.lookup);
  return playground;
}

}  // namespace cordwood::inspector
