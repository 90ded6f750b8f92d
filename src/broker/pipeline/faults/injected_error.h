// Gives a request, or the selected topics or partitions in it, an error of the test's choice.
//
// What gets the error is never applied, and the rest of the request is served as usual. The means depend on the API:
//
//   Produce, Fetch, share requests  Their service reports the error (api/partition_errors.h).
//   Metadata, OffsetFetch           They are served, and the selected results are overwritten in the response.
//   the others                      The selected entries are taken out of the request, and added to the response.
//
// Without a selection, the others fail as a whole and no handler runs. So do errors that only a whole request can have.
// Thread safety: the event loop of the exchange.
#pragma once

#include <string>

#include "broker/api/partition_errors.h"
#include "broker/exchange.h"
#include "broker/pipeline/faults/request_contents.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

struct InjectedError {
  protocol::ErrorCode code = protocol::ErrorCode::NONE;
  PartitionSelector selector;
};

// Whether the response would have a place for the error. A Fetch without partitions has none, for example.
bool can_carry_error(RequestContents& request, const InjectedError& error);

// can_carry_error() must be true. If the exchange is still pending afterwards, it must go on to its handler. `message`
// is for responses that have one.
void inject_error(Exchange& exchange, const InjectedError& error, const std::string& message);

}  // namespace cordwood::broker
