#include "broker/groups/share/admission.h"

#include <fmt/format.h>

#include "broker/groups/common/admission.h"
#include "broker/groups/group_store.h"

namespace cordwood::broker::groups::share {

using protocol::ErrorCode;

namespace {

constexpr std::size_t kMaxMemberIdLength = 36;

OrRejection<void> check_member_epoch(const CurrentAssignment& current, std::int32_t epoch) {
  if (epoch > current.epoch) return common::fenced_epoch(GroupType::share, epoch, current.epoch);
  if (epoch < current.epoch && epoch != current.previous_epoch) {
    return Rejection{
        ErrorCode::FENCED_MEMBER_EPOCH,
        fmt::format("The share group member has a smaller member epoch ({}) than the one known by the group "
                    "coordinator ({}), and it does not match the previous member epoch ({}). The member "
                    "must abandon all its partitions and rejoin.",
                    epoch, current.epoch, current.previous_epoch)};
  }
  return {};
}

}  // namespace

HeartbeatResponse to_heartbeat_response(const Rejection& rejection) {
  return common::rejected<HeartbeatResponse>(rejection);
}

bool is_valid_member_id(std::string_view member_id) {
  std::size_t units = 0;
  for (const char character : member_id) {
    const auto byte = static_cast<unsigned char>(character);
    const bool is_continuation = (byte & 0xC0) == 0x80;
    if (!is_continuation) units += byte >= 0xF0 ? 2 : 1;
  }
  return units > 0 && units <= kMaxMemberIdLength && member_id.size() <= 3 * kMaxMemberIdLength;
}

OrRejection<void> validate_heartbeat(const HeartbeatRequest& request) {
  TRY(common::require_ids({request.group_id, request.member_id, std::nullopt}, request.rack_id));
  TRY(common::require(request.member_epoch >= kLeaveEpoch, "MemberEpoch is invalid."));
  const bool names_topics = request.subscribed_topic_names && !request.subscribed_topic_names->empty();
  return common::require(request.member_epoch != kJoinEpoch || names_topics,
                         "SubscribedTopicNames must be set in first request.");
}

OrRejection<void> admit_heartbeat(const Group& group, const HeartbeatRequest& request, std::size_t max_size) {
  const Member* member = group.find_member(request.member_id);
  const bool leaves = request.member_epoch == kLeaveEpoch;
  if (member == nullptr && !leaves && group.members().size() >= max_size) {
    return common::full_group(GroupType::share, max_size);
  }
  if (request.member_epoch == kJoinEpoch) return {};
  if (member == nullptr) return common::unknown_member(request.group_id, request.member_id);
  if (leaves) return {};
  return check_member_epoch(member->current, request.member_epoch);
}

Rejection missing_group(const std::string& group_id, bool is_other_type) {
  return common::missing_group(GroupType::share, group_id, is_other_type);
}

bool is_other_type(const GroupStore& store, const std::string& group_id) {
  if (store.share_groups().find(group_id) != nullptr) return false;
  return store.has_group(group_id) || store.preserved().contains(group_id);
}

}  // namespace cordwood::broker::groups::share
