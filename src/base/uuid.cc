#include "base/uuid.h"

#include <fmt/format.h>

#include <array>

#include "base/random.h"
#include "base/text/base64.h"

namespace cordwood {

std::string Uuid::to_string() const {
  std::array<std::byte, 16> bytes{};
  store_be(MutableBytesView(bytes), 0, high);
  store_be(MutableBytesView(bytes), 8, low);
  return to_base64_url(bytes);
}

std::string Uuid::to_hex() const { return fmt::format("{:016x}{:016x}", high, low); }

std::optional<Uuid> Uuid::parse(std::string_view text) {
  if (text.size() != 22) return std::nullopt;
  const std::optional<ByteVector> bytes = from_base64(text, Base64Alphabet::url);
  // The last digit has four spare bits. Comparing the texts rejects a spelling in which they are not zero.
  if (!bytes || bytes->size() != 16 || to_base64_url(*bytes) != text) return std::nullopt;
  return Uuid{load_be<std::uint64_t>(*bytes, 0), load_be<std::uint64_t>(*bytes, 8)};
}

Uuid Uuid::random(Random& random) {
  for (;;) {
    Uuid id{random.next(), random.next()};
    id.high = (id.high & ~0xf000ULL) | 0x4000ULL;
    id.low = (id.low & 0x3fffffffffffffffULL) | 0x8000000000000000ULL;
    if (!id.is_reserved() && id.to_string().front() != '-') return id;
  }
}

}  // namespace cordwood
