// Reads a schema registry's topic, usually _schemas, from this broker or from the topic's leader.
#pragma once

#include <string>

#include "base/clock.h"
#include "decoding/schemas/schema_feed.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

// Each call of the feed looks the topic up again, so it may be created or replaced later. `source` and `clock` must
// outlive the feed.
decoding::SchemaFeed topic_schemas_feed(Source& source, const Clock& clock, std::string topic);

}  // namespace cordwood::inspector
