#include "node/monitoring/group_lag.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>

#include "broker/config.h"
#include "broker/replication_health.h"
#include "broker/share_state/partition_state.h"
#include "broker/tiering/log_views.h"
#include "broker/tiering/remote_log_manager.h"
#include "node/metrics.h"

namespace cordwood::node {
namespace {

// A group id may have 32 KiB.
constexpr std::size_t kMaxGroupLabelBytes = 255;

std::string group_lag_labels(std::string_view group, std::string_view topic) {
  return fmt::format(R"(group="{}",topic="{}")", metrics::escape_label(group, kMaxGroupLabelBytes),
                     metrics::escape_label(topic));
}

// Calls `visit(group, topic, partition, state)` for the share partitions that have a start offset.
template <class Visit>
void visit_share_positions(const broker::View& view, const broker::metadata::Image& image, Visit visit) {
  view.visit_share_state([&](const broker::share_state::Key& key, const broker::share_state::PartitionState& state) {
    const auto topic = image.topic(key.topic_id);
    if (topic && state.start_offset >= Offset{0}) visit(key.group, topic->name, key.partition, state);
  });
}

BoundsTable partitions_with_positions(const broker::View& view, const broker::metadata::Image& image) {
  BoundsTable table;
  view.visit_positions([&](const broker::GroupPositions& group) {
    TopicBounds& partitions = table[group.topic];
    for (const auto& [partition, offset] : group.offsets) partitions.try_emplace(partition);
  });
  visit_share_positions(view, image, [&](const auto&, const std::string& topic, PartitionId partition, const auto&) {
    table[topic].try_emplace(partition);
  });
  return table;
}

void fill_from_local_replicas(const broker::View& view, const broker::metadata::Image& image, TimestampMs now,
                              BoundsTable& table) {
  const broker::tiering::CatalogSource* catalogs =
      view.remote_logs() != nullptr ? &view.remote_logs()->catalogs() : nullptr;
  for (auto& [topic, partitions] : table) {
    TopicPartition name{topic, PartitionId{0}};
    for (auto& [id, bounds] : partitions) {
      name.partition = id;
      const auto partition = view.find(name);
      const broker::metadata::PartitionState* state = image.partition(name);
      if (!partition || state == nullptr || partition->check_replica(-1) != protocol::ErrorCode::NONE) continue;
      if (!partition->leadership().is_leader && !broker::is_in_sync(*state, view.config().node_id)) continue;
      const storage::PartitionLog& log = *partition->log();
      const Offset expiring_end =
          broker::tiering::expiring_end_in_both_tiers(log, partition->topic_id(), catalogs, now);
      bounds = LogBounds{log.log_start_offset(), expiring_end, log.high_watermark()};
    }
  }
}

const LogBounds* find_bounds(const TopicBounds& partitions, PartitionId partition) {
  const auto found = partitions.find(partition);
  return found != partitions.end() && found->second ? &*found->second : nullptr;
}

// A client can commit any offset, but no sum may overflow.
void add_saturating(std::int64_t& total, std::int64_t amount) {
  total += std::clamp<std::int64_t>(amount, 0, INT64_MAX - total);
}

void add_unread_losses(GroupLag& sum, Offset position, const LogBounds& bounds) {
  const Offset first_readable = std::max(position, bounds.start);
  add_saturating(sum.deleted, (first_readable - position).value);
  add_saturating(sum.expiring, (std::min(bounds.expiring_end, bounds.high_watermark) - first_readable).value);
}

std::optional<GroupLag> lag_in_topic(const broker::GroupPositions& group, const TopicBounds& partitions) {
  std::optional<GroupLag> sum;
  for (const auto& [partition, offset] : group.offsets) {
    const LogBounds* bounds = find_bounds(partitions, partition);
    if (bounds == nullptr) continue;
    if (!sum) sum = GroupLag{group_lag_labels(group.group, group.topic)};
    const std::int64_t lag = (bounds->high_watermark - offset).value;
    add_saturating(sum->lag, lag);
    // Many clients commit the offset after their last record, so a final transaction marker looks unread for ever.
    if (lag == 1 && group.has_members) continue;
    add_unread_losses(*sum, offset, *bounds);
  }
  return sum;
}

void keep_most_urgent(GroupLags& lags) {
  if (lags.series.size() <= kMostSeries) return;
  const auto is_more_urgent = [](const GroupLag& a, const GroupLag& b) {
    return std::tuple(a.expiring > 0, a.deleted > 0, a.lag, std::string_view(b.labels)) >
           std::tuple(b.expiring > 0, b.deleted > 0, b.lag, std::string_view(a.labels));
  };
  std::ranges::nth_element(lags.series, lags.series.begin() + kMostSeries, is_more_urgent);
  lags.left_out += lags.series.size() - kMostSeries;
  lags.series.resize(kMostSeries);
}

// The partitions of a share group are spread over the share coordinator's shards, so they come in no order.
std::map<std::string, GroupLag> share_group_lags(const broker::View& view, const broker::metadata::Image& image,
                                                 const BoundsTable& table) {
  std::map<std::string, GroupLag> by_labels;
  const auto add = [&](const std::string& group, const std::string& topic, PartitionId partition,
                       const broker::share_state::PartitionState& state) {
    const auto partitions = table.find(topic);
    const LogBounds* bounds = partitions == table.end() ? nullptr : find_bounds(partitions->second, partition);
    if (bounds == nullptr) return;
    GroupLag& sum = by_labels[group_lag_labels(group, topic)];
    const Offset position = std::min(state.start_offset, bounds->high_watermark);
    add_saturating(sum.lag, (bounds->high_watermark - position).value - std::max(state.delivery_complete_count, 0));
    add_unread_losses(sum, position, *bounds);
  };
  visit_share_positions(view, image, add);
  return by_labels;
}

}  // namespace

GroupLags measure_group_lags(const broker::View& view, TimestampMs now,
                             const std::function<void(BoundsTable&)>& ask_leaders) {
  // The positions are visited twice instead of being copied, because there can be millions of them.
  const auto image = view.image();
  BoundsTable table = partitions_with_positions(view, *image);
  fill_from_local_replicas(view, *image, now, table);
  if (ask_leaders) ask_leaders(table);

  GroupLags lags;
  for (const auto& [topic, partitions] : table) {
    for (const auto& [id, bounds] : partitions) lags.unknown_partitions += bounds ? 0 : 1;
  }
  const auto add = [&lags](GroupLag&& lag) {
    lags.series.push_back(std::move(lag));
    if (lags.series.size() >= 2 * kMostSeries) keep_most_urgent(lags);
  };
  view.visit_positions([&](const broker::GroupPositions& group) {
    const auto partitions = table.find(group.topic);
    if (partitions == table.end()) return;
    if (std::optional<GroupLag> lag = lag_in_topic(group, partitions->second)) add(*std::move(lag));
  });
  for (auto& [labels, lag] : share_group_lags(view, *image, table)) {
    add({labels, lag.lag, lag.expiring, lag.deleted});
  }
  keep_most_urgent(lags);
  std::ranges::stable_sort(lags.series, {}, &GroupLag::labels);
  // The state of a deleted share group can briefly outlast the creation of a consumer group with its id.
  const auto repeated = std::ranges::unique(lags.series, {}, &GroupLag::labels);
  lags.series.erase(repeated.begin(), repeated.end());
  return lags;
}

void write_group_lags(metrics::TextWriter& text, const GroupLags& lags) {
  const auto gauge = [&](std::string_view name, std::string_view help, std::int64_t GroupLag::* number) {
    text.family(name, "gauge", help);
    for (const GroupLag& lag : lags.series) text.sample(lag.labels, lag.*number);
  };
  gauge("cordwood_group_lag", "Offsets from the group's position to the high watermark.", &GroupLag::lag);
  gauge("cordwood_group_lag_expiring", "The part of the lag that retention is about to delete.", &GroupLag::expiring);
  gauge("cordwood_group_lag_deleted", "The part of the lag that has been deleted.", &GroupLag::deleted);
  text.family("cordwood_group_lag_unknown_partitions", "gauge",
              "Partitions that are missing from the lag because their offsets are unknown.");
  text.sample("", lags.unknown_partitions);
}

}  // namespace cordwood::node
