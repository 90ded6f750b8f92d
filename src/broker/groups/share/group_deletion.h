// The first step of DeleteGroups for a share group: deleting its state in the share coordinator.
//
// Thread safety: safe for all threads. The caller must not be inside a coordinator's operation.
#pragma once

#include <functional>
#include <string>

#include "protocol/error_code.h"

namespace cordwood::broker {
class Broker;
}

namespace cordwood::broker::groups::share {

struct AdminDependencies;

// Marks all topics of the group as deleting, and then removes their state. `done` runs once, with no lock held, before
// this returns or later on any thread. It gets
//  - NONE if the group's tombstones may be written, which includes an id that is not that of a share group;
//  - NON_EMPTY_GROUP; or
//  - the error of the group coordinator or the share coordinator. Another call then repeats the removal.
void delete_persisted_state(const AdminDependencies& deps, const std::string& group_id,
                            const std::function<void(protocol::ErrorCode)>& done);

// For released programs (compat/).
void delete_group_state(Broker& broker, const std::string& group_id,
                        const std::function<void(protocol::ErrorCode)>& done);

}  // namespace cordwood::broker::groups::share
