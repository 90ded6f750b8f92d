// Declares the handler of each API in api/served_apis.inc. Each has a file of its own, handlers/NN_name.cc.
#pragma once

#include "broker/api/served_apis.h"
#include "broker/exchange.h"

namespace cordwood::broker {

using Handler = void (*)(Broker&, Exchange);

// `api` must be an element of api_table().
Handler handler_of(const ApiEntry& api);

#define SERVED_API(key, name, min_advertised, min_version, max_version, handler, ...) void handler(Broker&, Exchange);
#include "broker/api/served_apis.inc"
#undef SERVED_API

}  // namespace cordwood::broker
