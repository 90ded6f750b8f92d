#include "broker/security/acl/acl_host.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <vector>

#include "base/text/strings.h"

namespace cordwood::broker {
namespace {

constexpr std::uint8_t kIpv4AddressBits = 32;
constexpr std::uint8_t kIpv6AddressBits = 128;
constexpr int kMaxOctetValue = 255;

Error unparsable_cidr(std::string_view text, std::string_view detail = {}) {
  return Error{Errc::invalid, fmt::format("Could not parse [{}]{}", text, detail)};
}

std::optional<int> cidr_number(std::string_view text) {
  int value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

bool is_short_decimal(std::string_view text, std::size_t max_digits) {
  return !text.empty() && text.size() <= max_digits && text.find_first_not_of("0123456789") == std::string_view::npos;
}

Result<std::uint8_t> cidr_number_up_to(std::string_view digits, int max) {
  const int value = cidr_number(digits).value_or(0);
  if (value > max) return Error{Errc::invalid, fmt::format("Value [{}] not in range [0,{}]", value, max)};
  return static_cast<std::uint8_t>(value);
}

Result<IpNetwork> parse_ipv4_cidr(std::string_view cidr, std::string_view address, std::string_view length) {
  const std::vector<std::string_view> octets = split_at(address, '.');
  const bool is_well_formed =
      octets.size() == 4 && is_short_decimal(length, 2) &&
      std::ranges::all_of(octets, [](std::string_view octet) { return is_short_decimal(octet, 3); });
  if (!is_well_formed) return unparsable_cidr(cidr);
  IpNetwork network;
  for (std::size_t i = 0; i < octets.size(); ++i) network.bytes[i] = TRY(cidr_number_up_to(octets[i], kMaxOctetValue));
  return network.widened_to(TRY(cidr_number_up_to(length, kIpv4AddressBits)));
}

// Java accepts brackets and any number of leading zeros, but inet_pton() does not.
std::string plain_ipv6_spelling(std::string_view address) {
  if (address.starts_with('[') && address.ends_with(']')) address = address.substr(1, address.size() - 2);
  constexpr std::string_view kSeparators = ":.%";
  std::string plain;
  for (std::size_t i = 0; i < address.size(); ++i) {
    const bool starts_group = plain.empty() || kSeparators.contains(plain.back());
    const bool ends_group = i + 1 == address.size() || kSeparators.contains(address[i + 1]);
    if (address[i] != '0' || !starts_group || ends_group) plain += address[i];
  }
  return plain;
}

Result<IpNetwork> parse_ipv6_cidr(std::string_view cidr, std::string_view address, std::string_view length) {
  if (length.starts_with('+') && !length.starts_with("+-")) length.remove_prefix(1);
  const std::optional<int> bits = cidr_number(length);
  if (!bits) return unparsable_cidr(cidr, " - invalid prefix length");
  if (*bits < 0 || *bits > kIpv6AddressBits) return unparsable_cidr(cidr, " - prefix length must be between 0 and 128");
  const std::optional<IpNetwork> first = IpNetwork::of_address(plain_ipv6_spelling(address));
  if (!first || address.ends_with('%')) return unparsable_cidr(address);
  if (!first->is_ipv6) return unparsable_cidr(address, " - not an IPv6 address");
  return first->widened_to(static_cast<std::uint8_t>(*bits));
}

}  // namespace

std::optional<IpNetwork> IpNetwork::of_address(std::string_view address) {
  IpNetwork network;
  network.is_ipv6 = address.contains(':');
  if (network.is_ipv6) address = address.substr(0, address.find('%'));
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (address.size() >= text.size() || address.contains('\0')) return std::nullopt;
  std::ranges::copy(address, text.begin());
  if (::inet_pton(network.is_ipv6 ? AF_INET6 : AF_INET, text.data(), network.bytes.data()) != 1) return std::nullopt;
  constexpr std::array<std::uint8_t, 12> kMappedPrefix{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
  if (network.is_ipv6 && std::equal(kMappedPrefix.begin(), kMappedPrefix.end(), network.bytes.begin())) {
    network.is_ipv6 = false;
    std::copy(network.bytes.begin() + kMappedPrefix.size(), network.bytes.end(), network.bytes.begin());
  }
  return network.widened_to(network.is_ipv6 ? kIpv6AddressBits : kIpv4AddressBits);
}

Result<IpNetwork> IpNetwork::of_cidr(std::string_view cidr) {
  const std::size_t slash = cidr.find('/');
  if (slash == std::string_view::npos) return unparsable_cidr(cidr);
  const auto parse = cidr.contains(':') ? parse_ipv6_cidr : parse_ipv4_cidr;
  return parse(cidr, cidr.substr(0, slash), cidr.substr(slash + 1));
}

std::optional<IpNetwork> IpNetwork::of_acl_host(std::string_view host) {
  if (host.contains('/')) {
    const Result<IpNetwork> network = of_cidr(host);
    return network ? std::optional(*network) : std::nullopt;
  }
  const std::optional<IpNetwork> address = of_address(host);
  // inet_pton() accepts only one spelling of an IPv4 address.
  if (!address || !host.contains(':')) return address;
  return address->java_address() == host.substr(0, host.find('%')) ? address : std::nullopt;
}

IpNetwork IpNetwork::widened_to(std::uint8_t length) const {
  IpNetwork wider{.is_ipv6 = is_ipv6, .prefix_length = length};
  const std::size_t whole_bytes = length / 8U;
  std::copy_n(bytes.begin(), whole_bytes, wider.bytes.begin());
  if (const unsigned rest = length % 8U; rest != 0) {
    wider.bytes[whole_bytes] = static_cast<std::uint8_t>(bytes[whole_bytes] & (0xffU << (8U - rest)));
  }
  return wider;
}

std::string IpNetwork::java_address() const {
  if (!is_ipv6) return fmt::format("{}.{}.{}.{}", bytes[0], bytes[1], bytes[2], bytes[3]);
  std::string text;
  for (std::size_t i = 0; i < bytes.size(); i += 2) {
    text += fmt::format("{}{:x}", i == 0 ? "" : ":", bytes[i] << 8 | bytes[i + 1]);
  }
  return text;
}

}  // namespace cordwood::broker
