#include "broker/groups/offsets/deletion.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "base/random.h"
#include "broker/coordinator/journal.h"
#include "broker/groups/group_store.h"

namespace cordwood::broker::groups::deletion_test {
namespace {

bool expires(std::int64_t committed_at) {
  GroupStore store;
  coordinator::Journal journal(coordinator::Journal::Mode::replay);
  store.apply(OffsetRecord{"g", {"t", PartitionId{0}}, OffsetCommitValue{.commit_timestamp = committed_at}}, journal);
  return !decide_expiry(store, TimestampMs{5'000}, DurationMs{1'000}).empty();
}

TEST(OffsetExpiry, AcceptsAnyCommitTimeInTheLog) {
  EXPECT_TRUE(expires(INT64_MIN));
  EXPECT_TRUE(expires(4'000));
  EXPECT_FALSE(expires(4'001));
  EXPECT_FALSE(expires(INT64_MAX));
}

TEST(MissedTopicDeletion, DeletesAnOffsetOnlyIfItsTopicIsKnownToBeGone) {
  SeededRandom random(1);
  const Uuid old_id = Uuid::random(random);
  const Uuid new_id = Uuid::random(random);
  const auto is_deleted = [](Uuid stored, std::optional<Uuid> in_image, std::optional<Uuid> seen_deleted) {
    GroupStore store;
    coordinator::Journal journal(coordinator::Journal::Mode::replay);
    store.apply(OffsetRecord{"g", {"t", PartitionId{0}}, OffsetCommitValue{.topic_id = stored}}, journal);
    metadata::Image image;
    if (in_image) image.topics["t"] = std::make_shared<metadata::TopicState>(metadata::TopicState{"t", *in_image, {}});
    DeletedTopics deleted;
    if (seen_deleted) deleted.add("t", *seen_deleted);
    return !decide_missed_topic_deletions(store, deleted, image).empty();
  };
  EXPECT_TRUE(is_deleted(old_id, std::nullopt, old_id));
  EXPECT_TRUE(is_deleted(old_id, new_id, std::nullopt));
  EXPECT_TRUE(is_deleted(Uuid(), std::nullopt, old_id));
  EXPECT_FALSE(is_deleted(new_id, new_id, old_id));
  EXPECT_FALSE(is_deleted(Uuid(), new_id, old_id));
  // This broker's metadata may be older than that of the previous coordinator.
  EXPECT_FALSE(is_deleted(new_id, std::nullopt, std::nullopt));
  EXPECT_FALSE(is_deleted(new_id, std::nullopt, old_id));
}

}  // namespace
}  // namespace cordwood::broker::groups::deletion_test
