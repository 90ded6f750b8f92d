#include "broker/authorizer.h"

#include <bit>

namespace cordwood::broker {

std::int32_t authorized_operations(const Exchange& exchange, Resource resource, std::string_view name,
                                   std::int32_t supported) {
  if (exchange.admission().authorizer == nullptr) return supported;
  std::int32_t allowed = 0;
  for (auto left = static_cast<std::uint32_t>(supported); left != 0; left &= left - 1) {
    const int bit = std::countr_zero(left);
    const Verdict verdict = authorize_quietly(exchange, static_cast<Operation>(bit), resource, name);
    if (verdict == Verdict::allowed) allowed |= 1 << bit;
  }
  return allowed;
}

}  // namespace cordwood::broker
