// The cases that need a prepared image. tests/scenarios/test_features.py compares all other rules with Kafka.
#include "broker/metadata/controller/feature_updates.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/metadata/apply.h"
#include "broker/metadata/features.h"

namespace cordwood::broker::metadata::feature_updates_test {
namespace {

using protocol::UpdateFeaturesRequest;
using testing::EndsWith;
using testing::HasSubstr;

class FeatureUpdatesTest : public testing::Test {
 protected:
  FeatureUpdatesTest() { image_.features["metadata.version"] = 25; }

  // Applies the records, and returns the error message or "updated".
  std::string update(const UpdateFeaturesRequest& request) {
    const FeatureUpdateDecision decision = decide_feature_updates(config_, image_, request);
    image_ = apply(image_, decision.records, 1).value();
    return decision.refusal.message.value_or("updated");
  }

  Config config_;
  Image image_;
};

TEST_F(FeatureUpdatesTest, AnInvalidUpdateOrADryRunChangesNothing) {
  EXPECT_THAT(update({.feature_updates = {{"group.version", 1}, {"transaction.version", 3}}}),
              EndsWith("Local controller 1 only supports versions 0-2"));
  EXPECT_EQ(update({.feature_updates = {{"group.version", 1}}, .validate_only = true}), "updated");
  EXPECT_EQ(group_version(image_), 0);
  EXPECT_EQ(update({.feature_updates = {{"group.version", 1}, {"transaction.version", 2}}}), "updated");
  EXPECT_EQ(group_version(image_), 1);
  EXPECT_EQ(transaction_version(image_), 2);
}

TEST_F(FeatureUpdatesTest, OtherRegisteredNodesMustSupportTheLevel) {
  image_.brokers[NodeId{2}].features["metadata.version"] = {7, 27};
  image_.controllers[NodeId{3}].features["metadata.version"] = {7, 26};
  EXPECT_THAT(update({.feature_updates = {{"group.version", 1}}}), EndsWith("Broker 2 does not support this feature."));
  EXPECT_THAT(update({.feature_updates = {{"metadata.version", 28}}}),
              EndsWith("Broker 2 only supports versions 7-27"));
  EXPECT_THAT(update({.feature_updates = {{"metadata.version", 27}}}),
              EndsWith("Controller 3 only supports versions 7-26"));
  EXPECT_EQ(update({.feature_updates = {{"metadata.version", 26}}}), "updated");
}

TEST_F(FeatureUpdatesTest, ShareAndStreamsGroupsDependOnNoMetadataVersion) {
  EXPECT_EQ(update({.feature_updates = {{"share.version", 2}, {"streams.version", 1}}}), "updated");
  EXPECT_EQ(image_.feature("share.version"), 2);
  EXPECT_EQ(image_.feature("streams.version"), 1);
  EXPECT_EQ(update({.feature_updates = {{"share.version", 0, false, 2}}}), "updated");
  EXPECT_EQ(image_.feature("share.version"), 0);
}

TEST_F(FeatureUpdatesTest, EligibleLeaderReplicasMakeMinInsyncReplicasClusterWide) {
  config_.given["min.insync.replicas"] = "2";
  image_.configs[{ResourceType::broker, "1"}] = {{"min.insync.replicas", "3"}, {"log.retention.ms", "5"}};
  EXPECT_EQ(update({.feature_updates = {{"eligible.leader.replicas.version", 1}}}), "updated");
  EXPECT_EQ(image_.config({ResourceType::broker, ""}), (ConfigValues{{"min.insync.replicas", "2"}}));
  EXPECT_EQ(image_.config({ResourceType::broker, "1"}), (ConfigValues{{"log.retention.ms", "5"}}));
}

}  // namespace
}  // namespace cordwood::broker::metadata::feature_updates_test
