#include "broker/groups/committed_group.h"

#include <memory>
#include <variant>

namespace cordwood::broker::groups {
namespace {

// Takes back the changes of one record type on a copy, which is made only if there are any.
template <class Record, class TypedGroup, class Inverses>
const TypedGroup* rewind_group(const TypedGroup* current, const Inverses& inverses, std::optional<TypedGroup>& copy) {
  for (auto inverse = inverses.rbegin(); inverse != inverses.rend(); ++inverse) {
    const auto* record = std::get_if<Record>(&*inverse);
    if (record == nullptr) continue;
    if (!copy) copy = current != nullptr ? *current : TypedGroup();
    copy->apply(record->change);
  }
  if (!copy) return current;
  return copy->has_records() ? &*copy : nullptr;
}

}  // namespace

CommittedGroup::CommittedGroup(const GroupStore& store, const std::string& id)
    : classic_(store.find(id)),
      consumer_(store.consumer_groups().find(id)),
      share_(store.share_groups().find(id)),
      streams_(store.streams_groups().find(id)) {
  const auto* inverses = store.hidden_changes().find(id);
  if (inverses == nullptr) return;
  for (auto inverse = inverses->rbegin(); inverse != inverses->rend(); ++inverse) {
    if (const auto* before = std::get_if<std::shared_ptr<Group>>(&*inverse)) classic_ = before->get();
  }
  consumer_ = rewind_group<consumer::Record>(consumer_, *inverses, rewound_consumer_);
  share_ = rewind_group<share::Record>(share_, *inverses, rewound_share_);
  streams_ = rewind_group<streams::Record>(streams_, *inverses, rewound_streams_);
}

}  // namespace cordwood::broker::groups
