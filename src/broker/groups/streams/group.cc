#include "broker/groups/streams/group.h"

#include <utility>
#include <variant>

namespace cordwood::broker::groups::streams {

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

template <class MemberChange, class Part>
MemberChange Group::set_part(const MemberChange& change, Part Member::* part, bool Member::* has_record) {
  MemberChange inverse = core_.set_part(change, part, has_record);
  if (find_member(change.member_id) == nullptr) soft_.task_offsets.erase(change.member_id);
  return inverse;
}

Change Group::apply(const Change& change) {
  const common::Overloaded cases{
      [this](const GroupEpochChange& epoch) { return core_.set_epoch(epoch); },
      [this](const TopologyChange& topology) {
        soft_.configured.reset();
        return TopologyChange{std::exchange(topology_, topology.value)};
      },
      [this](const AssignmentEpochChange& epoch) { return core_.set_assignment_epoch(epoch); },
      [this](const MetadataChange& metadata) {
        auto inverse = set_part(metadata, &Member::metadata, &Member::has_metadata_record);
        core_.index_instance_id(inverse, metadata);
        return inverse;
      },
      [this](const TargetChange& target) { return set_part(target, &Member::target, &Member::has_target_record); },
      [this](const CurrentChange& current) {
        auto inverse = set_part(current, &Member::current, &Member::has_current_record);
        if (current.value) {
          for (const TaskId task : current.value->assignment_epochs.ids()) ++active_holders_.add(task);
        }
        if (!inverse.value) return inverse;
        for (const TaskId task : inverse.value->assignment_epochs.ids()) {
          if (--active_holders_.add(task) == 0) active_holders_.erase(task);
        }
        return inverse;
      }};
  Change undo = std::visit<Change>(cases, change);
  if (is_empty()) soft_.shutdown_requested_by.reset();
  return undo;
}

const GroupEpoch& Group::epoch_record() const {
  static const GroupEpoch kInitial{.epoch = decltype(core_)::kInitialEpoch};
  return core_.epoch_record() ? *core_.epoch_record() : kInitial;
}

State Group::state() const {
  if (is_empty()) return State::empty;
  if (!topology_ || topology_->epoch() != epoch_record().validated_topology_epoch) return State::not_ready;
  if (epoch() > assignment_epoch()) return State::assigning;
  return core_.are_all_reconciled() ? State::stable : State::reconciling;
}

bool Group::is_subscribed_to(std::string_view topic) const {
  return !is_empty() && topology_ && topology_->reader_of(topic) != nullptr;
}

bool Group::operator==(const Group& other) const {
  return core_ == other.core_ && topology_ == other.topology_ && active_holders_ == other.active_holders_;
}

}  // namespace cordwood::broker::groups::streams
