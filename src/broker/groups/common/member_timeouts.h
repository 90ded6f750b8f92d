// The timers that remove the unresponsive members of one consumer, share or streams group.
//
// It lives for one operation. A rollback leaves timers running, so a timer that expires first checks that its member
// still exists and still has to do what it waits for. Thread safety: none; the shard's lock guards it.
#pragma once

#include <functional>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "broker/coordinator/operation.h"
#include "broker/groups/consumer/group_updater.h"
#include "broker/groups/group_type.h"

namespace cordwood::broker::groups::common {

using consumer::Timeout;

struct MemberTimeouts {
  // Restarting a timeout that is running allocates no memory.
  void restart(const std::string& member_id, Timeout kind, DurationMs duration) const;
  void start_if_stopped(const std::string& member_id, Timeout kind, DurationMs duration) const;
  void stop(const std::string& member_id, Timeout kind) const { operation.cancel_timer(name_of(member_id, kind)); }
  void stop_all(const std::string& member_id) const;
  // Starts the timeouts that the members lack after a load or a rollback.
  void start_missing(DurationMs session_timeout) const;
  coordinator::TimerName name_of(const std::string& member_id, Timeout kind) const;

  GroupType type;
  const std::string& group_id;
  coordinator::Operation& operation;
  // The rest must outlive the timers.
  const GroupStore& store;
  const Clock& clock;
  Logger& logger;
  // It should capture at most two pointers, or else each heartbeat allocates memory.
  std::function<void(const std::string& group_id, const std::string& member_id, coordinator::Operation&)> remove_member;
};

}  // namespace cordwood::broker::groups::common
