#include "broker/tiering/tasks/deleted_topic_sweeper.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/metadata/metadata_record.h"
#include "broker/tiering/metadata/record_values.h"

namespace cordwood::broker::tiering {
namespace {

// With a short interval, two rounds alone would not show that the last leader has stopped.
constexpr DurationMs kMinLeftoverAge{5'000};

// Returns those of `wanted` that the metadata log has removed. It may wait for the disk.
Result<std::set<Uuid>> find_removed_topics(const storage::PartitionLog& log, const std::set<Uuid>& wanted,
                                           const std::stop_token& stop) {
  std::set<Uuid> removed;
  const auto note_removal = [&](Offset, const Result<BytesView>& value) {
    if (!value) return;
    const Result<metadata::MetadataRecord> record = metadata::decode_record(*value, kMetadataPartition);
    const auto* removal = record ? std::get_if<metadata::RemoveTopicRecord>(&record->body) : nullptr;
    if (removal != nullptr && wanted.contains(removal->topic_id)) removed.insert(removal->topic_id);
  };
  for (Offset from = log.log_start_offset(); !stop.stop_requested();) {
    const ByteVector batches = TRY(read_committed_batches(log, from));
    const Offset end = for_each_value(batches, from, note_removal);
    if (std::exchange(from, end) == end) break;
  }
  return removed;
}

}  // namespace

DeletedTopicSweeper::DeletedTopicSweeper(const TaskContext& context, const ClusterRole& role)
    : PeriodicTask(context, "search the metadata log for deleted topics"), role_(role) {}

void DeletedTopicSweeper::on_deleted(const metadata::TopicState& topic) {
  deleted_.insert(topic.id);
  for (const auto& [id, state] : topic.partitions) {
    if (state.leader == context().env.config.node_id) led_.insert({topic.id, {topic.name, id}});
  }
}

void DeletedTopicSweeper::run_all_now(const Ticket& ticket) {
  for (const auto& [partition, leftover] : leftovers_) {
    if (leftover.deleter) leftover.deleter->run_now(ticket);
  }
  run_now(ticket);
}

void DeletedTopicSweeper::run() {
  find_leftovers();
  std::set<Uuid> unknown;
  for (const auto& [partition, leftover] : leftovers_) {
    const Uuid id = partition.topic_id;
    if (!deleted_.contains(id) && !searched_.contains(id)) unknown.insert(id);
  }
  const std::shared_ptr<const storage::PartitionLog> log = context().env.metadata_source.metadata_log();
  if (unknown.empty() || !log) return start_deleters({});
  context().control.offload(
      context().disk, this, [log, unknown, stop = stop_token()] { return find_removed_topics(*log, unknown, stop); },
      keep_alive([this, unknown](const Result<std::set<Uuid>>& removed) {
        if (!removed) return start_deleters(removed.error());
        deleted_.insert(removed->begin(), removed->end());
        searched_.insert(unknown.begin(), unknown.end());
        start_deleters({});
      }));
}

void DeletedTopicSweeper::find_leftovers() {
  const std::shared_ptr<const metadata::Image> image = context().env.image();
  std::map<remote_log::TopicIdPartition, remote_log::CatalogTotals> found;
  context().catalog.for_each_loaded([&](const remote_log::PartitionCatalog& segments) {
    if (!image->topics_by_id.contains(segments.partition().topic_id)) found[segments.partition()] = segments.totals();
  });
  std::erase_if(found, [this](const auto& entry) {
    if (entry.second != remote_log::CatalogTotals{}) return false;
    context().catalog.forget_if_empty(entry.first);
    return true;
  });
  std::erase_if(leftovers_, [&](const auto& entry) {
    if (found.contains(entry.first)) return false;
    if (entry.second.deleter) entry.second.deleter->cancel();
    return true;
  });
  for (const auto& [partition, totals] : found) {
    Leftover& leftover = leftovers_[partition];
    if (std::exchange(leftover.totals, totals) != totals) leftover.unchanged_since = context().env.clock.monotonic();
  }
  // Segments that appear later are left to the rule for other brokers.
  std::erase_if(led_, [this](const auto& partition) { return !leftovers_.contains(partition); });
}

void DeletedTopicSweeper::start_deleters(const Result<void>& search) {
  const ServiceEnvironment& env = context().env;
  const MonotonicNs now = env.clock.monotonic();
  const DurationNs stall = to_ns(std::max(kMinLeftoverAge, env.config.remote_log.manager_task_interval_ms));
  for (auto& [partition, leftover] : leftovers_) {
    const bool is_stalled = now - leftover.unchanged_since >= stall;
    if (is_stalled || led_.contains(partition) || !role_.has_other_brokers()) start_deleter(partition, leftover);
    if (!is_stalled || deleted_.contains(partition.topic_id) || leftover.totals.segments == 0) continue;
    if (std::exchange(leftover.has_warned, true)) continue;
    env.logger.warn(
        "{} lists {} remote segments of {} with the unknown topic id {}. They stay in {}, because the metadata log "
        "does not show that the topic was deleted",
        remote_log::kMetadataTopic, leftover.totals.segments, partition.name.to_string(),
        partition.topic_id.to_string(), context().store.location());
  }
  finish(search);
}

void DeletedTopicSweeper::start_deleter(const remote_log::TopicIdPartition& partition, Leftover& leftover) {
  using Scope = PartitionDeleter::Scope;
  const Scope scope = deleted_.contains(partition.topic_id) ? Scope::all_segments : Scope::begun_deletions;
  if (scope == Scope::begun_deletions && leftover.totals.deleting_segments == 0) return;
  if (leftover.deleter && leftover.deleter->scope() == scope) return;
  if (leftover.deleter) leftover.deleter->cancel();
  leftover.deleter = std::make_shared<PartitionDeleter>(context(), partition, scope);
  leftover.deleter->run_now(std::make_shared<std::vector<Ticket>>(round_tickets()));
}

}  // namespace cordwood::broker::tiering
