// The requests before and after a load: ApiVersions, InitProducerId, CreateTopics, DeleteTopics, Metadata and
// ListOffsets.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "logs.h"

namespace cordwood::bench {

// Returns the response from after its correlation id. Metadata advertises `port`.
// Errors: unsupported for any other API, corrupt, io.
Result<ByteVector> respond_to_admin_request(Topics& topics, std::uint16_t port, BytesView frame);

}  // namespace cordwood::bench
