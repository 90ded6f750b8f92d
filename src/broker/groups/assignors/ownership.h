// The working state of an assignor: the owner of each partition of a group's topics.
//
// Members and topics are indexes into the GroupSpec, which must outlive this object. Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "broker/groups/assignors/assignor.h"

namespace cordwood::broker::groups::assignors {

using MemberIndex = std::uint32_t;
using TopicIndex = std::uint32_t;
inline constexpr MemberIndex kNoOwner = UINT32_MAX;

class Ownership {
 public:
  // No partition has an owner at first.
  explicit Ownership(const GroupSpec& group);

  // The owners of a topic's partitions, by partition number.
  std::span<MemberIndex> owners(TopicIndex topic);
  std::optional<TopicIndex> find_topic(Uuid id) const;

  // Gives `member` the partitions of its present target that exist, have no owner yet, and belong to topics that it
  // subscribes to. Returns their number. Call it at most once per member.
  std::size_t keep_target(MemberIndex member);

  // Returns each member's partitions.
  std::vector<Assignment> to_assignments() const;

 private:
  const GroupSpec& group_;
  std::vector<TopicIndex> topics_by_id_;
  std::vector<std::size_t> topic_starts_;  // into owners_, with one more entry for the end
  std::vector<MemberIndex> owners_;
  std::vector<MemberIndex> last_subscriber_;  // per topic; lets keep_target() test a subscription in constant time
};

}  // namespace cordwood::broker::groups::assignors
