// The connection_creation_rate quotas of IP addresses (KIP-612), in the form that the listeners enforce.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "broker/metadata/image.h"

namespace cordwood::broker {

// New connections per second. Each address is counted separately, also under the default.
struct IpConnectionRates {
  std::map<std::string, std::int32_t> by_address;  // spelled like protocol::Peer::remote_host
  std::optional<std::int32_t> default_rate;        // for all other addresses
  bool operator==(const IpConnectionRates&) const = default;
};

// Returns the address of a host name, or nullopt if it has none. It may block.
using HostResolver = std::function<std::optional<std::string>(const std::string& host_name)>;

// The HostResolver of the operating system. As in Java, an IPv4 address is preferred.
std::optional<std::string> resolve_quota_host(const std::string& host_name);

// If `name` is an IPv4 or IPv6 address, returns it spelled like protocol::Peer::remote_host. It never blocks.
std::optional<std::string> canonical_ip_address(const std::string& name);

// Kafka also accepts a host name in place of an address. `resolve` is called for such entities only, and those that it
// cannot resolve are left out.
// For released programs (compat/).
IpConnectionRates ip_connection_rates(const metadata::Image& image, const HostResolver& resolve = resolve_quota_host);

// Follows the images, so that host names are resolved only when an IP quota changes.
//
// Thread safety: one thread at a time, which must not be an event loop.
class IpRateTracker {
 public:
  explicit IpRateTracker(HostResolver resolve = resolve_quota_host) : resolve_(std::move(resolve)) {}

  // Returns all rates if an IP quota differs from that of the previous image. Before the first image there are none.
  std::optional<IpConnectionRates> update(const metadata::Image& image);

 private:
  HostResolver resolve_;
  std::map<std::optional<std::string>, std::int32_t> stored_;  // by entity name; nullopt is the default
};

}  // namespace cordwood::broker
