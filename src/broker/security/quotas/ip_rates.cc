#include "broker/security/quotas/ip_rates.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <memory>
#include <utility>

#include "broker/security/quotas/quota_names.h"

namespace cordwood::broker {
namespace {

using StoredIpRates = std::map<std::optional<std::string>, std::int32_t>;

std::string ip_address_text(int family, const void* address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  ::inet_ntop(family, address, text.data(), text.size());
  return text.data();
}

StoredIpRates stored_ip_rates(const metadata::Image& image) {
  StoredIpRates rates;
  for (const auto& [entity, values] : image.quotas) {
    const auto name = entity.parts.find(kIpEntity);
    const auto rate = values.find(kConnectionRateKey);
    if (name == entity.parts.end() || rate == values.end() || std::isnan(rate->second)) continue;
    rates[name->second] = static_cast<std::int32_t>(std::clamp<double>(rate->second, 0, INT32_MAX));
  }
  return rates;
}

IpConnectionRates resolve_ip_rates(const StoredIpRates& stored, const HostResolver& resolve) {
  IpConnectionRates rates;
  for (const auto& [name, rate] : stored) {
    if (!name) {
      rates.default_rate = rate;
      continue;
    }
    std::optional<std::string> address = canonical_ip_address(*name);
    if (!address) address = resolve(*name);
    if (!address) continue;
    // Several entities can stand for one address. The strictest counts.
    const auto [entry, is_new] = rates.by_address.emplace(*address, rate);
    entry->second = std::min(entry->second, rate);
  }
  return rates;
}

}  // namespace

std::optional<std::string> canonical_ip_address(const std::string& name) {
  constexpr std::size_t kMappedIpv4Offset = 12;
  if (name.find('\0') != std::string::npos) return std::nullopt;
  in_addr v4{};
  if (::inet_pton(AF_INET, name.c_str(), &v4) == 1) return ip_address_text(AF_INET, &v4);
  const bool has_brackets = name.starts_with('[') && name.ends_with(']');
  const std::string bare = has_brackets ? name.substr(1, name.size() - 2) : name;
  in6_addr v6{};
  if (::inet_pton(AF_INET6, bare.c_str(), &v6) != 1) return std::nullopt;
  if (IN6_IS_ADDR_V4MAPPED(&v6)) return ip_address_text(AF_INET, &v6.s6_addr[kMappedIpv4Offset]);
  return ip_address_text(AF_INET6, &v6);
}

std::optional<std::string> resolve_quota_host(const std::string& host_name) {
  if (host_name.find('\0') != std::string::npos) return std::nullopt;
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  // No host name has a colon, so a malformed IPv6 address is not sent to a DNS server.
  if (host_name.find(':') != std::string::npos) hints.ai_flags = AI_NUMERICHOST;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host_name.c_str(), nullptr, &hints, &found) != 0) return std::nullopt;
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(found, &::freeaddrinfo);
  const addrinfo* chosen = found;
  while (chosen != nullptr && chosen->ai_family != AF_INET) chosen = chosen->ai_next;
  if (chosen == nullptr) chosen = found;
  std::array<char, NI_MAXHOST> text{};
  if (::getnameinfo(chosen->ai_addr, chosen->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) != 0) {
    return std::nullopt;
  }
  const std::string address = text.data();
  return canonical_ip_address(address.substr(0, address.find('%')));
}

std::optional<IpConnectionRates> IpRateTracker::update(const metadata::Image& image) {
  StoredIpRates stored = stored_ip_rates(image);
  if (stored == stored_) return std::nullopt;
  stored_ = std::move(stored);
  return resolve_ip_rates(stored_, resolve_);
}

}  // namespace cordwood::broker
