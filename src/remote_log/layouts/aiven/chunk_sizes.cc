#include "remote_log/layouts/aiven/chunk_sizes.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <optional>

#include "base/bytes.h"
#include "base/text/base64.h"
#include "remote_log/layouts/aiven/chunk_codec.h"

namespace cordwood::remote_log::aiven {

Result<std::string> encode_chunk_sizes(std::span<const std::int32_t> sizes) {
  ByteWriter out;
  out.i32(static_cast<std::int32_t>(sizes.size()));
  if (const auto others = sizes.first(sizes.size() - 1); !others.empty()) {
    const auto [base, largest] = std::ranges::minmax(others);
    const int width =
        std::max(1, (static_cast<int>(std::bit_width(static_cast<std::uint32_t>(largest - base))) + 7) / 8);
    out.i32(base);
    out.i8(static_cast<std::int8_t>(width));
    for (const std::int32_t size : others) {
      for (int byte = width - 1; byte >= 0; --byte) out.u8(static_cast<std::uint8_t>((size - base) >> (8 * byte)));
    }
  }
  out.i32(sizes.back());
  ByteVector frame;
  TRY(ChunkCodec(Compressed::yes, nullptr).encode(out.view(), frame));
  return to_base64(frame);
}

Result<std::vector<std::int32_t>> decode_chunk_sizes(std::string_view text, std::int64_t count) {
  const std::optional<ByteVector> frame = from_base64(text);
  if (!frame) return Error{Errc::corrupt, "it is not Base64"};
  const ByteVector bytes = TRY(decompress_frame(*frame, kMaxChunkSizesBytes));
  ByteReader in(bytes);
  if (const std::int32_t stated = in.i32(); stated != count || count < 1) {
    return Error{Errc::corrupt, fmt::format("it lists {} chunks instead of {}", stated, count)};
  }
  const std::int64_t base = count > 1 ? in.i32() : 0;
  const int width = count > 1 ? in.i8() : 1;
  if (base < 0 || width < 1 || width > 4 || static_cast<std::int64_t>(in.remaining()) != (count - 1) * width + 4) {
    return Error{Errc::corrupt, "its length contradicts its header"};
  }
  std::vector<std::int32_t> sizes;
  sizes.reserve(static_cast<std::size_t>(count));
  for (std::int64_t index = 1; index < count; ++index) {
    std::int64_t excess = 0;
    for (int byte = 0; byte < width; ++byte) excess = (excess << 8) | in.u8();
    if (base + excess > INT32_MAX) return Error{Errc::corrupt, "a size is out of range"};
    sizes.push_back(static_cast<std::int32_t>(base + excess));
  }
  sizes.push_back(in.i32());
  return sizes;
}

}  // namespace cordwood::remote_log::aiven
