// Writes the decisions about one streams group and keeps its timers.
//
// It lives for one operation, and holds no state of its own. Thread safety: none; the shard's lock guards it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "broker/configs/groups/streams_group_settings.h"
#include "broker/coordinator/operation.h"
#include "broker/groups/environments.h"
#include "broker/groups/streams/group.h"
#include "broker/groups/streams/status.h"

namespace cordwood::broker::groups {
class GroupStore;
namespace common {
struct MemberTimeouts;
}
}  // namespace cordwood::broker::groups

namespace cordwood::broker::groups::streams {

class GroupUpdater {
 public:
  // All arguments must outlive it. `store` and `environment` must also outlive the timers.
  GroupUpdater(GroupStore& store, const Environment& environment, const std::string& group_id,
               coordinator::Operation& operation);

  // Blank if the group does not exist. The reference does not survive a write that creates or deletes the group.
  const Group& group() const;
  SoftState& soft();  // the group must exist
  const metadata::Image& image() const { return *image_; }
  const configs::StreamsGroupSettings& settings() const { return settings_; }

  void write(Changes changes);

  void replace_static_member(const std::string& old_id, const std::string& new_id);
  void remove_member(const std::string& member_id);

  // Raises the group epoch if the member, the topics or the settings have changed. SoftState::configured must be set.
  void update_group_epoch(const std::string& member_id, bool has_member_changed);
  // Lets further members join an empty group before the first targets are computed.
  void start_initial_delay();
  // Computes the targets if they are older than the group epoch. Returns ASSIGNMENT_DELAYED if that has to wait.
  std::optional<Status> update_targets();
  // Moves the member towards its target. Returns whether its assigned tasks have changed.
  bool reconcile_member(const std::string& member_id, const std::optional<Tasks>& owned);

  void restart_session(const std::string& member_id);
  // Starts the timeouts that the members lack after a load or a rollback.
  void start_missing_timeouts();

 private:
  common::MemberTimeouts timeouts();

  GroupStore& store_;
  const Environment& environment_;
  const std::string& group_id_;
  coordinator::Operation& operation_;
  const std::shared_ptr<const metadata::Image> image_;
  const configs::StreamsGroupSettings settings_;
};

}  // namespace cordwood::broker::groups::streams
