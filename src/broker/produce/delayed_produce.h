// Holds back the response of a Produce request until its appends may be acknowledged.
#pragma once

#include <span>

#include "base/threads/bound_function.h"
#include "broker/produce/append_result.h"
#include "broker/produce/produce_call.h"

namespace cordwood::broker {

// Runs `respond` on the connection's loop once all waits have ended or failed, with their results in `call`. If the
// client disconnects first, it closes the exchange instead, and the flushes go on. `respond` must keep `call` and
// `waits` alive. Call it on that loop or on the request worker.
void wait_for_appends(ProduceCall& call, std::span<ProduceWait> waits, BoundFunction respond);

}  // namespace cordwood::broker
