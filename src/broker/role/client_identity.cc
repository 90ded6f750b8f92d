#include "broker/role/client_identity.h"

#include <arpa/inet.h>

#include <array>
#include <cstdint>
#include <string_view>

#include "protocol/wire.h"

namespace cordwood::broker {
namespace {

constexpr std::int16_t kPrincipalDataVersion = 0;

}  // namespace

ByteVector encode_forwarded_principal(const protocol::Peer& client) {
  const std::string_view principal = client.principal;
  const std::size_t colon = principal.find(':');
  const bool has_type = colon != std::string_view::npos;
  protocol::Encoder encoder(protocol::Form::flexible);
  encoder.i16(kPrincipalDataVersion);
  encoder.string(has_type ? principal.substr(0, colon) : "User");
  encoder.string(has_type ? principal.substr(colon + 1) : principal);
  encoder.boolean(client.is_token_authenticated);
  encoder.uvarint(0);  // no tagged fields
  return encoder.take_bytes();
}

std::optional<ForwardedPrincipal> decode_forwarded_principal(BytesView bytes) {
  protocol::Decoder decoder(bytes, protocol::Form::flexible);
  if (decoder.i16() != kPrincipalDataVersion) return std::nullopt;
  std::string type;
  std::string name;
  decoder.string(type);
  decoder.string(name);
  const bool is_token_authenticated = decoder.boolean();
  decoder.skip_tagged_fields();
  if (!decoder.ok()) return std::nullopt;
  return ForwardedPrincipal{type + ":" + name, is_token_authenticated};
}

ByteVector encode_client_address(const std::string& host) {
  ByteVector address(sizeof(in6_addr));
  if (::inet_pton(AF_INET6, host.c_str(), address.data()) == 1) return address;
  address.resize(sizeof(in_addr));
  if (::inet_pton(AF_INET, host.c_str(), address.data()) != 1) store_be<std::uint32_t>(address, 0, INADDR_LOOPBACK);
  return address;
}

std::optional<std::string> decode_client_address(BytesView bytes) {
  if (bytes.size() != sizeof(in_addr) && bytes.size() != sizeof(in6_addr)) return std::nullopt;
  std::array<char, INET6_ADDRSTRLEN> text{};
  const int family = bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6;
  if (::inet_ntop(family, bytes.data(), text.data(), text.size()) == nullptr) return std::nullopt;
  return std::string(text.data());
}

}  // namespace cordwood::broker
