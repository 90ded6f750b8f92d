// Builds the responses to OffsetFetch. A partition without a committed offset is returned with offset -1.
#pragma once

#include <cstdint>

#include "broker/groups/offsets/offset_store.h"
#include "broker/metadata/image.h"
#include "protocol/error_code.h"
#include "protocol/messages/offset_fetch.h"

namespace cordwood::broker::groups {

// For versions 1 to 7, which name one group.
protocol::OffsetFetchResponse fetch_single_group(const OffsetStore& store, const protocol::OffsetFetchRequest& request);
protocol::OffsetFetchResponse single_group_error(const protocol::OffsetFetchRequest& request, std::int16_t version,
                                                 protocol::ErrorCode error);

// For one of the groups in a request of version 8 or later.
protocol::OffsetFetchResponse::Group fetch_listed_group(const OffsetStore& store,
                                                        const protocol::OffsetFetchRequest::Group& request,
                                                        std::int16_t version, const metadata::Image& image);

}  // namespace cordwood::broker::groups
