// Decides which entries of a Produce request are handled, and where each is in the response.
#pragma once

#include <cstdint>

#include "broker/handlers/scratch.h"

namespace cordwood::broker {

enum class TopicsNamed : std::uint8_t { by_name, by_id };

// Fills `scratch.entries` from `scratch.request`, and gives `scratch.response` a topic and a partition for each. The
// partitions' fields are left as they were.
//
// The entries keep the order of the request, unless it repeats a topic or a partition. Then they are sorted, and only
// the last entry of each partition counts, as in Kafka.
void lay_out_produce(ProduceScratch& scratch, TopicsNamed naming);

}  // namespace cordwood::broker
