// Decides AlterConfigs and IncrementalAlterConfigs for a cluster of several brokers.
//
// It adds two rules to configs::decide_alter_configs(). A BROKER resource may name any registered broker. A change of
// min.insync.replicas clears the eligible leader replicas, which were chosen under the old minimum.
//
// Thread safety: a pure function.
#pragma once

#include <vector>

#include "broker/config.h"
#include "broker/configs/alter_configs.h"
#include "broker/metadata/controller/cluster/draft.h"

namespace cordwood::broker::metadata::cluster {

// The response has one entry for each resource, with ErrorCode::NONE if it was accepted.
Decided<std::vector<Refusal>> decide_config_changes(const Config& config, const Image& image,
                                                    const std::vector<configs::ResourceChange>& resources,
                                                    configs::Alteration alteration);

}  // namespace cordwood::broker::metadata::cluster
