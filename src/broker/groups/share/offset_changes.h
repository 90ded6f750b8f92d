// AlterShareGroupOffsets and DeleteShareGroupOffsets. Both need a group without members.
//
// Each takes three steps: record the intent in the group (state_partitions.h), change the state in the share
// coordinator, and record the result. The caller has authorized the request.
// Thread safety: safe for all threads. The caller must not be inside a coordinator's operation. `done` runs once, with
// no lock held, before the function returns or later on any thread.
#pragma once

#include <functional>

#include "protocol/messages/alter_share_group_offsets.h"
#include "protocol/messages/delete_share_group_offsets.h"

namespace cordwood::broker {
class Broker;
}

namespace cordwood::broker::groups::share {

struct AdminDependencies;

using AlterRequest = protocol::AlterShareGroupOffsetsRequest;
using AlterResponse = protocol::AlterShareGroupOffsetsResponse;
using DeleteRequest = protocol::DeleteShareGroupOffsetsRequest;
using DeleteResponse = protocol::DeleteShareGroupOffsetsResponse;

// Replaces the state of the partitions with one that has only the start offset. It creates the group if necessary. The
// response has the topics and partitions in the order of the request.
void alter_start_offsets(const AdminDependencies& deps, const AlterRequest& request,
                         const std::function<void(AlterResponse)>& done);

// Removes the state of whole topics. Repeating the request repeats a removal that failed.
void delete_start_offsets(const AdminDependencies& deps, const DeleteRequest& request,
                          const std::function<void(DeleteResponse)>& done);

// Responds as delete_start_offsets() does to a request without topics, but writes no record.
void check_start_offset_deletion(const AdminDependencies& deps, const DeleteRequest& request,
                                 const std::function<void(DeleteResponse)>& done);

// For released programs (compat/).
void alter_offsets(Broker& broker, const AlterRequest& request, const std::function<void(AlterResponse)>& done);
void delete_offsets(Broker& broker, const DeleteRequest& request, const std::function<void(DeleteResponse)>& done);
void check_offset_deletion(Broker& broker, const DeleteRequest& request,
                           const std::function<void(DeleteResponse)>& done);

}  // namespace cordwood::broker::groups::share
