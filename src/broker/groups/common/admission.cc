#include "broker/groups/common/admission.h"

#include <fmt/format.h>

#include <cctype>
#include <string_view>

#include "base/text/strings.h"
#include "broker/groups/group_store.h"

namespace cordwood::broker::groups::common {

using protocol::ErrorCode;

OrRejection<void> require(bool condition, const char* message) {
  if (condition) return {};
  return Rejection{ErrorCode::INVALID_REQUEST, message};
}

OrRejection<void> require_ids(const MemberIds& ids, const std::optional<std::string>& rack_id, bool needs_member_id) {
  const auto has_text = [](std::string_view id) { return !java_trimmed(id).empty(); };
  TRY(require(!needs_member_id || has_text(ids.member_id), "MemberId can't be empty."));
  TRY(require(has_text(ids.group_id), "GroupId can't be empty."));
  TRY(require(!ids.instance_id || has_text(*ids.instance_id), "InstanceId can't be empty."));
  return require(!rack_id || has_text(*rack_id), "RackId can't be empty.");
}

OrRejection<void> check_group_id(const GroupStore& store, GroupType type, const std::string& group_id,
                                 std::int32_t member_epoch, bool may_convert) {
  const std::optional<GroupType> existing = store.type_of(group_id);
  if (existing == type) return {};
  const bool joins = member_epoch == consumer::kJoinEpoch;
  const bool is_taken = store.preserved().contains(group_id) || (existing && !(joins && may_convert));
  if (is_taken || member_epoch < 0) return missing_group(type, group_id, is_taken);
  if (joins) return {};
  std::string message = fmt::format("{} group {} not found.", group_type_name(type), group_id);
  message.front() = static_cast<char>(std::toupper(message.front()));
  return Rejection{ErrorCode::GROUP_ID_NOT_FOUND, message};
}

Rejection missing_group(GroupType type, const std::string& group_id, bool is_other_type) {
  if (!is_other_type) return {ErrorCode::GROUP_ID_NOT_FOUND, fmt::format("Group {} not found.", group_id)};
  return {ErrorCode::GROUP_ID_NOT_FOUND, fmt::format("Group {} is not a {} group.", group_id, group_type_name(type))};
}

Rejection full_group(GroupType type, std::size_t max_size) {
  return {ErrorCode::GROUP_MAX_SIZE_REACHED,
          fmt::format("The {} group has reached its maximum capacity of {} members.", group_type_name(type), max_size)};
}

Rejection unreleased_instance(const MemberIds& ids, const std::string& owner_id) {
  return {ErrorCode::UNRELEASED_INSTANCE_ID,
          fmt::format("Static member {} with instance id {} cannot join the group because the instance id is owned by "
                      "{} member.",
                      ids.member_id, *ids.instance_id, owner_id)};
}

Rejection fenced_epoch(GroupType type, std::int32_t sent, std::int32_t known) {
  return {ErrorCode::FENCED_MEMBER_EPOCH,
          fmt::format("The {} group member has a {} member epoch ({}) than the one known by the group coordinator "
                      "({}). The member must abandon all its partitions and rejoin.",
                      group_type_name(type), sent > known ? "greater" : "smaller", sent, known)};
}

Rejection unknown_member(const std::string& group_id, const std::string& member_id) {
  return {ErrorCode::UNKNOWN_MEMBER_ID, fmt::format("Member {} is not a member of group {}.", member_id, group_id)};
}

OrRejection<void> check_instance_owner(const MemberIds& ids, const std::string* owner_id) {
  if (!ids.instance_id || (owner_id != nullptr && *owner_id == ids.member_id)) return {};
  if (owner_id == nullptr) {
    return Rejection{ErrorCode::UNKNOWN_MEMBER_ID, fmt::format("Instance id {} is unknown.", *ids.instance_id)};
  }
  return Rejection{ErrorCode::FENCED_INSTANCE_ID,
                   fmt::format("Static member {} with instance id {} was fenced by member {}.", ids.member_id,
                               *ids.instance_id, *owner_id)};
}

}  // namespace cordwood::broker::groups::common
