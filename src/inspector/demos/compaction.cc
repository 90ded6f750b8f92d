// What the cleaner leaves of a compacted topic: the newest record of each key, and a tombstone for a while.
#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "inspector/demos/scripts.h"
#include "inspector/demos/stage.h"
#include "storage/cleaner/cleanable.h"
#include "storage/cleaner/log_cleaner.h"

namespace cordwood::inspector::demos {
namespace {

const TopicPartition kAddresses{"addresses", PartitionId{0}};

storage::OpenOptions compacted_options() {
  storage::OpenOptions options;
  options.last_stop = storage::StopKind::clean;
  storage::LogConfig& config = options.config;
  config.segment_bytes = {400};
  config.segment_index_bytes = {400};
  config.index_interval_bytes = {150};
  config.cleanup_compact = true;
  config.cleanup_delete = false;
  config.cleanup_policy_source = storage::SettingSource::topic;
  config.min_cleanable_dirty_ratio = 0.3;
  config.delete_retention_ms = {60'000};
  config.file_delete_delay_ms = {0};
  return options;
}

// The engine's cleaner, for one log, run by hand.
class HandCleaner {
 public:
  HandCleaner(Stage& stage, std::shared_ptr<storage::PartitionLog> log)
      : stage_(stage), log_(std::move(log)), cleaner_(stage.environment(), {kLogDirectory}, options(), owner()) {}

  Result<storage::CleaningVerdict> verdict() {
    const storage::CleanableFacts facts = TRY(log_->cleanable_facts(cleaner_.checkpoint(0, log_->partition())));
    return storage::judge(facts, log_->config(), stage_.clock.now());
  }
  // Errors: invalid when nothing was due; that of the run.
  Result<storage::PassStatistics> run() {
    if (!cleaner_.clean_once()) return Error{Errc::invalid, "the cleaner found nothing to compact"};
    const std::optional<storage::CleanerStatus> status = cleaner_.status(log_->partition());
    if (!status || !status->last_run) return Error{Errc::invalid, "the cleaner has not run"};
    if (status->last_error) return *status->last_error;
    TRY(log_->remove_retired_files());
    return status->last_run->statistics;
  }
  std::optional<Offset> checkpoint() { return cleaner_.checkpoint(0, log_->partition()); }

 private:
  static storage::CleanerOptions options() {
    storage::CleanerOptions options;
    options.dedupe_buffer_size = {64 * KiB};
    options.io_buffer_size = {64 * KiB};
    return options;
  }
  storage::LogCleaner::Owner owner() {
    storage::LogCleaner::Owner owner;
    owner.logs = [this] { return std::vector<storage::LogCleaner::ManagedLog>{{log_, 0}}; };
    owner.directory_failed = [](std::size_t, const Error&) {};
    owner.wait = [](DurationNs) {};
    return owner;
  }

  Stage& stage_;
  const std::shared_ptr<storage::PartitionLog> log_;
  storage::LogCleaner cleaner_;
};

// What one has who reads the whole log into a table: the last value of each key, and no row for a tombstone.
std::vector<api::Fact> table_of(const api::DemoLog& log) {
  std::map<std::string, std::string> table;
  for (const api::DemoSegment& segment : log.segments) {
    for (const api::DemoBatch& batch : segment.batches) {
      for (const api::DemoRecord& record : batch.records) {
        if (record.value) {
          table[record.key.value_or("")] = *record.value;
        } else {
          table.erase(record.key.value_or(""));
        }
      }
    }
  }
  std::vector<api::Fact> facts;
  for (const auto& [key, value] : table)
    facts.push_back(fact("table: " + key, value, "the result of reading the log from the start"));
  return facts;
}

void add_verdict(api::DemoStep& step, const storage::CleaningVerdict& verdict) {
  step.facts.push_back(fact("dirty ratio", fmt::format("{:.2f}", verdict.dirty_ratio),
                            "the share of the bytes in closed segments that come after the cleaner's checkpoint"));
  step.facts.push_back(fact("decision", storage::explain(verdict), "min.cleanable.dirty.ratio"));
}

void add_run(api::DemoStep& step, const storage::PassStatistics& run) {
  step.facts.push_back(
      fact("records", fmt::format("{} of {} kept", run.records_kept, run.records_read), "the cleaner's statistics"));
  step.facts.push_back(
      fact("bytes", fmt::format("{} before, {} after", run.bytes_read, run.bytes_written), "the cleaner's statistics"));
  step.facts.push_back(fact("segments", fmt::format("{} before, {} after", run.segments_before, run.segments_after),
                            "the cleaner's statistics"));
}

// The first record that is a tombstone, in its batch.
std::optional<std::pair<api::DemoBatch, api::DemoRecord>> find_tombstone(const api::DemoLog& log) {
  for (const api::DemoSegment& segment : log.segments) {
    for (const api::DemoBatch& batch : segment.batches) {
      for (const api::DemoRecord& record : batch.records) {
        if (record.kind == api::RecordKind::tombstone) return std::pair(batch, record);
      }
    }
  }
  return std::nullopt;
}

}  // namespace

Result<api::Demo> compaction() {
  Stage stage("compaction", "Compaction", "Which records does a compacted topic keep?");
  const storage::OpenOptions options = compacted_options();
  const storage::LogConfig& config = options.config;
  stage.demo().settings = {
      setting("cleanup.policy", std::string("compact"), "Keeps the latest record for each key, however old it is."),
      setting("internal.segment.bytes", config.segment_bytes.value,
              "The broker starts a new segment when a batch would make the active segment larger than this. "
              "Real topics use segment.bytes, which must be at least 1 MiB."),
      setting("min.cleanable.dirty.ratio", fmt::format("{}", config.min_cleanable_dirty_ratio),
              "The cleaner runs when more than this share of the log has not been compacted yet."),
      setting("delete.retention.ms", config.delete_retention_ms.value,
              "How long a tombstone is kept after the first compaction that includes it."),
  };
  const auto log = TRY(stage.open(kAddresses, options));
  HandCleaner cleaner(stage, log);
  const auto put = [&](const std::string& key, std::optional<std::string> value) -> Result<void> {
    stage.wait({1000});
    BatchToAppend batch;
    batch.records = {{key, std::move(value)}};
    batch.size = 100;
    TRY(stage.append(*log, batch));
    return {};
  };
  const auto show = [&](std::string title, std::string does, std::string says) -> Result<void> {
    TRY(stage.show(std::move(title), std::move(does), std::move(says)));
    stage.step().facts = table_of(stage.step().logs[0]);
    return {};
  };

  TRY(put("anna", "Oak St"));
  TRY(put("bert", "Elm St"));
  TRY(put("anna", "Ash St"));
  TRY(put("cleo", "Low Rd"));
  TRY(show("A topic as a table", "append 4 records",
           "Each record holds a person's current address, with the name as its key. A consumer can build a table of "
           "addresses by reading the log from the start and keeping the last value for each key. The key anna already "
           "has two records, so the first one is obsolete."));

  TRY(put("bert", "High Rd"));
  TRY(put("anna", "Fir St"));
  TRY(put("dora", "Bay 1"));
  TRY(put("bert", "Mill Ln"));
  TRY(put("anna", "Park 9"));
  TRY(show("Dirty segments", "append 5 records", ""));
  storage::CleaningVerdict verdict = TRY(cleaner.verdict());
  add_verdict(stage.step(), verdict);
  stage.step().says = fmt::format(
      "The log cleaner is the background task that removes obsolete records. Data that it has not compacted yet is "
      "called dirty. All {} bytes in the closed segments are dirty, so the dirty ratio is {:.2f}. That exceeds "
      "min.cleanable.dirty.ratio ({}), so a compaction is due. The cleaner never touches the active segment.",
      verdict.cleanable_bytes, verdict.dirty_ratio, verdict.wanted_ratio);

  storage::PassStatistics run = TRY(cleaner.run());
  TRY(show("The first compaction", "run the cleaner", ""));
  add_run(stage.step(), run);
  stage.step().says = fmt::format(
      "The cleaner found the latest offset for each of the {} keys in the closed segments. It then rewrote those "
      "segments with only these records, keeping {} of {}. Records keep their offsets, so the log has gaps, which "
      "consumers skip. The table has not changed.",
      run.keys, run.records_kept, run.records_read);

  TRY(put("cleo", std::nullopt));
  TRY(show("A tombstone", "append a record with key cleo and a null value",
           "A record with a null value is called a tombstone, and it marks its key as deleted. The table no longer has "
           "a row for cleo, but the old record for that key is still in the log."));

  TRY(put("dora", "Bay 2"));
  TRY(put("emil", "Hill 3"));
  TRY(put("bert", "Dock 4"));
  TRY(show("Dirty again", "append 3 records", ""));
  verdict = TRY(cleaner.verdict());
  add_verdict(stage.step(), verdict);
  stage.step().says = fmt::format(
      "The log has {} clean bytes below offset {}, where the last compaction stopped, and {} dirty bytes after it. The "
      "dirty ratio is {:.2f}, so another compaction is due.",
      verdict.clean_bytes, cleaner.checkpoint().value_or(Offset{0}), verdict.cleanable_bytes, verdict.dirty_ratio);

  run = TRY(cleaner.run());
  TRY(show("The tombstone is kept for now", "run the cleaner", ""));
  add_run(stage.step(), run);
  if (const auto found = find_tombstone(stage.step().logs[0])) {
    const auto& [batch, record] = *found;
    stage.step().says = fmt::format(
        "The cleaner removed cleo's address but kept the tombstone at offset {}. A consumer that has already read the "
        "address still needs to see the deletion. The cleaner stored an expiry time in the tombstone's batch, called "
        "the delete horizon. It is the current time plus delete.retention.ms: t = {} s.",
        record.offset, batch.delete_horizon_ms ? seconds_of({*batch.delete_horizon_ms}) : -1);
    stage.step().facts.push_back(
        fact("delete horizon",
             fmt::format("t = {} s", batch.delete_horizon_ms ? seconds_of({*batch.delete_horizon_ms}) : -1),
             "base timestamp of the tombstone's batch"));
  }

  stage.wait(config.delete_retention_ms);
  TRY(put("anna", "Dune 1"));
  TRY(put("dora", "Bay 3"));
  TRY(put("emil", "Hill 5"));
  TRY(put("bert", "Dock 6"));
  TRY(show("The tombstone expires",
           fmt::format("advance the clock by {} s; append 4 records", config.delete_retention_ms.value / 1000), ""));
  verdict = TRY(cleaner.verdict());
  add_verdict(stage.step(), verdict);
  stage.step().says = fmt::format(
      "The delete horizon has passed, but the tombstone is still there, because only a compaction can remove it. The "
      "new records have raised the dirty ratio to {:.2f}, so a compaction is due.",
      verdict.dirty_ratio);

  run = TRY(cleaner.run());
  TRY(show("The tombstone is removed", "run the cleaner", ""));
  add_run(stage.step(), run);
  stage.step().says = fmt::format(
      "The cleaner kept {} of {} records and removed the tombstone, the last trace of cleo. A consumer that read the "
      "old address and then paused for longer than delete.retention.ms never sees the deletion. Set "
      "delete.retention.ms higher than the longest time a consumer can fall behind.",
      run.records_kept, run.records_read);
  return std::move(stage.demo());
}

}  // namespace cordwood::inspector::demos
