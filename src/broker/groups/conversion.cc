#include "broker/groups/conversion.h"

#include "broker/coordinator/operation.h"
#include "broker/groups/group_store.h"

namespace cordwood::broker::groups {

bool replace_empty_classic_group(GroupStore& store, const std::string& id, coordinator::Operation& operation) {
  const Group* group = store.find(id);
  if (group == nullptr || group->state() != GroupState::empty) return false;
  operation.write_all(store, store.tombstones_of(id));
  operation.cancel_timers(id);
  return true;
}

}  // namespace cordwood::broker::groups
