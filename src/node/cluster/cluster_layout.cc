#include "node/cluster/cluster_layout.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/text/strings.h"
#include "broker/configs/cluster_settings.h"
#include "broker/configs/log/cordoned_dirs.h"
#include "broker/configs/security/security_settings.h"
#include "broker/configs/tiering/plugin_settings.h"
#include "storage/directory_files.h"

namespace cordwood::node {
namespace {

constexpr std::string_view kControllerFolder = "controller";
constexpr const char* kInternalBrokerListener = "CORDWOOD_BROKERS";
constexpr std::int32_t kUsualReplicationFactor = 3;
constexpr DurationMs kLocalHeartbeatInterval{250};

std::string broker_folder(std::int32_t id) {
  return fmt::format("broker-{}", id);
}

// The start reports a directory that cannot be read.
bool is_formatted(io::FileSystem& files, const io::Path& directory) {
  const Result<bool> exists = files.exists(io::join(directory, storage::kMetaProperties));
  return exists && *exists;
}

// Returns 0 if `directory` holds no broker.
std::int32_t highest_broker_in(io::FileSystem& files, const io::Path& directory) {
  std::int32_t id = kMaxLocalBrokers;
  while (id > 0 && !is_formatted(files, io::join(directory, broker_folder(id)))) --id;
  return id;
}

io::Path controller_directory(const broker::Config& base) {
  return io::join(base.metadata_log_dir.empty() ? base.log_dirs.front() : base.metadata_log_dir, kControllerFolder);
}

Result<void> check_port_ranges(const std::vector<broker::ListenerAddress>& listeners, std::int32_t brokers) {
  for (const broker::ListenerAddress& listener : listeners) {
    if (listener.port == 0) continue;
    const int last_port = listener.port + brokers - 1;
    if (last_port > UINT16_MAX) {
      return Error{Errc::invalid, fmt::format("{} brokers need the ports {} to {}; choose a lower port", brokers,
                                              listener.port, last_port)};
    }
    for (const broker::ListenerAddress& other : listeners) {
      if (other.host != listener.host || other.port <= listener.port || other.port > last_port) continue;
      return Error{Errc::invalid,
                   fmt::format("{} brokers need the ports {} to {} for the listener {}, but {} uses port {}; move the "
                               "listeners further apart",
                               brokers, listener.port, last_port, listener.name, other.name, other.port)};
    }
  }
  return {};
}

Result<void> check_cluster_directory(io::FileSystem& files, const io::Path& directory, const io::Path& controller,
                                     std::int32_t brokers) {
  if (is_formatted(files, directory)) {
    return Error{Errc::invalid, fmt::format("{} is the data directory of a single broker; choose another directory for "
                                            "the cluster",
                                            directory)};
  }
  const std::int32_t highest = highest_broker_in(files, directory);
  if (highest > brokers) {
    return Error{Errc::invalid,
                 fmt::format("{} holds a cluster of {} brokers, so it cannot run with {}; start at least "
                             "that many, or choose another directory",
                             directory, highest, brokers)};
  }
  // A new controller would know none of their topics.
  if (highest > 0 && !is_formatted(files, controller)) {
    return Error{Errc::invalid, fmt::format("{} holds brokers, but their controller's directory {} is missing; restore "
                                            "it, or choose another directory",
                                            directory, controller)};
  }
  return {};
}

template <class Number>
void set_unless_given(broker::Config& config, const std::string& key, Number& field, std::int32_t value) {
  if (config.given.try_emplace(key, std::to_string(value)).second) field = static_cast<Number>(value);
}

void shift_ports(std::vector<broker::ListenerAddress>& listeners, std::int32_t by) {
  for (broker::ListenerAddress& listener : listeners) {
    if (listener.port != 0) listener.port = static_cast<std::uint16_t>(listener.port + by);
  }
}

std::string listener_list(const std::vector<broker::ListenerAddress>& listeners) {
  std::vector<std::string> items;
  for (const auto& [name, protocol, host, port] : listeners) {
    items.push_back(fmt::format("{}://{}:{}", name, host.contains(':') ? "[" + host + "]" : host, port));
  }
  return fmt::format("{}", fmt::join(items, ","));
}

// The listener that the settings name for the traffic between brokers. It need not exist.
std::optional<std::string> named_inter_broker_listener(const broker::Config& config) {
  for (const char* key : {"inter.broker.listener.name", "security.inter.broker.protocol"}) {
    const auto found = config.given.find(key);
    if (found != config.given.end() && !java_trimmed(found->second).empty())
      return to_ascii_upper(java_trimmed(found->second));
  }
  return std::nullopt;
}

bool is_advertised(const broker::Config& config, const std::optional<std::string>& name) {
  const auto& advertised = broker::configs::effective_advertised_listeners(config);
  return name && std::ranges::count(advertised, *name, &broker::ListenerAddress::name) > 0;
}

void add_inter_broker_listener(broker::Config& member, const broker::ListenerAddress& listener) {
  member.listeners.push_back(listener);
  if (member.advertised_listeners) member.advertised_listeners->push_back(listener);
  member.inter_broker_listener_name = listener.name;
}

// The setting names entries of the cluster's log.dirs, in each of which the broker has a folder.
void cordon_own_folders(broker::Config& member, const std::string& folder) {
  std::vector<std::string> cordoned = broker::configs::cordoned_log_dirs(member, {});
  if (cordoned.empty()) return;
  for (std::string& directory : cordoned) directory = io::join(directory, folder);
  member.given[broker::configs::kCordonedLogDirsKey] = fmt::format("{}", fmt::join(cordoned, ","));
}

// DescribeConfigs shows Config::given.
void record_identity(broker::Config& config, const char* role) {
  for (const char* key : {"broker.id", "log.dir", "metadata.log.dir", "controller.quorum.voters"})
    config.given.erase(key);
  config.given["process.roles"] = role;
  config.given["node.id"] = std::to_string(config.node_id.value);
  config.given["log.dirs"] = fmt::format("{}", fmt::join(config.log_dirs, ","));
  if (!config.metadata_log_dir.empty()) config.given["metadata.log.dir"] = config.metadata_log_dir;
}

}  // namespace

Result<void> check_cluster_layout(io::FileSystem& files, const broker::Config& base, std::int32_t brokers) {
  if (brokers < 1 || brokers > kMaxLocalBrokers) {
    return Error{Errc::invalid, fmt::format("a local cluster has 1 to {} brokers, not {}", kMaxLocalBrokers, brokers)};
  }
  if (base.is_cluster_member) {
    return Error{Errc::invalid, "a local cluster has its own controller, so process.roles=broker cannot be set"};
  }
  TRY(check_port_ranges(base.listeners, brokers));
  if (base.advertised_listeners) TRY(check_port_ranges(*base.advertised_listeners, brokers));
  for (const io::Path& directory : base.log_dirs) {
    TRY(check_cluster_directory(files, directory, controller_directory(base), brokers));
  }
  return {};
}

Result<void> reject_cluster_directories(io::FileSystem& files, const broker::Config& config) {
  for (const io::Path& directory : config.log_dirs) {
    const std::int32_t brokers = highest_broker_in(files, directory);
    if (brokers == 0 || is_formatted(files, directory)) continue;
    return Error{Errc::invalid,
                 fmt::format("{0} holds a cluster of {1} brokers; start it with --brokers {1}", directory, brokers)};
  }
  return {};
}

broker::Config with_cluster_defaults(broker::Config base, std::int32_t brokers) {
  const std::int32_t factor = std::min(brokers, kUsualReplicationFactor);
  set_unless_given(base, "default.replication.factor", base.default_replication_factor, factor);
  set_unless_given(base, "offsets.topic.replication.factor", base.offsets_topic_replication_factor, factor);
  set_unless_given(base, "transaction.state.log.replication.factor", base.transaction_state_log_replication_factor,
                   factor);
  set_unless_given(base, "transaction.state.log.min.isr", base.transaction_state_log_min_isr,
                   std::max(1, base.transaction_state_log_replication_factor - 1));
  if (base.given.try_emplace("share.coordinator.state.topic.replication.factor", std::to_string(factor)).second) {
    base.given.try_emplace("share.coordinator.state.topic.min.isr", std::to_string(std::max(1, factor - 1)));
  }
  broker::configs::set_metadata_topic_defaults(base, factor, std::max(1, factor - 1));
  // A controlled shutdown waits for the next heartbeat of every other broker.
  if (base.given.try_emplace("broker.heartbeat.interval.ms", std::to_string(kLocalHeartbeatInterval.value)).second) {
    base.broker_heartbeat_interval_ms = kLocalHeartbeatInterval;
  }
  return base;
}

broker::Config controller_config(broker::Config base) {
  base.node_id = kLocalControllerId;
  base.log_dirs = {controller_directory(base)};
  base.metadata_log_dir.clear();
  base.controller_listener.host = "127.0.0.1";
  base.controller_listener.port = 0;
  record_identity(base, "controller");
  return base;
}

broker::Config member_config(broker::Config base, NodeId id, const broker::ControllerAddress& controller,
                             const std::string& cluster_id) {
  base.node_id = id;
  base.is_cluster_member = true;
  base.controllers = {controller};
  base.cluster_id = cluster_id;
  const std::string folder = broker_folder(id.value);
  cordon_own_folders(base, folder);
  for (std::string& directory : base.log_dirs) directory = io::join(directory, folder);
  if (!base.metadata_log_dir.empty()) base.metadata_log_dir = io::join(base.metadata_log_dir, folder);

  shift_ports(base.listeners, id.value - 1);
  if (base.advertised_listeners) shift_ports(*base.advertised_listeners, id.value - 1);
  const auto& advertised = base.advertised_listeners ? *base.advertised_listeners : base.listeners;
  const std::optional<std::string> named = named_inter_broker_listener(base);
  base.inter_broker_listener_name = is_advertised(base, named) ? *named : advertised.front().name;

  record_identity(base, "broker");
  base.origins["process.roles"] = broker::configs::kLocalClusterOrigin;
  base.given["controller.quorum.bootstrap.servers"] = fmt::format("{}:{}", controller.host, controller.port);
  base.given["listeners"] = listener_list(base.listeners);
  if (base.advertised_listeners) base.given["advertised.listeners"] = listener_list(advertised);
  return base;
}

void keep_inter_broker_traffic_local(broker::Config& member) {
  if (is_advertised(member, named_inter_broker_listener(member))) return;
  const broker::ListenerAddress& first = broker::configs::effective_advertised_listeners(member).front();
  const bool is_loopback = first.host == "127.0.0.1" || first.host == "::1" || first.host == "localhost";
  if (is_loopback && std::ranges::count(member.listeners, first) > 0) return;
  add_inter_broker_listener(member,
                            {.name = kInternalBrokerListener, .protocol = "PLAINTEXT", .host = "127.0.0.1", .port = 0});
}

Result<void> secure_inter_broker_traffic(broker::Config& member, const InternalLogin& login) {
  const std::optional<std::string> named = named_inter_broker_listener(member);
  if (is_advertised(member, named)) {
    // The warnings were logged when the settings were read. The controller's listener is replaced later.
    MemoryLogger unused;
    broker::Config checked = member;
    checked.controller_listener.protocol = "PLAINTEXT";
    return broker::configs::check_security_settings(checked, unused);
  }
  // --ephemeral replaces the listeners of a file by a plaintext one, and the name means nothing then.
  const auto is_secured = [](const broker::ListenerAddress& listener) { return listener.protocol != "PLAINTEXT"; };
  if (named && std::ranges::any_of(member.listeners, is_secured)) {
    return Error{Errc::invalid,
                 fmt::format("the inter-broker listener {} is not one of the advertised listeners; correct "
                             "or remove inter.broker.listener.name and security.inter.broker.protocol",
                             *named)};
  }
  add_inter_broker_listener(member, login.configure_listener(kInternalBrokerListener, member));
  login.make_super_user(member);
  return {};
}

}  // namespace cordwood::node
