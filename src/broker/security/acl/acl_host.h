// The host of an ACL: one address, or a network in CIDR notation.
//
// Kafka compares a single address as text, in Java's spelling, so "::1" and "localhost" never match. A network such as
// "::1/128" may use any spelling. IPv4 networks match only IPv4 clients, and IPv6 networks only IPv6 clients.
//
// Thread safety: plain values and pure functions.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace cordwood::broker {

// The addresses that share their first `prefix_length` bits. IPv4 and IPv6 networks never overlap.
struct IpNetwork {
  bool is_ipv6 = false;
  std::uint8_t prefix_length = 0;
  std::array<std::uint8_t, 16> bytes{};  // zero after the prefix; IPv4 uses the first four

  // The network of one client's address, in any usual spelling. An IPv4-mapped address counts as IPv4, and a zone
  // (%eth0) is ignored. It allocates no memory.
  static std::optional<IpNetwork> of_address(std::string_view address);
  // Accepts what Kafka does. Fails with Errc::invalid and Kafka's description of the error.
  static Result<IpNetwork> of_cidr(std::string_view cidr);
  // Returns nothing for a host that matches no client. Kafka compares a single address as text, so it counts only in
  // the spelling of java_address(): "0:0:0:0:0:0:0:1" matches, "::1" and "localhost" do not.
  static std::optional<IpNetwork> of_acl_host(std::string_view host);

  // The network of `length` bits that contains this one.
  IpNetwork widened_to(std::uint8_t length) const;
  // The first address, as Java's InetAddress.getHostAddress() writes it.
  std::string java_address() const;

  // Networks are ordered by this first.
  std::pair<bool, std::uint8_t> size_class() const { return {is_ipv6, prefix_length}; }
  friend auto operator<=>(const IpNetwork&, const IpNetwork&) = default;
};

}  // namespace cordwood::broker
