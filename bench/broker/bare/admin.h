// The requests before and after a load: InitProducerId, CreateTopics, DeleteTopics, Metadata and ListOffsets.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "logs.h"

namespace cordwood::bench {

// Returns the response from after its correlation id.
// Errors: unsupported for any other API, corrupt, io.
Result<ByteVector> respond_to_admin_request(Topics& topics, BytesView frame);

}  // namespace cordwood::bench
