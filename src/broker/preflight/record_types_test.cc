// Every setting and record type of Kafka 4.4.0 is classified, and Cordwood behaves as the classification says.
#include "broker/preflight/record_types.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <set>

#include "base/random.h"
#include "broker/configs/golden_testing.h"
#include "broker/configs/group_configs.h"
#include "broker/configs/topic_config_keys.h"
#include "broker/groups/consumer/records.h"
#include "broker/groups/record_codec.h"
#include "broker/groups/share/records.h"
#include "broker/groups/streams/records.h"
#include "broker/metadata/apply.h"
#include "broker/metadata/log/snapshot.h"
#include "broker/metadata/random_metadata_records_testing.h"
#include "broker/preflight/settings_check.h"
#include "broker/preflight/unserved_state.h"

namespace cordwood::broker::preflight::record_types_test {
namespace {

using configs::Effect;

TEST(Classification, CoversExactlyTheRecordTypesOfKafka) {
  std::vector<std::string> expected;
  std::ifstream golden(source_path("tests/golden/metadata/record_types.tsv"));
  for (std::string line; std::getline(golden, line);) expected.push_back(line);
  std::vector<std::string> classified;
  for (const RecordType& type : record_types()) {
    classified.push_back(fmt::format("{}\t{}\t{}", type.topic, type.id, type.name));
    EXPECT_EQ(type.treatment == Treatment::preserved, !type.feature.empty()) << type.name;
  }
  EXPECT_THAT(classified, testing::ElementsAreArray(expected));
}

TEST(Classification, CoversEverySettingOfKafka) {
  std::set<std::string> resources;
  for (const auto& row : configs::golden_rows("tables.tsv", 7)) {
    const std::string& resource = row[0];
    const std::string& name = row[1];
    resources.insert(resource);
    // Each table entry must state its effect to compile. All keys of client metrics take effect.
    if (resource == "broker") {
      EXPECT_NE(configs::find_broker_key(name), nullptr) << name;
    } else if (resource == "topic") {
      EXPECT_NE(configs::find_topic_key(name), nullptr) << name;
    } else if (resource == "group") {
      EXPECT_EQ(std::ranges::count(configs::group_keys(), name, &configs::GroupKey::name), 1) << name;
    } else {
      EXPECT_EQ(std::ranges::count(configs::client_metrics_keys(), name, &configs::KeyDefinition::name), 1) << name;
    }
  }
  EXPECT_THAT(resources, testing::ElementsAre("broker", "client_metrics", "group", "topic"));
}

TEST(Classification, DecidesWhichBrokerSettingsAreRejected) {
  std::vector<std::string_view> rejected;
  for (const configs::BrokerKey& key : configs::broker_keys()) {
    Findings findings;
    check_broker_settings({{std::string(key.name), " "}}, findings);
    EXPECT_TRUE(findings.empty()) << key.name;
    check_broker_settings({{std::string(key.name), "x"}}, findings);
    if (!findings.empty()) rejected.push_back(key.name);
  }
  EXPECT_THAT(rejected, testing::UnorderedElementsAre("authorizer.class.name", "create.topic.policy.class.name",
                                                      "alter.config.policy.class.name", "client.quota.callback.class",
                                                      "security.providers"));
}

TEST(Classification, AgreesBetweenTopicAndGroupKeysAndTheirBrokerDefaults) {
  const auto expect_same_effect = [](const auto& key) {
    const configs::BrokerKey* broker_key = key.broker_key ? configs::find_broker_key(key.broker_key) : nullptr;
    if (broker_key == nullptr) return;
    EXPECT_EQ(key.effect, broker_key->effect) << key.name;
  };
  std::ranges::for_each(configs::topic_keys(), expect_same_effect);
  std::ranges::for_each(configs::group_keys(), expect_same_effect);
}

TEST(Classification, OnlyGroupSettingsWithoutEffectAreReported) {
  for (const configs::GroupKey& key : configs::group_keys()) {
    metadata::Image image;
    image.configs[{metadata::ResourceType::group, "g"}][std::string(key.name)] = "1";
    Findings findings;
    report_unserved_state(image, "log", findings);
    EXPECT_EQ(findings.empty(), key.name != "streams.num.warmup.replicas") << key.name;
  }
}

template <class Record>
void expect_treatment(Random& random) {
  SCOPED_TRACE(Record::kName);
  const auto types = record_types();
  const auto type = std::ranges::find_if(types, [](const RecordType& candidate) {
    return candidate.topic == kClusterMetadata && candidate.id == Record::kRecordId;
  });
  ASSERT_NE(type, types.end());
  if (type->treatment == Treatment::served || type->name.starts_with("Remove")) return;

  Record body;
  randomize(body, random, 0);
  const std::vector<metadata::MetadataRecord> records{{body, 0}};
  const metadata::Image image = metadata::apply({}, records, 1).value();
  const bool is_preserved = type->treatment == Treatment::preserved;
  EXPECT_EQ(std::ranges::count(metadata::image_to_records(image), records.front()), is_preserved ? 1 : 0);
  Findings findings;
  report_unserved_state(image, "log", findings);
  EXPECT_EQ(findings.size(), is_preserved ? 1U : 0U);
}

template <class... Records>
std::size_t expect_treatments(Random& random, const std::variant<Records...>& /*any*/) {
  (expect_treatment<Records>(random), ...);
  return sizeof...(Records);
}

TEST(Classification, PreservedMetadataSurvivesSnapshotsAndIsReported) {
  SeededRandom random(3);
  const std::size_t decodable = expect_treatments(random, metadata::RecordBody());
  EXPECT_EQ(static_cast<std::size_t>(std::ranges::count(record_types(), kClusterMetadata, &RecordType::topic)),
            decodable);
}

TEST(Classification, TheGroupCoordinatorInterpretsExactlyTheServedTypes) {
  for (const RecordType& type : record_types()) {
    if (type.topic != "__consumer_offsets") continue;
    // Zeros decode as empty names and partition 0.
    ByteVector key(32);
    key[1] = static_cast<std::byte>(type.id);
    const groups::GroupRecord tombstone = groups::decode(key, std::nullopt).value();
    const bool is_foreign =
        std::holds_alternative<groups::ForeignRecord>(tombstone) && !groups::consumer::is_consumer_key_type(type.id) &&
        !groups::share::is_share_key_type(type.id) && !groups::streams::is_streams_key_type(type.id);
    EXPECT_EQ(is_foreign, type.treatment == Treatment::preserved) << type.name;
  }
}

}  // namespace
}  // namespace cordwood::broker::preflight::record_types_test
