// The rules that a member of a consumer group (KIP-848) follows: what its heartbeats say, and which partitions it owns.
//
// A response sets the target. reconcile() turns the target into the owned partitions, and the next request reports
// them. The coordinator takes that report as proof that the member has committed and stopped reading all others.
// It does no I/O and has no clock. Thread safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "client/consumer/membership.h"
#include "protocol/messages/consumer_group_heartbeat.h"

namespace cordwood::client {

class HeartbeatState {
 public:
  // The member keeps `member_id` when it joins again (KIP-1082).
  HeartbeatState(GroupOptions options, std::string member_id);

  void subscribe(std::vector<std::string> topics);
  // Replaces the known topic ids with those in `metadata`.
  void learn_topics(const Lookup& metadata);
  // Whether the target has a topic whose name is unknown. Its partitions are not owned until the name is learned.
  bool has_unknown_topic() const;

  // Has only the fields that changed since the last successful heartbeat.
  protocol::ConsumerGroupHeartbeatRequest next_request() const;
  // Whether the coordinator should hear of a change without waiting for the heartbeat interval.
  bool has_news() const { return subscription_changed_ || must_report_owned_; }
  protocol::ConsumerGroupHeartbeatRequest leave_request() const;

  // `response` has no error, and belongs to next_request().
  void on_success(const protocol::ConsumerGroupHeartbeatResponse& response);
  // The coordinator may or may not have handled the request, so the next one has all fields.
  void on_failure() { sends_all_fields_ = true; }
  // The member was fenced or has left. It must not send a heartbeat until reconcile() has dropped its partitions.
  void on_removal();
  bool is_removed() const { return is_removed_; }

  // Takes one step towards the target, and returns `nothing` if there is none to take.
  Membership::Step reconcile();
  const std::vector<TopicPartition>& partitions() const { return partitions_; }

  const std::string& member_id() const { return member_id_; }
  // 0 until the member has joined.
  std::int32_t epoch() const { return epoch_; }

 private:
  struct OwnedTopic {
    std::string name;
    std::vector<std::int32_t> partitions;
    bool operator==(const OwnedTopic&) const = default;
  };
  using Owned = std::map<Uuid, OwnedTopic>;

  const std::string* find_name(Uuid topic_id) const;
  bool is_replaced(Uuid topic_id, const std::string& name) const;
  void set_owned(Owned owned);

  const GroupOptions options_;
  std::string member_id_;
  std::int32_t epoch_ = 0;
  std::vector<std::string> topics_;
  std::map<Uuid, std::string> names_;
  std::map<std::string, Uuid> ids_;
  std::map<Uuid, std::vector<std::int32_t>> target_;
  Owned owned_;
  std::vector<TopicPartition> partitions_;  // the same as owned_
  bool needs_reconciling_ = false;
  bool has_new_target_ = false;
  bool is_removed_ = false;
  bool sends_all_fields_ = true;
  bool subscription_changed_ = false;
  bool must_report_owned_ = false;
};

}  // namespace cordwood::client
