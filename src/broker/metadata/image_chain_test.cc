#include "broker/metadata/image_chain.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "broker/metadata/decision_index.h"
#include "broker/metadata/detail/delta_builder.h"
#include "broker/metadata/random_records_testing.h"

namespace cordwood::broker::metadata::image_chain_test {
namespace {

using Records = std::vector<MetadataRecord>;
using ImagePtr = std::shared_ptr<const Image>;

constexpr Uuid kLarge{5, 1};
constexpr Uuid kAlsoLarge{5, 2};

ImageDelta next_delta(const Image& base, const Records& records) {
  ImageDelta delta = delta_of(base, records).value();
  delta.next_offset = base.next_offset + OffsetDelta{std::ssize(records)};
  return delta;
}

void advance(ImageChain& chain, const Records& records) {
  chain.advance(next_delta(*chain.image(), records));
}

Records elect(Uuid topic, std::int32_t partition) {
  return {{PartitionChangeRecord{.partition_id = partition, .topic_id = topic, .leader = 1}}};
}

Image image_with_large_topics() {
  Records records{{TopicRecord{"large", kLarge}}, {TopicRecord{"also-large", kAlsoLarge}}};
  for (const Uuid id : {kLarge, kAlsoLarge}) {
    for (std::int32_t i = 0; i < 100; ++i) records.push_back({PartitionRecord{.partition_id = i, .topic_id = id}});
  }
  return apply({}, records, 0).value();
}

// `expected` comes from apply(), which copies, so it shares nothing with the chain.
TEST(ImageChain, EqualsAFreshReplayAndNeverChangesWhatIsHeld) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    RandomRecords random(seed, 64);
    ImageChain chain;
    Image expected;
    ImageBuilder replay;
    std::vector<std::pair<ImagePtr, Image>> held_images(3, {chain.image(), expected});
    std::vector<std::pair<std::shared_ptr<const TopicState>, std::shared_ptr<const TopicState>>> held_topics(2);
    for (int flush = 0; flush < 60; ++flush) {
      std::vector<Image> staged;
      for (std::int32_t i = random.below(2) * random.below(4); i >= 0; --i) {
        ASSERT_TRUE(same_content(chain.preview(), expected));
        const Records records = random.operation(expected);
        for (const MetadataRecord& record : records) ASSERT_TRUE(replay.apply(record));
        chain.stage(next_delta(chain.preview(), records));
        expected = staged.emplace_back(apply(expected, records, 0).value());
      }
      for (const Image& next : staged) {
        const ImagePtr before = chain.image();
        chain.advance_to(next.next_offset);
        ASSERT_EQ(compare_images(*chain.image(), next), ImageDelta());
        ASSERT_TRUE(same_content(*chain.image(), next));
        ASSERT_EQ(*chain.delta_since(before), compare_images(*before, next));
      }
      if (random.below(5) == 0) held_images[random.below(3)] = {chain.image(), expected};
      const std::string name = "t" + std::to_string(random.below(4));
      if (random.below(5) == 0) held_topics[random.below(2)] = {chain.image()->topic(name), expected.topic(name)};
      if (random.below(20) == 0) chain.trim();
      for (const auto& [held, value] : held_images) ASSERT_TRUE(same_content(*held, value));
      for (const auto& [held, value] : held_topics) ASSERT_TRUE(!held || *held == *value);
    }
    EXPECT_TRUE(same_content(*chain.image(), replay.take()));
    EXPECT_LT(chain.copies(), 40U);
  }
}

TEST(ImageChain, SmallChangesCopyNeitherTheImageNorALargeTopic) {
  ImageChain chain(image_with_large_topics());
  const auto change_both = [&](int times) {
    for (std::int32_t i = 0; i < times; ++i) {
      advance(chain, elect(kLarge, i));
      advance(chain, {{ConfigRecord{2, "large", "retention.ms", std::to_string(i)}}});
      advance(chain, elect(kAlsoLarge, i));
    }
  };
  change_both(2);
  EXPECT_EQ(chain.copies(), 6U) << "two versions each of the image and of the topics";
  change_both(100);
  EXPECT_EQ(chain.copies(), 6U);
  const ImagePtr held = chain.image();
  change_both(100);
  EXPECT_EQ(chain.copies(), 9U) << "one replacement for each version that is held";
}

TEST(ImageChain, ChangesThatShareAFlushNeedTwoImages) {
  ImageChain chain;
  for (int flush = 0; flush < 3; ++flush) {
    for (int i = 0; i < 10; ++i) {
      chain.stage(next_delta(chain.preview(), {{ConfigRecord{32, std::to_string(i), "key", std::to_string(flush)}}}));
    }
    chain.advance_to(chain.preview().next_offset);
  }
  EXPECT_EQ(chain.copies(), 2U);
}

TEST(ImageChain, AWeakPointerStaysExpiredWhenItsImageIsReused) {
  ImageChain chain(image_with_large_topics());
  advance(chain, elect(kLarge, 0));
  const Image* const address = chain.image().get();
  const std::weak_ptr<const Image> weak = chain.image();
  const auto untouched = chain.image()->topic(kAlsoLarge);
  advance(chain, elect(kLarge, 1));
  advance(chain, elect(kLarge, 2));
  ASSERT_EQ(chain.image().get(), address);
  EXPECT_TRUE(weak.expired());
  EXPECT_EQ(chain.image()->topic(kAlsoLarge), untouched) << "released programs compare the pointers of topics";
}

TEST(ImageChain, ReadersOnOtherThreadsSeeWholeImages) {
  ImageChain chain(image_with_large_topics());
  const Offset start = chain.image()->next_offset;
  Mutex mu;
  ImagePtr published = chain.image();
  std::atomic<bool> is_done = false;
  std::thread reader([&] {
    for (; !is_done; std::this_thread::yield()) {
      const ImagePtr image = [&] {
        const MutexLock lock(mu);
        return published;
      }();
      std::int64_t elections = 0;
      for (const auto& [id, partition] : image->topic(kLarge)->partitions) elections += partition.leader_epoch + 1;
      EXPECT_EQ(elections, (image->next_offset - start).value);
    }
  });
  for (std::int32_t i = 0; i < 500; ++i) {
    advance(chain, elect(kLarge, i % 100));
    const MutexLock lock(mu);
    published = chain.image();
  }
  is_done = true;
  reader.join();
}

TEST(ImageDelta, ATopicThatReturnsWithItsIdIsNotDeleted) {
  const Image before = image_with_large_topics();
  const Records records{{RemoveTopicRecord{kLarge}},
                        {TopicRecord{"large", kLarge}},
                        {PartitionRecord{.partition_id = 0, .topic_id = kLarge}}};
  const ImageDelta delta = next_delta(before, records);
  EXPECT_TRUE(delta.deleted_topics.empty());
  EXPECT_EQ(delta.topics.at(kLarge).partitions.size(), 99U);
  EXPECT_EQ(delta, compare_images(before, apply(before, records, 0).value()));
}

TEST(DecisionIndex, FollowsDeltasAndFindsWhatAScanFinds) {
  RandomRecords random(1, 8);
  Image image;
  DecisionIndex index;
  for (int step = 0; step < 300; ++step) {
    const Records records = random.operation(image);
    index.apply(image, next_delta(image, records));
    image = apply(image, records, 0).value();
    ASSERT_EQ(index.replicas_in(kUnassignedDirectory), DecisionIndex(image).replicas_in(kUnassignedDirectory)) << step;
    const auto field = [&](const std::string& prefix) {
      return random.below(3) == 0 ? std::nullopt : std::optional(prefix + std::to_string(random.below(4)));
    };
    const DecisionIndex::AclFields fields{field("t"), field("User:"), field("10.0.0.")};
    const auto candidates = index.acl_candidates(image, fields);
    for (const DecisionIndex::StoredAcl& stored : image.acls) {
      const AccessControlEntry& acl = stored.second;
      const bool may_match = fields.resource_name.value_or(acl.resource_name) == acl.resource_name &&
                             fields.principal.value_or(acl.principal) == acl.principal;
      const auto found = std::ranges::count(candidates, &stored);
      ASSERT_LE(found, may_match ? 1 : 0) << step;
      ASSERT_GE(found, may_match && fields.host.value_or(acl.host) == acl.host ? 1 : 0) << step;
    }
  }
}

}  // namespace
}  // namespace cordwood::broker::metadata::image_chain_test
