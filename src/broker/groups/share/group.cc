#include "broker/groups/share/group.h"

#include <utility>
#include <variant>

namespace cordwood::broker::groups::share {

Change Group::apply(const Change& change) {
  if (!std::holds_alternative<CurrentChange>(change)) settled_at_.reset();
  const common::Overloaded cases{
      [this](const GroupEpochChange& epoch) { return core_.set_epoch(epoch); },
      [this](const AssignmentEpochChange& epoch) { return core_.set_assignment_epoch(epoch); },
      [this](const SubscriptionChange& subscription) {
        auto inverse = core_.set_part(subscription, &Member::subscription, &Member::has_subscription_record);
        if (subscription.value) {
          for (const std::string& topic : subscription.value->subscribed_topic_names) ++topics_[topic];
        }
        if (!inverse.value) return inverse;
        for (const std::string& topic : inverse.value->subscribed_topic_names) {
          if (--topics_[topic] == 0) topics_.erase(topic);
        }
        return inverse;
      },
      [this](const TargetChange& target) {
        return core_.set_part(target, &Member::target, &Member::has_target_record);
      },
      [this](const CurrentChange& current) {
        return core_.set_part(current, &Member::current, &Member::has_current_record);
      },
      [this](const StatePartitionsChange& state) {
        StatePartitionsChange inverse{std::exchange(state_partitions_, state.value.value_or(StatePartitions()))};
        if (!std::exchange(has_state_partitions_record_, state.value.has_value())) inverse.value.reset();
        return inverse;
      }};
  return std::visit<Change>(cases, change);
}

bool Group::operator==(const Group& other) const {
  return core_ == other.core_ && state_partitions_ == other.state_partitions_ &&
         has_state_partitions_record_ == other.has_state_partitions_record_ && topics_ == other.topics_;
}

}  // namespace cordwood::broker::groups::share
