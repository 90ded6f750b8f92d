// The released ways to follow the metadata, which know no deltas.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "broker/broker_testing.h"
#include "broker/groups/coordinator.h"
#include "broker/metadata/controller/cluster/draft.h"
#include "broker/metadata/metadata_source.h"
#include "broker/metadata/observer/image_loader.h"
#include "broker/replication/partition_table.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_fetch/session_cache.h"
#include "broker/share_state/coordinator.h"
#include "compat/broker/published_quota_table.h"

namespace cordwood::broker::released_listeners_test {
namespace {

using metadata::Image;

class ReleasedSource final : public metadata::MetadataSource {
 public:
  std::shared_ptr<const Image> image() const override { return nullptr; }
  const std::string& cluster_id() const override { return text_; }
  std::int32_t epoch() const override { return 0; }
  const std::string& metadata_dir() const override { return text_; }
  std::shared_ptr<const storage::PartitionLog> metadata_log() const override { return nullptr; }
  void add_listener(Listener added) override { listener = std::move(added); }
  void run_between_changes(std::function<void(const Image&)> /*task*/) override {}

  Listener listener;

 private:
  std::string text_;
};

TEST(ReleasedListeners, ASourceWithoutDeltasGetsThemByComparison) {
  ReleasedSource source;
  metadata::ImageDelta seen;
  source.add_change_listener([&](const metadata::ImageChange& change) { seen = change.delta; });
  source.listener(Image(), std::make_shared<const Image>(Image{.next_producer_id = 7}));
  EXPECT_EQ(seen, metadata::ImageDelta{.next_producer_id = 7});
}

TEST(ReleasedListeners, ThePartsTakeTwoImages) {
  TestBroker broker;
  broker.create_topic("t");
  broker->controller().run_between_changes([&](const Image& before) {
    auto after = std::make_shared<Image>(before);
    after->topics_by_id.erase(before.topic("t")->id);
    after->topics.erase("t");
    broker->partitions().apply_image(before, after);
    broker->share_coordinator().on_image(before, *after);
    broker->share_partitions().on_image(before, *after);
    broker->share_partitions().sessions().on_image(before, *after);
    broker->groups().on_image(before, after);
  });
  broker->controller().wait_until_idle();
  EXPECT_THAT(broker->partitions().all(), testing::IsEmpty());
}

TEST(ReleasedListeners, ThePartitionTableIgnoresATopicThatIsListedOnlyByName) {
  TestBroker broker;
  broker.create_topic("t");
  broker->controller().run_between_changes([&](const Image& before) {
    auto topic = std::make_shared<metadata::TopicState>(*before.topic("t"));
    topic->name = "u";
    topic->id = Uuid{7, 7};
    auto after = std::make_shared<Image>(before);
    after->topics.insert_or_assign("u", topic);
    broker->partitions().apply_image(before, after);
  });
  broker->controller().wait_until_idle();
  EXPECT_NE(broker->partitions().find("t", PartitionId{0}), nullptr);
  EXPECT_EQ(broker->partitions().find("u", PartitionId{0}), nullptr);
}

TEST(ReleasedListeners, ADraftShowsTheWholeImage) {
  const Config config;
  const Image base{.next_producer_id = 7};
  metadata::cluster::Draft draft(config, base);
  EXPECT_EQ(&draft.image(), &base);
  draft.add(metadata::TopicRecord{"t", Uuid{1, 1}});
  EXPECT_EQ(draft.image().next_producer_id, 7);
  const metadata::TopicState* const first = draft.image().topic("t").get();
  ASSERT_NE(first, nullptr);
  draft.add(metadata::TopicRecord{"u", Uuid{1, 2}});
  EXPECT_NE(draft.image().topic("u"), nullptr);
  EXPECT_EQ(draft.image().topic("t").get(), first);
}

TEST(ReleasedListeners, AnImageLoaderCanBeCopied) {
  const metadata::ImageLoader original(Image{.next_offset = Offset{5}, .next_producer_id = 7});
  metadata::ImageLoader copy;
  copy = original;
  EXPECT_EQ(copy.end_offset(), Offset{5});
  EXPECT_EQ(copy.image()->next_producer_id, 7);
}

TEST(ReleasedListeners, AQuotaTableCanBePublished) {
  StoredQuotas stored;
  stored[{{{"user", "alice"}}}]["producer_byte_rate"] = 10;
  PublishedQuotaTable table;
  table.publish(std::make_shared<const QuotaTable>(stored));
  EXPECT_TRUE(table.find(QuotaType::produce, "alice", "app"));
}

}  // namespace
}  // namespace cordwood::broker::released_listeners_test
