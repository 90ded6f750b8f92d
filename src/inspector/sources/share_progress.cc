#include "inspector/sources/share_progress.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace cordwood::inspector {
namespace {

using broker::share_state::DeliveryState;

api::DeliveryState shown_delivery_state(DeliveryState state) {
  switch (state) {
    case DeliveryState::acquired:
      return api::DeliveryState::acquired;
    case DeliveryState::acknowledged:
      return api::DeliveryState::acknowledged;
    case DeliveryState::archiving:
      return api::DeliveryState::archiving;
    case DeliveryState::archived:
      return api::DeliveryState::archived;
    case DeliveryState::available:
      break;
  }
  return api::DeliveryState::available;
}

api::SharePartition blank_share_partition(const TopicPartition& name, Offset start_offset, std::int64_t finished) {
  api::SharePartition shown;
  shown.topic = name.topic;
  shown.partition = name.partition.value;
  if (start_offset >= Offset{0}) shown.start_offset = start_offset.value;
  if (finished >= 0) shown.finished = finished;
  return shown;
}

// `range` is a stored batch or a range of a window. Returns null if the partition has too many ranges.
template <class Range>
api::ShareRange* add_share_range(api::SharePartition& partition, const Range& range) {
  if (partition.ranges.size() == ShareProgress::kMaxRanges) {
    ++partition.omitted_ranges;
    return nullptr;
  }
  api::ShareRange& shown = partition.ranges.emplace_back();
  shown.first_offset = range.first_offset.value;
  shown.last_offset = range.last_offset.value;
  shown.state = shown_delivery_state(range.state);
  shown.delivery_count = range.delivery_count;
  return &shown;
}

}  // namespace

void ShareProgress::add_stored(const broker::share_state::Key& key, const broker::share_state::PartitionState& state,
                               const broker::metadata::Image& image) {
  const auto topic = image.topic(key.topic_id);
  if (topic == nullptr) return;
  const TopicPartition name{topic->name, key.partition};
  api::SharePartition shown = blank_share_partition(name, state.start_offset, state.delivery_complete_count);
  for (const broker::share_state::StateBatch& batch : state.batches) add_share_range(shown, batch);
  groups_[key.group].try_emplace(name, std::move(shown));
}

void ShareProgress::add_window(const broker::share_fetch::WindowView& view, const Clock& clock) {
  constexpr std::int64_t kNsPerMs = 1'000'000;
  const TopicPartition name{view.topic, view.key.partition};
  api::SharePartition shown =
      blank_share_partition(name, view.window.start_offset, view.window.delivery_complete_count);
  shown.live = true;
  for (const auto& range : view.window.ranges) {
    api::ShareRange* const added = add_share_range(shown, range);
    if (added == nullptr || !range.lock_deadline) continue;
    added->member = range.owner;
    added->lock_expires_ms = clock.now().value + (*range.lock_deadline - clock.monotonic()).value / kNsPerMs;
  }
  groups_[view.key.group].insert_or_assign(name, std::move(shown));
}

void ShareProgress::add_stored_on(const broker::View& broker) {
  const auto image = broker.image();
  broker.visit_share_state([&](const auto& key, const auto& state) { add_stored(key, state, *image); });
}

void ShareProgress::add_group_on(const broker::View& broker, const std::string& group, const Clock& clock) {
  const auto image = broker.image();
  broker.visit_share_state([&](const auto& key, const auto& state) {
    if (key.group == group) add_stored(key, state, *image);
  });
  for (const broker::share_fetch::WindowView& window : broker.share_windows(group)) add_window(window, clock);
}

std::vector<api::SharePartition> ShareProgress::take(const std::string& group) {
  std::vector<api::SharePartition> partitions;
  if (auto node = groups_.extract(group)) {
    for (auto& [name, partition] : node.mapped()) partitions.push_back(std::move(partition));
  }
  return partitions;
}

void add_log_bounds(api::SharePartition& partition, const PartitionBounds& bounds) {
  if (!bounds.log_start || !bounds.log_end) return;
  partition.log_start = bounds.log_start->value;
  partition.log_end = bounds.log_end->value;
  if (!partition.start_offset || !partition.finished) return;
  // As in DescribeShareGroupOffsets (KIP-1226).
  const std::int64_t unread = std::max<std::int64_t>(bounds.log_end->value - *partition.start_offset, 0);
  partition.lag = std::max<std::int64_t>(unread - *partition.finished, 0);
}

}  // namespace cordwood::inspector
