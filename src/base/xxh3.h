// The 64-bit XXH3 hash with seed 0 and the default secret, as the xxHash specification defines it.
//
// Kafka uses it for the metadata hash of consumer groups. Inputs are short, so there is no streaming or SIMD form.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace cordwood {

std::uint64_t xxh3_64(BytesView input);

}  // namespace cordwood
