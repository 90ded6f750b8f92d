// Builds the responses to OffsetFetch. A partition without a committed offset is returned with offset -1.
//
// A response shows only the offsets that the high watermark has passed. With `require_stable` (KIP-447), a partition
// for which an open transaction holds an offset gets UNSTABLE_OFFSET_COMMIT. The offsets of a deleted topic are left
// out; see is_outdated() in deletion.h.
#pragma once

#include <cstdint>

#include "broker/groups/caller.h"
#include "broker/metadata/image.h"
#include "protocol/error_code.h"
#include "protocol/messages/offset_fetch.h"

namespace cordwood::broker::groups {

class GroupStore;

// For versions 1 to 7, which name one group.
protocol::OffsetFetchResponse fetch_single_group(const GroupStore& store, const protocol::OffsetFetchRequest& request,
                                                 const Caller& caller, const metadata::Image& image);
protocol::OffsetFetchResponse single_group_error(const protocol::OffsetFetchRequest& request, std::int16_t version,
                                                 protocol::ErrorCode error);

// For `group`, which is one of the groups in a request of version 8 or later.
protocol::OffsetFetchResponse::Group fetch_listed_group(const GroupStore& store,
                                                        const protocol::OffsetFetchRequest& request,
                                                        const protocol::OffsetFetchRequest::Group& group,
                                                        const Caller& caller, const metadata::Image& image);

}  // namespace cordwood::broker::groups
