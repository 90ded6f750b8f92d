// A Fetch request that keeps the capacity of its lists for the next one of the thread.
#pragma once

#include <memory>

#include "protocol/messages/fetch.h"

namespace cordwood::broker {

// Returns a request to the spares of the thread that releases it.
struct KeepFetchRequest {
  void operator()(protocol::FetchRequest* request) const;
};
using FetchRequestLease = std::unique_ptr<protocol::FetchRequest, KeepFetchRequest>;

// The request is as an earlier lease of this thread left it, or new.
FetchRequestLease take_fetch_request();

}  // namespace cordwood::broker
