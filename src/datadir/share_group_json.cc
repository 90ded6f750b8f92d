#include "datadir/share_group_json.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string_view>
#include <variant>
#include <vector>

#include "broker/groups/share/records.h"
#include "broker/share_state/records.h"
#include "datadir/group_json_lists.h"
#include "datadir/rendering.h"

namespace cordwood::offline {
namespace {

namespace share = broker::groups::share;
namespace share_state = broker::share_state;

std::string named_partitions_as_json(const share::PartitionsByTopic& topics) {
  std::string out = "[";
  for (const auto& [topic_id, topic] : topics) {
    if (out.size() > 1) out += ',';
    JsonLine entry(out);
    entry.text("topic", topic.topic_name).text("topic_id", topic_id.to_string());
    entry.raw("partitions", fmt::format("[{}]", fmt::join(topic.partitions, ","))).end_inner();
  }
  return out + "]";
}

struct ShareRecordFields {
  JsonLine& line;
  const std::string& group;

  JsonLine& start(const char* type) const { return line.text("type", type).text("group", group); }

  void operator()(const share::GroupEpochChange& change) const {
    start("share_group_metadata");
    if (change.value) line.number("group_epoch", change.value->epoch);
  }
  void operator()(const share::AssignmentEpochChange& change) const {
    start("share_group_target_metadata");
    if (change.value) line.number("assignment_epoch", change.value->assignment_epoch);
  }
  void operator()(const share::SubscriptionChange& change) const {
    start("share_group_member").text("member_id", change.member_id);
    if (!change.value) return;
    line.text("client_id", change.value->client_id).text("client_host", change.value->client_host);
    line.raw("topics", topic_names_as_json(change.value->subscribed_topic_names));
  }
  void operator()(const share::TargetChange& change) const {
    start("share_group_target_assignment").text("member_id", change.member_id);
    if (change.value) line.raw("target", assignment_as_json(*change.value));
  }
  void operator()(const share::CurrentChange& change) const {
    start("share_group_current_assignment").text("member_id", change.member_id);
    if (!change.value) return;
    line.number("member_epoch", change.value->epoch).raw("assigned", assignment_as_json(change.value->assigned));
  }
  void operator()(const share::StatePartitionsChange& change) const {
    start("share_group_state_partitions");
    if (!change.value) return;
    std::vector<std::string> deleting;
    deleting.reserve(change.value->deleting.size());
    for (const auto& [topic_id, name] : change.value->deleting) deleting.push_back(name);
    line.raw("initializing", named_partitions_as_json(change.value->initializing));
    line.raw("initialized", named_partitions_as_json(change.value->initialized));
    line.raw("deleting", topic_names_as_json(deleting));
  }
};

std::string_view name_of_delivery_state(share_state::DeliveryState state) {
  switch (state) {
    case share_state::DeliveryState::available:
      return "available";
    case share_state::DeliveryState::acquired:
      return "acquired";
    case share_state::DeliveryState::acknowledged:
      return "acknowledged";
    case share_state::DeliveryState::archiving:
      return "archiving";
    case share_state::DeliveryState::archived:
      return "archived";
  }
  return "unknown";
}

void add_share_progress(JsonLine& line, const share_state::PartitionState& state) {
  std::string batches = "[";
  for (const share_state::StateBatch& batch : state.batches) {
    if (batches.size() > 1) batches += ',';
    JsonLine entry(batches);
    entry.number("first_offset", batch.first_offset.value).number("last_offset", batch.last_offset.value);
    entry.text("state", name_of_delivery_state(batch.state)).number("delivery_count", batch.delivery_count);
    entry.end_inner();
  }
  line.number("leader_epoch", state.leader_epoch).number("start_offset", state.start_offset.value);
  line.number("delivery_complete_count", state.delivery_complete_count).raw("batches", batches + "]");
}

}  // namespace

std::optional<std::string> describe_share_group_record(std::int16_t key_type, BytesView key,
                                                       std::optional<BytesView> value) {
  const Result<share::Record> record = share::decode_record(key, value);
  if (!record) return std::nullopt;
  std::string out;
  JsonLine line(out);
  std::visit(ShareRecordFields{line, record->group}, record->change);
  if (!value) line.boolean("deleted", true);
  line.number("key_type", key_type).end_inner();
  return out;
}

std::optional<std::string> describe_share_state_record(BytesView key, std::optional<BytesView> value) {
  const Result<share_state::Record> record = share_state::decode_record(key, value);
  if (!record) return std::nullopt;
  const auto* update = std::get_if<share_state::Update>(&record->change);
  std::string out;
  JsonLine line(out);
  line.text("type", update != nullptr ? "share_update" : "share_snapshot").text("group", record->key.group);
  line.text("topic_id", record->key.topic_id.to_string()).number("partition", record->key.partition.value);
  if (update != nullptr) {
    line.number("snapshot_epoch", update->snapshot_epoch);
    add_share_progress(line, update->change);
  } else if (const auto* snapshot = std::get_if<share_state::Snapshot>(&record->change)) {
    line.number("snapshot_epoch", snapshot->snapshot_epoch).number("state_epoch", snapshot->state.state_epoch);
    add_share_progress(line, snapshot->state);
  } else {
    line.boolean("deleted", true);
  }
  line.end_inner();
  return out;
}

}  // namespace cordwood::offline
