#include "server/settings/shared_keys.h"

#include <algorithm>
#include <span>

namespace cordwood::server {
namespace {

// A name that ends with a dot stands for all keys that begin with it.
constexpr std::string_view kIdentityKeys[] = {"node.id", "broker.id", "process.roles", "controller.quorum.voters",
                                              "controller.quorum.bootstrap.servers"};
constexpr std::string_view kDerivedKeys[] = {
    "log.dirs", "log.dir", "metadata.log.dir", "listeners", "advertised.listeners", "cordwood.inspector.listener"};
constexpr std::string_view kProcessKeys[] = {"cordwood.max.memory.bytes", "cordwood.inspector.", "config.providers",
                                             "config.providers."};
constexpr std::string_view kControllerKeys[] = {"num.partitions",
                                                "default.replication.factor",
                                                "min.insync.replicas",
                                                "unclean.leader.election.enable",
                                                "auto.leader.rebalance.enable",
                                                "leader.imbalance.check.interval.seconds",
                                                "broker.session.timeout.ms",
                                                "delete.topic.enable",
                                                "controller.quota."};
constexpr std::string_view kEqualKeys[] = {"controller.listener.names",
                                           "listener.security.protocol.map",
                                           "inter.broker.listener.name",
                                           "security.inter.broker.protocol",
                                           "sasl.mechanism.",
                                           "authorizer.class.name",
                                           "super.users",
                                           "allow.everyone.if.no.acl.found",
                                           "principal.builder.class",
                                           "delegation.token.",
                                           "offsets.topic.num.partitions",
                                           "offsets.topic.replication.factor",
                                           "transaction.state.log.num.partitions",
                                           "transaction.state.log.replication.factor",
                                           "transaction.state.log.min.isr",
                                           "share.coordinator.state.topic.num.partitions",
                                           "share.coordinator.state.topic.replication.factor",
                                           "share.coordinator.state.topic.min.isr",
                                           "cordwood.remote.storage",
                                           "remote.log.storage.",
                                           "remote.log.metadata.manager.",
                                           "rsm.config.",
                                           "rlmm.config."};

bool is_key_among(std::string_view key, std::span<const std::string_view> names) {
  return std::ranges::any_of(
      names, [&](std::string_view name) { return name.ends_with('.') ? key.starts_with(name) : key == name; });
}

}  // namespace

std::optional<std::string_view> why_key_is_shared(std::string_view key) {
  if (is_key_among(key, kIdentityKeys)) return "the cluster assigns this setting itself; remove the flag";
  if (is_key_among(key, kDerivedKeys)) {
    return "the cluster derives each broker's ports and directories from one setting; use --override";
  }
  if (is_key_among(key, kProcessKeys)) return "this setting applies to the whole process; use --override";
  if (is_key_among(key, kControllerKeys)) return "the controller applies this setting to all brokers; use --override";
  if (is_key_among(key, kEqualKeys)) return "this setting must be equal on all brokers; use --override";
  return std::nullopt;
}

}  // namespace cordwood::server
