#include "broker/groups/streams/group.h"

#include <utility>
#include <variant>

namespace cordwood::broker::groups::streams {
namespace {

// Stores `value`, or `blank` for a tombstone, in one part of a member. Returns the value that its record had before.
template <class Part>
std::optional<Part> replace_part(Part& part, bool& has_record, const std::optional<Part>& value, Part blank) {
  Part previous = std::exchange(part, value.value_or(std::move(blank)));
  if (!std::exchange(has_record, value.has_value())) return std::nullopt;
  return previous;
}

}  // namespace

const char* to_string(State state) {
  switch (state) {
    case State::empty:
      return "Empty";
    case State::not_ready:
      return "NotReady";
    case State::assigning:
      return "Assigning";
    case State::reconciling:
      return "Reconciling";
    case State::stable:
      return "Stable";
  }
  return "Unknown";
}

Change Group::apply(const Change& change) {
  Change inverse = std::visit([this](const auto& typed) { return apply_change(typed); }, change);
  if (members_.empty()) soft_.shutdown_requested_by.reset();
  return inverse;
}

const GroupEpoch& Group::epoch_record() const {
  static const GroupEpoch kInitial{.epoch = kInitialEpoch};
  return epoch_ ? *epoch_ : kInitial;
}

std::optional<TimestampMs> Group::assigned_at() const {
  if (!assignment_ || assignment_->assignment_timestamp == 0) return std::nullopt;
  return TimestampMs{assignment_->assignment_timestamp};
}

State Group::state() const {
  if (members_.empty()) return State::empty;
  if (!topology_ || topology_->epoch() != epoch_record().validated_topology_epoch) return State::not_ready;
  if (epoch() > assignment_epoch()) return State::assigning;
  for (const auto& [id, member] : members_) {
    if (!member.is_reconciled_to(assignment_epoch())) return State::reconciling;
  }
  return State::stable;
}

bool Group::is_subscribed_to(std::string_view topic) const {
  return !members_.empty() && topology_ && topology_->reader_of(topic) != nullptr;
}

const Member* Group::find_member(std::string_view member_id) const {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : &found->second;
}

const std::string* Group::static_member_id(const std::optional<std::string>& instance_id) const {
  if (!instance_id) return nullptr;
  const auto found = static_member_ids_.find(*instance_id);
  return found == static_member_ids_.end() ? nullptr : &found->second;
}

bool Group::operator==(const Group& other) const {
  return epoch_ == other.epoch_ && topology_ == other.topology_ && assignment_ == other.assignment_ &&
         members_ == other.members_ && static_member_ids_ == other.static_member_ids_ &&
         active_holders_ == other.active_holders_;
}

Change Group::apply_change(const GroupEpochChange& change) {
  return GroupEpochChange{std::exchange(epoch_, change.value)};
}

Change Group::apply_change(const TopologyChange& change) {
  soft_.configured.reset();
  return TopologyChange{std::exchange(topology_, change.value)};
}

Change Group::apply_change(const AssignmentEpochChange& change) {
  return AssignmentEpochChange{std::exchange(assignment_, change.value)};
}

Change Group::apply_change(const MetadataChange& change) {
  const auto entry = members_.try_emplace(change.member_id).first;
  MemberMetadata& metadata = entry->second.metadata;
  if (const std::string* owner = static_member_id(metadata.instance_id); owner && *owner == change.member_id) {
    static_member_ids_.erase(*metadata.instance_id);
  }
  auto previous = replace_part(metadata, entry->second.has_metadata_record, change.value, blank_metadata());
  if (metadata.instance_id) static_member_ids_[*metadata.instance_id] = change.member_id;
  erase_if_without_records(entry);
  return MetadataChange{change.member_id, std::move(previous)};
}

Change Group::apply_change(const TargetChange& change) {
  const auto entry = members_.try_emplace(change.member_id).first;
  auto previous = replace_part(entry->second.target, entry->second.has_target_record, change.value, Tasks());
  erase_if_without_records(entry);
  return TargetChange{change.member_id, std::move(previous)};
}

Change Group::apply_change(const CurrentChange& change) {
  const auto entry = members_.try_emplace(change.member_id).first;
  CurrentAssignment& current = entry->second.current;
  for (const TaskId task : current.assignment_epochs.ids()) {
    if (--active_holders_.add(task) == 0) active_holders_.erase(task);
  }
  auto previous = replace_part(current, entry->second.has_current_record, change.value, CurrentAssignment());
  for (const TaskId task : current.assignment_epochs.ids()) ++active_holders_.add(task);
  erase_if_without_records(entry);
  return CurrentChange{change.member_id, std::move(previous)};
}

void Group::erase_if_without_records(ByName<Member>::iterator member) {
  const Member& parts = member->second;
  if (parts.has_metadata_record || parts.has_current_record || parts.has_target_record) return;
  soft_.task_offsets.erase(member->first);
  members_.erase(member);
}

}  // namespace cordwood::broker::groups::streams
