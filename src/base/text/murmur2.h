// The hash by which Kafka's Java producer chooses a partition.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace cordwood {

// MurmurHash2 with the seed of Java's client, as a signed number of 32 bits.
std::int32_t murmur2(BytesView bytes);

}  // namespace cordwood
