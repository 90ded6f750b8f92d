#include "broker/groups/committed_group.h"

#include <memory>
#include <variant>

namespace cordwood::broker::groups {

CommittedGroup::CommittedGroup(const GroupStore& store, const std::string& id)
    : classic_(store.find(id)), consumer_(store.consumer_groups().find(id)) {
  const auto* inverses = store.hidden_changes().find(id);
  if (inverses == nullptr) return;
  if (consumer_ != nullptr) rewound_ = *consumer_;
  for (auto inverse = inverses->rbegin(); inverse != inverses->rend(); ++inverse) {
    if (const auto* record = std::get_if<consumer::Record>(&*inverse)) {
      rewound_.apply(record->change);
    } else {
      classic_ = std::get<std::shared_ptr<Group>>(*inverse).get();
    }
  }
  consumer_ = rewound_.has_records() ? &rewound_ : nullptr;
}

}  // namespace cordwood::broker::groups
