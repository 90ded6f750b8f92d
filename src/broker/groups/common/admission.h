// The checks of a heartbeat that consumer, share and streams groups have in common. The messages are Kafka's.
//
// Thread safety: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "broker/groups/consumer/admission.h"
#include "broker/groups/group_type.h"
#include "protocol/error_code.h"

namespace cordwood::broker::groups {
class GroupStore;
}

namespace cordwood::broker::groups::common {

using consumer::MemberIds;
using consumer::OrRejection;
using consumer::Rejection;

template <class Response>
Response rejected(const Rejection& rejection) {
  Response response;
  response.error_code = rejection.code;
  // A message may quote a client's text, and no string on the wire may be longer than this.
  if (!rejection.message.empty()) response.error_message = rejection.message.substr(0, INT16_MAX);
  return response;
}

// These fail with INVALID_REQUEST. An id that is present must be more than white space.
OrRejection<void> require(bool condition, const char* message);
OrRejection<void> require_ids(const MemberIds& ids, const std::optional<std::string>& rack_id,
                              bool needs_member_id = true);

// Fails with GROUP_ID_NOT_FOUND unless the id names a group of this type, or the heartbeat joins and may create one.
// `may_convert` says whether a group of another type that has the id may be converted.
OrRejection<void> check_group_id(const GroupStore& store, GroupType type, const std::string& group_id,
                                 std::int32_t member_epoch, bool may_convert);

Rejection missing_group(GroupType type, const std::string& group_id, bool is_other_type);
Rejection full_group(GroupType type, std::size_t max_size);
Rejection unreleased_instance(const MemberIds& ids, const std::string& owner_id);
Rejection fenced_epoch(GroupType type, std::int32_t sent, std::int32_t known);
Rejection unknown_member(const std::string& group_id, const std::string& member_id);
// `owner_id` is the member that has the request's instance id, or null.
OrRejection<void> check_instance_owner(const MemberIds& ids, const std::string* owner_id);

// Fails with UNKNOWN_MEMBER_ID, or with FENCED_INSTANCE_ID if another member owns the instance id. Never returns null.
template <class TypedGroup>
auto identify_member(const TypedGroup& group, const MemberIds& ids) -> OrRejection<decltype(group.find_member(""))> {
  TRY(check_instance_owner(ids, group.static_member_id(ids.instance_id)));
  if (const auto* member = group.find_member(ids.member_id)) return member;
  return unknown_member(ids.group_id, ids.member_id);
}

}  // namespace cordwood::broker::groups::common
