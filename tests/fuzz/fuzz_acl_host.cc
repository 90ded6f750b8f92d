// Fuzz entry point: the host of an ACL. Every accepted network must be read back from its canonical spelling.
#include <fmt/format.h>

#include <cstdint>
#include <cstdlib>
#include <span>

#include "base/bytes.h"
#include "broker/security/acl/acl_host.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using cordwood::broker::IpNetwork;
  const auto network = IpNetwork::of_acl_host(cordwood::as_text(std::as_bytes(std::span(data, size))));
  if (!network) return 0;
  const auto again = IpNetwork::of_acl_host(fmt::format("{}/{}", network->java_address(), network->prefix_length));
  if (again != network) std::abort();
  return 0;
}
