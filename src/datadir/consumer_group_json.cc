#include "datadir/consumer_group_json.h"

#include <variant>

#include "broker/groups/consumer/records.h"
#include "datadir/group_json_lists.h"
#include "datadir/rendering.h"

namespace cordwood::offline {
namespace {

namespace consumer = broker::groups::consumer;

struct ConsumerRecordFields {
  JsonLine& line;
  const std::string& group;

  JsonLine& start(const char* type) const { return line.text("type", type).text("group", group); }

  void operator()(const consumer::GroupEpochChange& change) const {
    start("consumer_group_metadata");
    if (change.value) line.number("group_epoch", change.value->epoch);
  }
  void operator()(const consumer::LegacyTopicsChange& /*change*/) const { start("consumer_group_partition_metadata"); }
  void operator()(const consumer::AssignmentEpochChange& change) const {
    start("consumer_group_target_metadata");
    if (change.value) line.number("assignment_epoch", change.value->assignment_epoch);
  }
  void operator()(const consumer::SubscriptionChange& change) const {
    start("consumer_group_member").text("member_id", change.member_id);
    if (!change.value) return;
    const consumer::Subscription& member = *change.value;
    if (member.instance_id) line.text("instance_id", *member.instance_id);
    line.text("client_id", member.client_id).text("client_host", member.client_host);
    line.text("protocol", member.classic_member_metadata ? "classic" : "consumer");
    line.raw("topics", topic_names_as_json(member.subscribed_topic_names));
    if (const std::string_view regex = consumer::regex_of(member); !regex.empty()) line.text("regex", regex);
  }
  void operator()(const consumer::TargetChange& change) const {
    start("consumer_group_target_assignment").text("member_id", change.member_id);
    if (change.value) line.raw("target", assignment_as_json(*change.value));
  }
  void operator()(const consumer::CurrentChange& change) const {
    start("consumer_group_current_assignment").text("member_id", change.member_id);
    if (!change.value) return;
    line.number("member_epoch", change.value->epoch);
    line.raw("assigned", assignment_as_json(consumer::to_assignment(change.value->assigned)));
    line.raw("revoking", assignment_as_json(consumer::to_assignment(change.value->revoking)));
  }
  void operator()(const consumer::RegexChange& change) const {
    start("consumer_group_regex").text("regex", change.regex);
    if (change.value) line.raw("topics", topic_names_as_json(change.value->topics));
  }
};

}  // namespace

std::optional<std::string> describe_consumer_group_record(std::int16_t key_type, BytesView key,
                                                          std::optional<BytesView> value) {
  const Result<consumer::Record> record = consumer::decode_record(key, value);
  if (!record) return std::nullopt;
  std::string out;
  JsonLine line(out);
  std::visit(ConsumerRecordFields{line, record->group}, record->change);
  if (!value) line.boolean("deleted", true);
  line.number("key_type", key_type).end_inner();
  return out;
}

}  // namespace cordwood::offline
