#include "remote_monitor.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>
#include <variant>

#include "../inspection_testing.h"
#include "record/batch.h"
#include "record/record.h"
#include "remote_log/stores/faulty_store.h"
#include "storage/log/tiering/log_tiering.h"
#include "storage/log/write/append_batches.h"

namespace cordwood::broker::simulation::randomized {
namespace {

using remote_log::RemoteSegment;
using remote_log::SegmentState;

constexpr std::int64_t kRetentionStepMs = 20;

std::string path_of_object(const std::string& key) {
  return fmt::format("{}/kafka-tiered-storage/{}", kRemoteDirectory, key);
}

std::string stem_of(const RemoteSegment& segment) {
  return fmt::format("{}-{}/{:020}-{}", segment.partition.name.to_string(), segment.partition.topic_id.to_string(),
                     segment.base_offset.value, segment.id.to_string());
}

}  // namespace

RemoteMonitor::RemoteMonitor(World& world) : world_(world) {
  world_.cluster.remote_store().set_hook(
      [this](remote_log::StoreCall call, const std::string& key, const auto& /*stop*/) {
        read_new_objects();
        if (call == remote_log::StoreCall::write && key.ends_with(".log")) unread_keys_.insert(key);
        if (call != remote_log::StoreCall::remove) return;
        for (const auto& [id, segment] : segments_) {
          if (key.contains(id.to_string())) unchecked_.insert(id);
        }
      });
}

RemoteMonitor::~RemoteMonitor() {
  world_.cluster.remote_store().set_hook(nullptr);
}

// Only committed records may be uploaded, so even the object of a failed attempt must agree with the history.
void RemoteMonitor::read_new_objects() {
  for (const std::string& key : std::exchange(unread_keys_, {})) {
    const Result<ByteVector> bytes = io::read_file(world_.cluster.remote_disk(), path_of_object(key));
    if (!bytes) continue;
    const auto partition =
        std::ranges::find_if(world_.data, [&](const TopicPartition& one) { return key.starts_with(one.to_string()); });
    const Offset base{std::stoll(key.substr(key.find('/') + 1))};
    world_.history.observed(*partition, kClients, base, *bytes);
    if (retention_) allow_expired();
  }
}

void RemoteMonitor::allow_retention(DurationMs retention) {
  retention_ = retention;
  follow_retention();
}

void RemoteMonitor::allow_expired() {
  const TimestampMs after_next_step = world_.cluster.scheduler().now() + DurationMs{2 * kRetentionStepMs};
  for (const TopicPartition& partition : world_.data) {
    world_.history.retention_may_delete(partition, after_next_step - *retention_);
  }
}

void RemoteMonitor::follow_retention() {
  allow_expired();
  world_.after(kRetentionStepMs, [this] { follow_retention(); });
}

bool RemoteMonitor::read_metadata() {
  const metadata::PartitionState& state = *world_.cluster.image()->partition(world_.remote_metadata);
  const std::shared_ptr<Partition> leader =
      state.leader ? world_.replica(*state.leader, world_.remote_metadata) : nullptr;
  if (leader == nullptr || !leader->leadership().is_leader || world_.is_stale(*state.leader, world_.remote_metadata)) {
    return false;
  }
  const storage::PartitionLog& log = *leader->log();
  if (log.high_watermark() < leader->leadership().epoch_start_offset) return false;
  while (metadata_position_ < log.high_watermark()) {
    const Result<ByteVector> bytes = read_batches(log, metadata_position_, storage::ReadLimit::high_watermark);
    if (!bytes) return false;
    const storage::ReplicatedBatches read = storage::split_replicated_batches(*bytes);
    if (read.batches.empty()) return false;
    for (const storage::BatchToAppend& batch : read.batches) {
      record::for_each_record(record::BatchView(batch.bytes), [&](const record::RecordView& view) {
        apply(remote_log::decode_record(*view.value).value());
        return record::Walk::go_on;
      }).value();
      metadata_position_ = next(batch.info.last_offset);
    }
  }
  return true;
}

void RemoteMonitor::apply(const remote_log::MetadataRecord& record) {
  if (const auto* const segment = std::get_if<RemoteSegment>(&record)) {
    segments_.try_emplace(segment->id, *segment);
    return;
  }
  const auto& update = std::get<remote_log::SegmentUpdate>(record);
  const auto found = segments_.find(update.id);
  if (found == segments_.end() || update.state <= found->second.state) return;
  found->second.state = update.state;
  if (update.state == SegmentState::copy_finished) {
    ever_finished_.insert(update.id);
    unchecked_.insert(update.id);
    ++world_.coverage["uploads"];
  } else if (update.state == SegmentState::delete_finished) {
    ++world_.coverage[ever_finished_.contains(update.id) ? "deleted remote segments" : "deleted attempts"];
  }
}

void RemoteMonitor::inspect() {
  read_new_objects();
  if (!read_metadata()) return;
  for (const Uuid id : std::exchange(unchecked_, {})) check_objects(segments_.at(id));
  for (const TopicPartition& partition : world_.data) {
    for (const NodeId node : world_.cluster.brokers()) {
      const std::shared_ptr<Partition> replica = world_.replica(node, partition);
      if (replica != nullptr && replica->log()->first_segment_base()) check_replica(node, partition, *replica->log());
    }
    world_.uploaded_end[partition] =
        copied_end(partition, world_.history.requested_log_start(partition), Count::finished);
  }
}

void RemoteMonitor::check_objects(const RemoteSegment& segment) {
  if (segment.state != SegmentState::copy_finished) return;
  std::vector<std::string> suffixes = {".log", ".index", ".timeindex", ".snapshot", ".leader_epoch_checkpoint"};
  if (!segment.txn_index_empty) suffixes.emplace_back(".txnindex");
  for (const std::string& suffix : suffixes) {
    if (world_.cluster.remote_disk().exists(path_of_object(stem_of(segment) + suffix)).value()) continue;
    return world_.history.violated(Invariant::acknowledged_is_kept,
                                   fmt::format("{} is finished, but has no {} object", describe(segment), suffix));
  }
  const ByteVector bytes =
      io::read_file(world_.cluster.remote_disk(), path_of_object(stem_of(segment) + ".log")).value();
  const Offset end = world_.history.observed(segment.partition.name, segment.broker, segment.base_offset, bytes);
  if (end == next(segment.last_offset)) return;
  world_.history.violated(Invariant::acknowledged_is_kept,
                          fmt::format("the records of {} end before offset {}", describe(segment), end));
}

void RemoteMonitor::check_replica(NodeId node, const TopicPartition& partition, const storage::PartitionLog& log) {
  const Offset deletable_end = world_.history.requested_log_start(partition);
  if (log.log_start_offset() > deletable_end) {
    return world_.history.violated(
        Invariant::acknowledged_is_kept,
        fmt::format("{} starts at {} on broker {}, but neither DeleteRecords nor retention has passed {}",
                    partition.to_string(), log.log_start_offset(), node, deletable_end));
  }
  const Offset local_start = log.tiering().local_start_offset();
  if (local_start <= deletable_end) return;
  ++world_.coverage["inspections of a tiered replica"];
  // A disk fault may have removed its first segment.
  const Offset needed_end = world_.disk_faults[node] == 0
                                ? local_start
                                : std::min(local_start, copied_end(partition, deletable_end, Count::ever_finished));
  const Offset copied = copied_end(partition, deletable_end, Count::finished);
  if (copied >= needed_end) return;
  const bool was_copied = copied_end(partition, copied, Count::ever_finished) > copied;
  world_.history.violated(
      Invariant::acknowledged_is_kept,
      fmt::format("broker {} has {} locally from offset {} on, but the copy of offset {} {}", node,
                  partition.to_string(), local_start, copied, was_copied ? "was deleted" : "is not finished"));
}

Offset RemoteMonitor::copied_end(const TopicPartition& partition, Offset from, Count count) const {
  std::vector<std::pair<Offset, Offset>> ranges;
  for (const Uuid id : ever_finished_) {
    const RemoteSegment& segment = segments_.at(id);
    const bool counts = count == Count::ever_finished || segment.state == SegmentState::copy_finished;
    if (counts && segment.partition.name == partition)
      ranges.emplace_back(segment.base_offset, next(segment.last_offset));
  }
  std::ranges::sort(ranges);
  for (const auto& [base_offset, next_offset] : ranges) {
    if (base_offset <= from) from = std::max(from, next_offset);
  }
  return from;
}

bool RemoteMonitor::is_settled() {
  if (!read_metadata()) return false;
  return std::ranges::all_of(world_.data, [&](const TopicPartition& partition) {
    const std::optional<NodeId> node = world_.cluster.image()->partition(partition)->leader;
    const std::shared_ptr<Partition> leader = node ? world_.replica(*node, partition) : nullptr;
    if (leader == nullptr || !leader->log()->first_segment_base()) return false;
    const Offset start = leader->log()->log_start_offset();
    const auto awaits_deletion = [&](const auto& entry) {
      const RemoteSegment& segment = entry.second;
      const bool is_below_start = segment.state == SegmentState::copy_finished && segment.last_offset < start;
      return segment.partition.name == partition && (is_below_start || segment.state == SegmentState::delete_started);
    };
    return copied_end(partition, start, Count::finished) >= leader->log()->segments().back().base_offset &&
           std::ranges::none_of(segments_, awaits_deletion);
  });
}

void RemoteMonitor::compare_producers() {
  for (const TopicPartition& partition : world_.data) {
    // A replica that started at the log start cannot know the producers before it.
    const Offset start = world_.history.requested_log_start(partition);
    std::set<std::set<std::tuple<std::int64_t, std::int32_t, std::int64_t>>> states;
    const std::vector<NodeId> nodes = world_.cluster.image()->partition(partition)->replicas;
    for (const NodeId node : nodes) {
      std::set<std::tuple<std::int64_t, std::int32_t, std::int64_t>> last_batches;
      for (const storage::ProducerEntry& producer : world_.replica(node, partition)->log()->active_producers()) {
        if (producer.batches.empty() || producer.batches.back().first_offset() < start) continue;
        last_batches.emplace(producer.producer_id, producer.last_sequence(), producer.batches.back().last_offset.value);
      }
      states.insert(std::move(last_batches));
    }
    if (states.size() == 1) continue;
    world_.history.violated(Invariant::written_once_and_in_order,
                            fmt::format("the replicas of {} know different producers, as (id, sequence, offset): {}",
                                        partition.to_string(), states));
  }
}

std::string RemoteMonitor::describe_segments() const {
  std::string text;
  for (const TopicPartition& partition : world_.data) {
    std::multiset<std::tuple<std::int64_t, std::int64_t, int>> listed;
    for (const auto& [id, segment] : segments_) {
      if (segment.partition.name != partition || segment.state == SegmentState::delete_finished) continue;
      listed.emplace(segment.base_offset.value, segment.last_offset.value, static_cast<int>(segment.state));
    }
    text += fmt::format("remote segments of {}, as (base, last, state): {}\n", partition.to_string(), listed);
    for (const NodeId node : world_.cluster.brokers()) {
      const std::shared_ptr<Partition> replica = world_.replica(node, partition);
      if (replica == nullptr) continue;
      text += fmt::format("  epochs on broker{}:", node);
      for (const auto& [epoch, start] : replica->log()->epochs()) text += fmt::format(" {}@{}", epoch, start);
      text += '\n';
    }
  }
  return text;
}

}  // namespace cordwood::broker::simulation::randomized
