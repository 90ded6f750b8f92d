// The text of a manifest's transformedChunks, which lists the stored size of each compressed chunk.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"

namespace cordwood::remote_log::aiven {

// The plugin rejects a list that is longer before its compression.
inline constexpr std::int64_t kMaxChunkSizesBytes = 10 * MiB;
// So many sizes always fit.
inline constexpr std::int64_t kMaxCompressedChunks = kMaxChunkSizesBytes / 4 - 4;

// There must be at least one size, and none may be negative.
Result<std::string> encode_chunk_sizes(std::span<const std::int32_t> sizes);
// Errors: corrupt, also unless there are `count` sizes.
Result<std::vector<std::int32_t>> decode_chunk_sizes(std::string_view text, std::int64_t count);

}  // namespace cordwood::remote_log::aiven
