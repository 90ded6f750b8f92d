// Repairs a log that was loaded without the producer snapshot at its local start.
//
// Such a load knows nothing of the producers in the remote segments, and passes that on to the later snapshots and to
// the transaction indexes that it rebuilds. It leaves the file kRemoteProducersLost until the repair is done.
#pragma once

#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "storage/producer/producer_state.h"

namespace cordwood::storage {

struct LogParts;

// `producers` is the state at `offset`. Errors: invalid unless the first segment starts there; io, no_space, closed.
Result<void> replay_from_remote_producers(LogParts& parts, Offset offset, const std::vector<ProducerEntry>& producers);

}  // namespace cordwood::storage
