#include "broker/groups/common/member_timeouts.h"

#include <optional>

#include "broker/groups/group_store.h"
#include "broker/groups/share/scope.h"

namespace cordwood::broker::groups::common {
namespace {

// The time that a member has for confirming a revocation. Absent if the group does not wait for one.
std::optional<DurationMs> revocation_timeout(const consumer::Member& member) {
  const bool waits = member.current.state == consumer::MemberState::unrevoked_partitions &&
                     member.current.epoch != consumer::kStaticLeaveEpoch && !member.uses_classic_protocol();
  return waits ? std::optional(DurationMs{member.subscription.rebalance_timeout_ms}) : std::nullopt;
}

std::optional<DurationMs> revocation_timeout(const streams::Member& member) {
  const bool waits = member.current.state == streams::MemberState::unrevoked_tasks &&
                     member.current.epoch != consumer::kStaticLeaveEpoch;
  return waits ? std::optional(DurationMs{member.metadata.rebalance_timeout_ms}) : std::nullopt;
}

std::optional<DurationMs> revocation_timeout(const share::Member& /*member*/) {
  return std::nullopt;
}

// Calls `visit` with the group of this type and id, which is blank if there is none.
void visit_typed_group(const GroupStore& store, GroupType type, const std::string& id, const auto& visit) {
  store.for_each_table([&](GroupType table_type, const auto& table) {
    if (table_type == type) visit(table.find_or_blank(id));
  });
}

const char* failure_of(Timeout kind) {
  if (kind == Timeout::session) return "sent no heartbeat within its session timeout";
  if (kind == Timeout::revocation) return "did not confirm a revocation within its rebalance timeout";
  if (kind == Timeout::classic_join) return "did not rejoin within its rebalance timeout";
  return "did not sync within its rebalance timeout";
}

}  // namespace

void MemberTimeouts::restart(const std::string& member_id, Timeout kind, DurationMs duration) const {
  const MonotonicNs deadline = clock.monotonic() + to_ns(duration);
  if (operation.move_timer(name_of(member_id, kind), deadline)) return;
  const auto expire = [&groups = store, &log = logger, remove = remove_member, group_type = type, id = group_id,
                       member_id, kind](coordinator::Operation& later) {
    bool applies = false;
    visit_typed_group(groups, group_type, id, [&](const auto& group) {
      const auto* member = group.find_member(member_id);
      applies = member != nullptr && (kind != Timeout::revocation || revocation_timeout(*member));
    });
    if (!applies) return;
    log.info("{} group {}: removed member {} because it {}", group_type_name(group_type), id, member_id,
             failure_of(kind));
    remove(id, member_id, later);
  };
  operation.set_timer(name_of(member_id, kind), deadline, expire);
}

void MemberTimeouts::start_if_stopped(const std::string& member_id, Timeout kind, DurationMs duration) const {
  if (!operation.timer_deadline(name_of(member_id, kind))) restart(member_id, kind, duration);
}

void MemberTimeouts::stop_all(const std::string& member_id) const {
  for (const Timeout kind : {Timeout::session, Timeout::revocation, Timeout::classic_join, Timeout::classic_sync}) {
    stop(member_id, kind);
  }
}

void MemberTimeouts::start_missing(DurationMs session_timeout) const {
  visit_typed_group(store, type, group_id, [&](const auto& group) {
    for (const auto& [id, member] : group.members()) {
      start_if_stopped(id, Timeout::session, session_timeout);
      if (const auto timeout = revocation_timeout(member)) start_if_stopped(id, Timeout::revocation, *timeout);
    }
  });
}

// Each type of group has its own range of kinds, because a timer may outlive its group.
coordinator::TimerName MemberTimeouts::name_of(const std::string& member_id, Timeout kind) const {
  constexpr int kStreamsSession = 40;
  const int consumer_kind = static_cast<int>(kind);
  if (type == GroupType::consumer) return {group_id, consumer_kind, member_id};
  const int session = type == GroupType::share ? static_cast<int>(share::Timer::session) : kStreamsSession;
  return {group_id, session + consumer_kind - static_cast<int>(Timeout::session), member_id};
}

}  // namespace cordwood::broker::groups::common
