#include "broker/configs/cluster_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/text/strings.h"
#include "broker/configs/broker_configs.h"
#include "broker/configs/tiering/plugin_settings.h"

namespace cordwood::broker::configs {
namespace {

constexpr const char* kVotersKey = "controller.quorum.voters";
constexpr const char* kBootstrapServersKey = "controller.quorum.bootstrap.servers";
constexpr std::string_view kRackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

std::optional<ConfigValue> given_value(const Config& config, const std::string& name) {
  const auto text = config.given.find(name);
  if (text == config.given.end()) return std::nullopt;
  Result<ConfigValue> value = read_config_value(*find_broker_key(name), text->second);
  CHECK(value.has_value(), "{} was checked", name);
  return *std::move(value);
}

template <class Number>
Number number_in(std::string_view digits) {
  if (digits.starts_with('+')) digits.remove_prefix(1);
  Number number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return number;
}

// Splits a valid "HOST:PORT" or "ID@HOST:PORT".
ControllerAddress controller_address(std::string_view text) {
  ControllerAddress address;
  if (const std::size_t at = text.find('@'); at != std::string_view::npos) {
    address.id = NodeId{number_in<std::int32_t>(text.substr(0, at))};
    text.remove_prefix(at + 1);
  }
  const std::size_t colon = text.rfind(':');
  address.host = trim_characters(text.substr(0, colon), "[]");
  address.port = number_in<std::uint16_t>(text.substr(colon + 1));
  return address;
}

std::vector<ControllerAddress> configured_controllers(const Config& config) {
  std::vector<ControllerAddress> controllers;
  for (const char* key : {kVotersKey, kBootstrapServersKey}) {
    const ConfigValue servers = given_value(config, key).value_or(ConfigValue{});
    for (const std::string& item : servers.items) {
      ControllerAddress address = controller_address(item);
      const bool is_known = std::ranges::any_of(controllers, [&](const ControllerAddress& known) {
        return known.host == address.host && known.port == address.port;
      });
      if (!is_known) controllers.push_back(std::move(address));
    }
  }
  return controllers;
}

Result<void> check_single_node_quorum(const Config& config) {
  for (const char* key : {kVotersKey, kBootstrapServersKey}) {
    const std::optional<ConfigValue> servers = given_value(config, key);
    if (!servers || servers->items.size() <= 1) continue;
    return Error{
        Errc::unsupported,
        fmt::format(
            "{}={}: Cordwood cannot be one of {} controllers. Keep running this node's controller with Kafka, "
            "and run only its broker with Cordwood: see \"Splitting a combined node\" in docs/guide/migrating.md",
            key, servers->text, servers->items.size())};
  }
  return {};
}

bool is_loopback_host(const std::string& host) {
  return host == "localhost" || host == "::1" || host.starts_with("127.");
}

Result<void> check_advertised_hosts(const Config& config) {
  for (const ListenerAddress& listener : effective_advertised_listeners(config)) {
    // An empty host stands for the name of the machine, which the node fills in.
    if (listener.host.empty() || !is_wildcard_host(listener.host)) continue;
    return Error{Errc::invalid,
                 fmt::format("advertised.listeners cannot use the nonroutable meta-address {}. Set it to an address "
                             "at which clients and other brokers reach this broker",
                             listener.host)};
  }
  return {};
}

Result<void> check_inter_broker_listener(const Config& config, Logger& logger) {
  const std::optional<ConfigValue> name = given_value(config, "inter.broker.listener.name");
  const std::optional<ConfigValue> protocol = given_value(config, "security.inter.broker.protocol");
  if (name && protocol) {
    return Error{Errc::invalid,
                 "Only one of inter.broker.listener.name and security.inter.broker.protocol should be set."};
  }

  const std::vector<ListenerAddress>& advertised = effective_advertised_listeners(config);
  const auto listener = std::ranges::find(advertised, config.inter_broker_listener_name, &ListenerAddress::name);
  if (listener == advertised.end()) {
    std::vector<std::string> names;
    for (const ListenerAddress& address : advertised) names.push_back(address.name);
    return Error{Errc::invalid, fmt::format("inter.broker.listener.name must be a listener name defined in "
                                            "advertised.listeners. The valid options based on currently configured "
                                            "listeners are {}",
                                            fmt::join(names, ","))};
  }
  if (is_loopback_host(listener->host) &&
      std::ranges::none_of(config.controllers, is_loopback_host, &ControllerAddress::host)) {
    logger.warn(
        "this broker advertises {}:{}, which brokers on other machines cannot reach; set listeners and "
        "advertised.listeners to an address of this machine",
        listener->host, listener->port);
  }
  return {};
}

void choose_replica_selector(Config& config, Logger& logger) {
  const std::optional<ConfigValue> selector = given_value(config, "replica.selector.class");
  if (!selector || selector->text.empty()) return;
  if (selector->text == kRackAwareSelector) {
    config.replica_selector = ReplicaSelector::rack_aware;
  } else {
    logger.warn(
        "replica.selector.class={} has no effect, so consumers fetch from the leader; Cordwood supports only {}",
        selector->text, kRackAwareSelector);
  }
}

// Kafka accepts zero and negative values for these, and then spins or never joins.
Result<void> check_cluster_intervals(const Config& config) {
  const std::pair<const char*, std::int64_t> positive[] = {
      {"broker.heartbeat.interval.ms", config.broker_heartbeat_interval_ms.value},
      {"broker.session.timeout.ms", config.broker_session_timeout_ms.value},
      {"initial.broker.registration.timeout.ms", config.initial_broker_registration_timeout_ms.value},
      {"request.timeout.ms", config.request_timeout_ms.value},
      {"controller.quorum.fetch.timeout.ms", config.controller_quorum_fetch_timeout_ms.value},
      {"controller.quorum.request.timeout.ms", config.controller_quorum_request_timeout_ms.value},
      {"replica.lag.time.max.ms", config.replica_lag_time_max_ms.value},
      {"replica.socket.timeout.ms", config.replica_socket_timeout_ms.value}};
  for (const auto& [key, value] : positive) {
    if (value > 0) continue;
    return Error{Errc::invalid,
                 fmt::format("Invalid value {} for configuration {}: Value must be at least 1", value, key)};
  }
  if (config.replica_fetch_wait_max_ms > config.replica_socket_timeout_ms) {
    return Error{Errc::invalid,
                 "replica.socket.timeout.ms should always be at least replica.fetch.wait.max.ms to prevent "
                 "unnecessary socket timeouts"};
  }
  if (config.replica_fetch_wait_max_ms > config.replica_lag_time_max_ms) {
    return Error{Errc::invalid,
                 "replica.fetch.wait.max.ms should always be less than or equal to replica.lag.time.max.ms to "
                 "prevent frequent changes in ISR"};
  }
  return {};
}

}  // namespace

Result<void> read_process_roles(Config& config) {
  const std::optional<ConfigValue> roles = given_value(config, "process.roles");
  if (!roles) return check_single_node_quorum(config);
  if (std::ranges::count(roles->items, "broker") == 0) {
    return Error{Errc::unsupported,
                 fmt::format("process.roles={}: Cordwood cannot be the controller of other nodes. Run Apache Kafka "
                             "as the controller, and Cordwood with process.roles=broker",
                             roles->text)};
  }
  if (std::ranges::count(roles->items, "controller") > 0) return check_single_node_quorum(config);

  config.is_cluster_member = true;
  config.controllers = configured_controllers(config);
  if (config.controllers.empty()) {
    return Error{Errc::invalid,
                 "process.roles=broker needs the addresses of the controllers: set controller.quorum.bootstrap.servers "
                 "or controller.quorum.voters. For a single node, set process.roles=broker,controller"};
  }
  config.offsets_topic_replication_factor = 3;
  config.transaction_state_log_replication_factor = 3;
  config.transaction_state_log_min_isr = 2;
  return {};
}

Result<void> finish_cluster_config(Config& config, Logger& logger) {
  for (const char* key : {"security.inter.broker.protocol", "inter.broker.listener.name"}) {
    if (const auto name = given_value(config, key)) config.inter_broker_listener_name = to_ascii_upper(name->text);
  }
  // The brokers of a local cluster become members only after their settings have been read.
  choose_replica_selector(config, logger);
  if (!config.is_cluster_member) return {};
  if (std::ranges::count(config.controllers, std::optional(config.node_id), &ControllerAddress::id) > 0) {
    return Error{Errc::invalid,
                 fmt::format("node.id={} is the id of a controller in controller.quorum.voters; a "
                             "broker with process.roles=broker needs an id of its own. To replace the broker of that "
                             "node, see \"Splitting a combined node\" in docs/guide/migrating.md",
                             config.node_id)};
  }
  TRY(check_advertised_hosts(config));
  TRY(check_inter_broker_listener(config, logger));
  set_metadata_topic_defaults(config, /*replication_factor=*/3, /*min_isr=*/2);
  return check_cluster_intervals(config);
}

bool connects_to_other_nodes(const Config& config) {
  return config.is_cluster_member;
}

const std::vector<ListenerAddress>& effective_advertised_listeners(const Config& config) {
  return config.advertised_listeners ? *config.advertised_listeners : config.listeners;
}

bool is_wildcard_host(const std::string& host) {
  return host.find_first_not_of("0.:") == std::string::npos;
}

bool is_local_cluster_member(const Config& config) {
  const auto origin = config.origins.find("process.roles");
  return config.is_cluster_member && origin != config.origins.end() && origin->second == kLocalClusterOrigin;
}

}  // namespace cordwood::broker::configs
