#include "datadir/streams_group_json.h"

#include <fmt/format.h>

#include <variant>
#include <vector>

#include "broker/groups/streams/records.h"
#include "datadir/group_json_lists.h"
#include "datadir/rendering.h"

namespace cordwood::offline {
namespace {

namespace streams = broker::groups::streams;

// Names a task as Kafka Streams does: "0_3" is partition 3 of subtopology 0.
std::string task_ids_as_json(const streams::TaskSet& tasks) {
  std::string out = "[";
  for (const streams::TaskId& task : tasks.ids()) {
    if (out.size() > 1) out += ',';
    append_json_string(out, fmt::format("{}_{}", task.subtopology, task.partition));
  }
  return out + "]";
}

std::string tasks_as_json(const streams::Tasks& tasks) {
  std::string out;
  JsonLine line(out);
  line.raw("active", task_ids_as_json(tasks.active)).raw("standby", task_ids_as_json(tasks.standby));
  line.raw("warmup", task_ids_as_json(tasks.warmup)).end_inner();
  return out;
}

std::string internal_topics_as_json(const std::vector<streams::InternalTopic>& topics) {
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const streams::InternalTopic& topic : topics) names.push_back(topic.name);
  return topic_names_as_json(names);
}

std::string subtopologies_as_json(const streams::StoredTopology& topology) {
  std::string out = "[";
  for (const streams::Subtopology& subtopology : topology.subtopologies) {
    if (out.size() > 1) out += ',';
    JsonLine line(out);
    line.text("id", subtopology.subtopology_id).raw("source_topics", topic_names_as_json(subtopology.source_topics));
    line.raw("repartition_source_topics", internal_topics_as_json(subtopology.repartition_source_topics));
    line.raw("repartition_sink_topics", topic_names_as_json(subtopology.repartition_sink_topics));
    line.raw("changelog_topics", internal_topics_as_json(subtopology.state_changelog_topics)).end_inner();
  }
  return out + "]";
}

struct StreamsRecordFields {
  JsonLine& line;
  const std::string& group;

  JsonLine& start(const char* type) const { return line.text("type", type).text("group", group); }

  void operator()(const streams::GroupEpochChange& change) const {
    start("streams_group_metadata");
    if (change.value) line.number("group_epoch", change.value->epoch);
  }
  void operator()(const streams::TopologyChange& change) const {
    start("streams_group_topology");
    if (!change.value) return;
    line.number("topology_epoch", change.value->epoch());
    line.raw("subtopologies", subtopologies_as_json(change.value->stored()));
  }
  void operator()(const streams::AssignmentEpochChange& change) const {
    start("streams_group_target_metadata");
    if (change.value) line.number("assignment_epoch", change.value->assignment_epoch);
  }
  void operator()(const streams::MetadataChange& change) const {
    start("streams_group_member").text("member_id", change.member_id);
    if (!change.value) return;
    const streams::MemberMetadata& member = *change.value;
    if (member.instance_id) line.text("instance_id", *member.instance_id);
    line.text("client_id", member.client_id).text("client_host", member.client_host);
    line.text("process_id", member.process_id).number("topology_epoch", member.topology_epoch);
  }
  void operator()(const streams::TargetChange& change) const {
    start("streams_group_target_assignment").text("member_id", change.member_id);
    if (change.value) line.raw("target", tasks_as_json(*change.value));
  }
  void operator()(const streams::CurrentChange& change) const {
    start("streams_group_current_assignment").text("member_id", change.member_id);
    if (!change.value) return;
    line.number("member_epoch", change.value->epoch).raw("assigned", tasks_as_json(change.value->assigned));
    line.raw("revoking", tasks_as_json(change.value->revoking));
  }
};

}  // namespace

std::optional<std::string> describe_streams_group_record(std::int16_t key_type, BytesView key,
                                                         std::optional<BytesView> value) {
  const Result<streams::Record> record = streams::decode_record(key, value);
  if (!record) return std::nullopt;
  std::string out;
  JsonLine line(out);
  std::visit(StreamsRecordFields{line, record->group}, record->change);
  if (!value) line.boolean("deleted", true);
  line.number("key_type", key_type).end_inner();
  return out;
}

}  // namespace cordwood::offline
