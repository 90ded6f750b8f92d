// Helpers for tests of streams groups: a broker with requests for the group "g".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/groups/consumer/consumer_group_testing.h"
#include "broker/groups/streams/descriptions.h"
#include "broker/groups/streams/heartbeat_response.h"
#include "broker/groups/streams/tasks_testing.h"
#include "broker/groups/streams/validation.h"

namespace cordwood::broker::groups::streams {

// The topic "t" has four partitions. The default topology reads it and has the changelog topic "store".
class StreamsTestBroker : public consumer::GroupTestBroker {
 public:
  using Settings = std::map<std::string, std::string>;

  // Targets are computed without delay, unless `settings` says otherwise.
  explicit StreamsTestBroker(const Settings& settings = {}) : GroupTestBroker(with_settings(settings)) {}

  static HeartbeatRequest join_request(const std::string& member_id) {
    HeartbeatRequest request = heartbeat_request(member_id, 0, Tasks());
    request.rebalance_timeout_ms = 30'000;
    request.process_id = "process-" + member_id;
    HeartbeatRequest::Subtopology subtopology{.subtopology_id = "0", .source_topics = {"t"}};
    subtopology.state_changelog_topics = {{.name = "store", .topic_configs = {{"cleanup.policy", "compact"}}}};
    request.topology = HeartbeatRequest::Topology{0, {subtopology}};
    return request;
  }
  static HeartbeatRequest heartbeat_request(const std::string& member_id, std::int32_t epoch,
                                            const std::optional<Tasks>& owned = std::nullopt) {
    HeartbeatRequest request{.group_id = "g", .member_id = member_id, .member_epoch = epoch};
    if (!owned) return request;
    request.active_tasks = to_task_list<HeartbeatRequest::TaskIds>(owned->active);
    request.standby_tasks = to_task_list<HeartbeatRequest::TaskIds>(owned->standby);
    request.warmup_tasks = to_task_list<HeartbeatRequest::TaskIds>(owned->warmup);
    return request;
  }

  HeartbeatResponse heartbeat(const HeartbeatRequest& request, std::int16_t version = 1) {
    return call<HeartbeatResponse>(request, version).message;
  }
  HeartbeatResponse heartbeat(const std::string& member_id, std::int32_t epoch,
                              const std::optional<Tasks>& owned = std::nullopt) {
    return heartbeat(heartbeat_request(member_id, epoch, owned));
  }
  HeartbeatResponse join_streams(const std::string& member_id) { return heartbeat(join_request(member_id)); }

  // Returns once the controller has handled the topic creations that were requested so far.
  void wait_for_controller() { create_topic("barrier" + std::to_string(++barriers_)); }

  DescribedGroup describe_streams(const std::string& group_id = "g") {
    const protocol::StreamsGroupDescribeRequest request{{group_id}, true, true};
    return call<protocol::StreamsGroupDescribeResponse>(request, 1)->groups.at(0);
  }
  // A copy of the state of "g". It is blank if that is not a streams group.
  Group streams_group() {
    Group copy;
    const protocol::ErrorCode error = (*this)->groups().runtime().read(
        "g", [&](const GroupShard& shard) { copy = shard.store.streams_groups().find_or_blank("g"); });
    if (error != protocol::ErrorCode::NONE) fail_test("the group's shard is not loaded");
    return copy;
  }

 private:
  static Config with_settings(const Settings& settings) {
    Config config = test_config();
    config.given["group.streams.initial.rebalance.delay.ms"] = "0";
    config.given["group.streams.assignment.interval.ms"] = "0";
    for (const auto& [name, value] : settings) config.given[name] = value;
    return config;
  }

  int barriers_ = 0;
};

// Absent if the response has no tasks.
inline std::optional<Tasks> tasks_of(const HeartbeatResponse& response) {
  if (!response.active_tasks) return std::nullopt;
  return Tasks{to_task_set(*response.active_tasks), to_task_set(*response.standby_tasks),
               to_task_set(*response.warmup_tasks)};
}

// "CODE: detail" for each status, separated by " | ".
inline std::string statuses_of(const HeartbeatResponse& response) {
  std::string text;
  for (const auto& [code, detail] : response.status.value()) {
    text += (text.empty() ? "" : " | ") + std::to_string(code) + ": " + detail;
  }
  return text;
}

}  // namespace cordwood::broker::groups::streams
