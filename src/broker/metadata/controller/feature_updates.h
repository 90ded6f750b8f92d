// Decides an UpdateFeatures request (KIP-584, KIP-778) with the rules and messages of Apache Kafka 4.4.0.
//
// Thread safety: a pure function.
#pragma once

#include <vector>

#include "broker/config.h"
#include "broker/metadata/controller/placement.h"
#include "broker/metadata/image.h"
#include "broker/metadata/metadata_record.h"
#include "protocol/messages/update_features.h"

namespace cordwood::broker::metadata {

struct FeatureUpdateDecision {
  std::vector<MetadataRecord> records;  // empty if the request is rejected or only validates
  Refusal refusal;                      // NONE, or INVALID_UPDATE_VERSION for the first invalid update
};

// Either all updates of the request succeed or none does.
//
// An upgrade of kraft.version yields a FeatureLevelRecord, which the Controller replaces with control records.
FeatureUpdateDecision decide_feature_updates(const Config& config, const Image& image,
                                             const protocol::UpdateFeaturesRequest& request);

}  // namespace cordwood::broker::metadata
