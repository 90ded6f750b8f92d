#include "broker/configs/listeners.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <set>

#include "base/text/strings.h"
#include "broker/configs/config_value.h"

namespace cordwood::broker::configs {
namespace {

using Given = std::map<std::string, std::string>;
using ProtocolMap = std::map<std::string, std::string>;

Error invalid(std::string what) { return {Errc::invalid, std::move(what)}; }

std::vector<std::string> names_in(const Given& given, const std::string& key) {
  auto at = given.find(key);
  return at == given.end() ? std::vector<std::string>{} : split_list(at->second);
}

Result<ProtocolMap> read_protocol_map(const Given& given, const std::vector<std::string>& controller_names) {
  ProtocolMap map;
  auto at = given.find("listener.security.protocol.map");
  if (at == given.end()) {
    for (const char* protocol : {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}) map[protocol] = protocol;
    for (const std::string& name : controller_names) map.try_emplace(name, "PLAINTEXT");
    return map;
  }
  for (const std::string& item : split_list(at->second)) {
    auto colon = item.rfind(':');
    if (colon == std::string::npos || colon == 0) {
      return invalid(fmt::format("Invalid value {} for configuration listener.security.protocol.map: '{}' is not "
                                 "<listener>:<protocol>",
                                 at->second, item));
    }
    std::string name = to_ascii_upper(trim(std::string_view(item).substr(0, colon)));
    std::string protocol = to_ascii_upper(trim(std::string_view(item).substr(colon + 1)));
    if (protocol != "PLAINTEXT" && protocol != "SSL" && protocol != "SASL_PLAINTEXT" && protocol != "SASL_SSL") {
      return invalid(fmt::format("Invalid value {} for configuration listener.security.protocol.map: unknown "
                                 "security protocol {}",
                                 at->second, protocol));
    }
    if (!map.emplace(name, protocol).second) {
      return invalid(fmt::format("Invalid value {} for configuration listener.security.protocol.map: listener {} "
                                 "appears twice",
                                 at->second, name));
    }
  }
  return map;
}

// "NAME://host:port", the host possibly empty or an IPv6 address in brackets.
std::optional<ListenerAddress> read_address(std::string_view text) {
  auto scheme = text.find("://");
  auto colon = text.rfind(':');
  if (scheme == std::string_view::npos || scheme == 0 || colon < scheme + 3) return {};
  ListenerAddress address;
  address.name = to_ascii_upper(text.substr(0, scheme));
  std::string_view host = text.substr(scheme + 3, colon - scheme - 3);
  if (host.starts_with('[')) {
    if (!host.ends_with(']')) return {};
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return {};
  }
  if (host.find_first_of("/ []") != std::string_view::npos) return {};
  address.host = std::string(host);
  std::string_view port = text.substr(colon + 1);
  auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), address.port);
  if (port.empty() || error != std::errc{} || end != port.data() + port.size()) return {};
  return address;
}

Result<std::vector<ListenerAddress>> read_addresses(const std::string& key, const std::string& text,
                                                    const ProtocolMap& protocols) {
  std::vector<ListenerAddress> addresses;
  std::set<std::string> names;
  for (const std::string& item : split_list(text)) {
    auto address = read_address(item);
    if (!address) {
      return invalid(fmt::format("Invalid value {} for configuration {}: '{}' is not <listener>://<host>:<port>", text,
                                 key, item));
    }
    auto protocol = protocols.find(address->name);
    if (protocol == protocols.end()) {
      return invalid(fmt::format("No security protocol defined for listener {0} in {1}; add {0}:PLAINTEXT to "
                                 "listener.security.protocol.map",
                                 address->name, key));
    }
    address->protocol = protocol->second;
    if (!names.insert(address->name).second) {
      return invalid(fmt::format("Each listener must have a different name, {}: {}", key, text));
    }
    addresses.push_back(std::move(*address));
  }
  return addresses;
}

Result<void> check_ports(const std::vector<ListenerAddress>& addresses, const std::string& text) {
  std::set<std::pair<std::string, std::uint16_t>> taken;
  for (const ListenerAddress& address : addresses) {
    if (address.port != 0 && !taken.emplace(address.host, address.port).second) {
      return invalid(fmt::format("Each listener must have a different port, listeners: {}", text));
    }
  }
  return {};
}

// A member connects to the controllers with the protocol of the first of controller.listener.names. As in Kafka,
// PLAINTEXT is only assumed for it while no other listener is secured.
Result<void> check_controller_protocol(const Given& given, const ProtocolMap& protocols, const Config& config) {
  const std::string& name = config.controller_listener.name;
  const bool is_assumed = !given.contains("listener.security.protocol.map") && !protocol::parse_security_protocol(name);
  const auto is_secured = [](const ListenerAddress& listener) { return listener.protocol != "PLAINTEXT"; };
  if (protocols.contains(name) && !(is_assumed && std::ranges::any_of(config.listeners, is_secured))) return {};
  return invalid(fmt::format("No security protocol defined for listener {0} in controller.listener.names; add "
                             "{0}:PLAINTEXT to listener.security.protocol.map",
                             name));
}

}  // namespace

Result<void> read_listeners(const Given& given, Config& config) {
  std::vector<std::string> controller_names;
  for (const std::string& name : names_in(given, "controller.listener.names")) controller_names.push_back(to_ascii_upper(name));
  auto is_controller = [&](const ListenerAddress& address) {
    return std::ranges::count(controller_names, address.name) > 0;
  };
  if (!controller_names.empty()) config.controller_listener.name = controller_names.front();
  ProtocolMap protocols = TRY(read_protocol_map(given, controller_names));
  if (!controller_names.empty() && protocols.contains(controller_names.front())) {
    config.controller_listener.protocol = protocols.at(controller_names.front());
  }

  if (auto at = given.find("listeners"); at != given.end()) {
    auto all = TRY(read_addresses("listeners", at->second, protocols));
    TRY(check_ports(all, at->second));
    for (const ListenerAddress& address : all) {
      if (address.name == config.controller_listener.name) config.controller_listener = address;
    }
    if (config.controller_listener.host.empty()) config.controller_listener.host = "localhost";
    if (const auto own = std::ranges::find_if(all, is_controller); config.is_cluster_member && own != all.end()) {
      return invalid(fmt::format("listeners contains {}, which is in controller.listener.names; remove it, because a "
                                 "node with process.roles=broker has no controller listener",
                                 own->name));
    }
    std::erase_if(all, is_controller);
    if (all.empty()) return invalid("listeners: every listener is in controller.listener.names; add a listener for clients");
    config.listeners = std::move(all);
  } else if (const auto mapped = protocols.find("PLAINTEXT"); mapped != protocols.end()) {
    // The map may secure the default listener.
    for (ListenerAddress& listener : config.listeners) {
      if (listener.name == mapped->first) listener.protocol = mapped->second;
    }
  }
  if (config.is_cluster_member && !controller_names.empty()) TRY(check_controller_protocol(given, protocols, config));
  if (auto at = given.find("advertised.listeners"); at != given.end()) {
    auto all = TRY(read_addresses("advertised.listeners", at->second, protocols));
    std::erase_if(all, is_controller);
    for (const ListenerAddress& address : all) {
      if (std::ranges::count(config.listeners, address.name, &ListenerAddress::name) == 0) {
        return invalid(fmt::format("advertised.listeners contains {}, but listeners does not", address.name));
      }
      if (address.host == "0.0.0.0" || address.host == "::") {
        return invalid(fmt::format("advertised.listeners cannot use the nonroutable meta-address {}. Use a routable IP "
                                   "address.",
                                   address.host));
      }
    }
    if (!all.empty()) config.advertised_listeners = std::move(all);
  }
  return {};
}

protocol::SecurityProtocol security_protocol_of(const ListenerAddress& listener) {
  if (listener.protocol.empty()) return protocol::SecurityProtocol::plaintext;
  const std::optional<protocol::SecurityProtocol> parsed = protocol::parse_security_protocol(listener.protocol);
  CHECK(parsed.has_value(), "listener {} has the unknown security protocol {}", listener.name, listener.protocol);
  return *parsed;
}

}  // namespace cordwood::broker::configs
