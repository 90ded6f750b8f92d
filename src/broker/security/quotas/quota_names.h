// The entity types and keys of quotas, as they appear in requests and metadata records.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace cordwood::broker {

inline constexpr const char* kUserEntity = "user";
inline constexpr const char* kClientIdEntity = "client-id";
inline constexpr const char* kIpEntity = "ip";

// The quotas of users and client ids.
enum class QuotaType : std::uint8_t { produce, fetch, request, controller_mutation };
inline constexpr std::size_t kQuotaTypeCount = 4;

// Indexed by QuotaType.
inline constexpr std::array<const char*, kQuotaTypeCount> kClientQuotaKeys = {
    "producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"};
// The only quota of IP addresses.
inline constexpr const char* kConnectionRateKey = "connection_creation_rate";

constexpr std::size_t index_of(QuotaType type) {
  return static_cast<std::size_t>(type);
}

}  // namespace cordwood::broker
