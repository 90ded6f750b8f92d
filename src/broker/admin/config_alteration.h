// Changes settings for AlterConfigs and IncrementalAlterConfigs.
#pragma once

#include "broker/common/service_environment.h"
#include "broker/configs/alter_configs.h"
#include "broker/exchange.h"
#include "broker/metadata/controller/controller.h"
#include "broker/security/tls/listener_tls.h"
#include "protocol/messages/alter_configs.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace cordwood::broker {

enum class Commit { yes, no };  // no: validate_only

// Adds Kafka's text to TOPIC_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED or CLUSTER_AUTHORIZATION_FAILED.
metadata::Refusal config_denial(protocol::ErrorCode code);

// Returns the error for a resource whose settings the client is not authorized to change.
metadata::Refusal may_alter_configs(const Exchange& exchange, const configs::ResourceChange& resource);

// The parts of a single node that an alteration uses.
struct AlterationDependencies {
  const ServiceEnvironment& env;
  metadata::Controller& controller;
  ListenerTls& tls;
};

// Both authorize each resource, decide on the controller's thread, and respond once the records are durable. Changes of
// loggers take effect at once and leave no record.
void alter_configs(const AlterationDependencies& deps, Exchange exchange, const protocol::AlterConfigsRequest& request);
void alter_configs(const AlterationDependencies& deps, Exchange exchange,
                   const protocol::IncrementalAlterConfigsRequest& request);

}  // namespace cordwood::broker
