#include "broker/totals.h"

#include <algorithm>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/types.h"
#include "broker/config.h"
#include "broker/replication_health.h"
#include "broker/role/cluster_role.h"
#include "storage/manager/maintenance/log_scrubber.h"

namespace cordwood::broker {
namespace {

void add_log_to_totals(const storage::PartitionLog& log, TopicTotals& topic) {
  topic.records += (log.log_end_offset() - log.log_start_offset()).value;
  topic.size_bytes += log.size().value;
}

// A follower is available while its log is online and its partition has a leader.
bool is_available(const View& view, const metadata::Image& image, const Partition& partition) {
  if (!view.role().has_followers()) return partition.leadership().is_leader;
  const metadata::PartitionState* state = image.partition(partition.name());
  return state != nullptr && state->leader && is_replica(*state, view.config().node_id) &&
         partition.check_replica(-1) == protocol::ErrorCode::NONE;
}

// log.dirs may spell a directory as "/data/", while parent_of() returns "/data".
bool is_same_but_for_trailing_slashes(std::string_view configured, std::string_view parent) {
  return configured.starts_with(parent) && configured.find_first_not_of('/', parent.size()) == std::string_view::npos;
}

}  // namespace

bool has_lost_records(const storage::PartitionLog& log) {
  return std::ranges::any_of(log.recovery().verdicts, [](const storage::RecoveryVerdict& verdict) {
    return verdict.action == storage::RecoveryAction::kept;
  });
}

std::vector<OpenTransaction> open_transactions_in(const storage::PartitionLog& log) {
  std::vector<OpenTransaction> open;
  // The end is read first, so that an append in between cannot make a log without transactions look unstable.
  const Offset end = log.log_end_offset();
  if (end > log.log_start_offset() && log.last_stable_offset() >= end) return open;
  for (const storage::ProducerEntry& producer : log.active_producers()) {
    if (!producer.current_txn_first_offset) continue;
    open.push_back({log.partition(), ProducerId{producer.producer_id}, ProducerEpoch{producer.epoch},
                    *producer.current_txn_first_offset, producer.last_timestamp, log.high_watermark()});
  }
  std::ranges::sort(open, {}, &OpenTransaction::first_offset);
  if (!open.empty()) open.front().is_earliest = true;
  return open;
}

std::vector<TopicTotals> topic_totals(const View& view) {
  const auto image = view.image();
  std::vector<TopicTotals> topics;
  std::unordered_map<std::string_view, std::size_t> index_by_name;
  for (const auto& [name, state] : image->topics) {
    index_by_name.emplace(name, topics.size());
    const auto partitions = static_cast<std::int64_t>(state->partitions.size());
    // Each partition counts as a problem until it is found to be healthy.
    topics.push_back({.name = name, .topic_id = state->id, .partitions = partitions, .problems = partitions});
    for (const auto& [id, partition] : state->partitions) {
      if (view.role().expects_replica(partition)) continue;
      ++topics.back().remote_partitions;
      if (partition.leader) --topics.back().problems;
    }
  }
  const storage::ScrubStatus scrubbing = view.scrub_status();
  for (const auto& partition : view.partitions()) {
    const auto found = index_by_name.find(partition->name().topic);
    if (found == index_by_name.end()) continue;
    TopicTotals& topic = topics[found->second];
    const auto log = partition->log();
    add_log_to_totals(*log, topic);
    const Partition::Traffic traffic = partition->traffic();
    topic.records_in += traffic.records_in;
    topic.bytes_in += traffic.bytes_in;
    topic.bytes_out += traffic.bytes_out;
    const bool is_corrupt = has_lost_records(*log) || scrubbing.corrupt_logs.contains(partition->name());
    if (is_available(view, *image, *partition) && !is_corrupt) --topic.problems;
  }
  topics.push_back({.name = std::string(kClusterMetadata), .topic_id = kMetadataTopicId, .partitions = 1});
  add_log_to_totals(*view.metadata_log(), topics.back());
  std::ranges::sort(topics, {}, &TopicTotals::name);
  return topics;
}

void DirectoryTotals::set_space(const io::DiskSpace& space) {
  free_bytes = space.available.value;
  total_bytes = space.total.value;
  used_bytes = space.used ? std::optional(space.used->value) : std::nullopt;
  inodes = space.inodes;
}

std::vector<DirectoryTotals> directory_totals(const View& view) {
  std::vector<DirectoryTotals> directories;
  for (storage::LogDirectory& directory : view.directories()) {
    DirectoryTotals& totals = directories.emplace_back();
    totals.directory = std::move(directory);
    if (totals.directory.offline) continue;
    if (const auto space = view.files().space(totals.directory.path)) totals.set_space(*space);
  }
  const auto add_log = [&](const storage::PartitionLog& log) {
    const std::string_view parent = io::parent_of(log.directory());
    for (DirectoryTotals& totals : directories) {
      if (!is_same_but_for_trailing_slashes(totals.directory.path, parent)) continue;
      ++totals.partitions;
      totals.size_bytes += log.size().value;
    }
  };
  for (const auto& partition : view.partitions()) add_log(*partition->log());
  add_log(*view.metadata_log());
  return directories;
}

std::vector<DirectoryTotals> directory_totals_with_metadata(const View& view) {
  std::vector<DirectoryTotals> directories = directory_totals(view);
  const auto log = view.metadata_log();
  const std::string_view parent = io::parent_of(log->directory());
  const auto holds_metadata = [&](const DirectoryTotals& totals) {
    return is_same_but_for_trailing_slashes(totals.directory.path, parent);
  };
  if (std::ranges::any_of(directories, holds_metadata)) return directories;
  DirectoryTotals& totals = directories.emplace_back();
  totals.directory.path = parent;
  totals.partitions = 1;
  totals.size_bytes = log->size().value;
  if (const auto space = view.files().space(totals.directory.path)) totals.set_space(*space);
  return directories;
}

}  // namespace cordwood::broker
