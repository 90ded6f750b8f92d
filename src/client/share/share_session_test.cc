#include "client/share/share_session.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>

#include "client/share/acquired_records.h"
#include "record/builder.h"
#include "record/control_record.h"

namespace cordwood::client::share_session_test {
namespace {

constexpr SharePartition kFirst{{1, 1}, 0};
constexpr SharePartition kSecond{{1, 1}, 1};

// For example "0: 3-5/1; 1:;" for partition 0 with offsets 3 to 5 accepted, and partition 1 without acknowledgements.
template <class Request>
std::string partitions_in(const Request& request) {
  std::string text;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      text += fmt::format("{}{}:", text.empty() ? "" : " ", partition.partition_index);
      for (const auto& batch : partition.acknowledgement_batches) {
        text += fmt::format(" {}-{}/{}", batch.first_offset, batch.last_offset, int{batch.acknowledge_types.at(0)});
      }
      text += ";";
    }
  }
  return text;
}

TEST(ShareSession, NamesOnlyNewPartitionsAndAcknowledgements) {
  ShareSession session;
  const auto opening = session.next_fetch({kFirst});
  EXPECT_EQ(opening.share_session_epoch, 0);
  EXPECT_EQ(partitions_in(opening), "0:;");
  EXPECT_EQ(partitions_in(session.next_fetch({kFirst, kSecond})), "1:;");

  session.acknowledgements(kFirst).add({{4}, {4}, AcknowledgeType::gap});
  for (const std::int64_t offset : {2, 3, 5}) {
    session.acknowledgements(kFirst).add({{offset}, {offset}, AcknowledgeType::accept});
  }
  session.acknowledgements(kFirst).add({{6}, {6}, AcknowledgeType::reject});
  EXPECT_EQ(session.unsent_record_count(), 4);
  const auto request = session.next_fetch({kFirst, kSecond});
  EXPECT_EQ(request.share_session_epoch, 2);
  EXPECT_EQ(partitions_in(request), "0: 2-3/1 4-4/0 5-5/1 6-6/3;");
  EXPECT_FALSE(session.has_acknowledgements());
}

TEST(ShareSession, AcknowledgesAPartitionThatItForgets) {
  ShareSession session;
  session.next_fetch({kFirst, kSecond});
  session.acknowledgements(kSecond).add({{0}, {9}, AcknowledgeType::accept});
  const auto request = session.next_fetch({kFirst});
  EXPECT_EQ(partitions_in(request), "1: 0-9/1;");
  ASSERT_EQ(request.forgotten_topics_data.size(), 1U);
  EXPECT_EQ(request.forgotten_topics_data[0].partitions, std::vector<std::int32_t>{1});
  EXPECT_TRUE(session.next_fetch({kFirst}).forgotten_topics_data.empty());
}

TEST(ShareSession, StartsAgainAfterItIsClosed) {
  ShareSession session;
  session.next_fetch({kFirst});
  session.acknowledgements(kFirst).add({{0}, {0}, AcknowledgeType::release});
  const auto closing = session.close();
  EXPECT_EQ(closing.share_session_epoch, -1);
  EXPECT_EQ(partitions_in(closing), "0: 0-0/2;");
  EXPECT_FALSE(session.is_open());
  EXPECT_EQ(partitions_in(session.next_fetch({kFirst})), "0:;");
}

// Records at offsets 0, 1, 2 and 4, and a transaction marker at 5.
ByteVector compacted_log() {
  record::BatchBuilder builder({});
  for (const std::int32_t offset : {0, 1, 2, 4}) builder.add_at(offset, {1}, std::nullopt, std::nullopt);
  ByteVector bytes = builder.build();
  const ByteVector marker = record::make_marker_batch({.offset = {5}, .producer_id = {1}, .producer_epoch = {0}});
  bytes.insert(bytes.end(), marker.begin(), marker.end());
  return bytes;
}

AcquiredRecords acquire(ByteVector bytes) {
  const auto frame = std::make_shared<const ByteVector>(std::move(bytes));
  protocol::ShareFetchResponse::PartitionData fetched;
  fetched.records.bytes = *frame;
  fetched.acquired_records = {{1, 1, 2}, {3, 7, 1}};
  return {{"orders", {0}}, fetched, frame};
}

TEST(AcquiredRecords, VisitsAcquiredOffsetsAndReportsTheRestAsGaps) {
  AcquiredRecords records = acquire(compacted_log());
  Acknowledgements gaps;
  std::string seen;
  const auto take_one = [&](const ConsumedRecord& consumed) {
    seen += fmt::format("{}x{} ", consumed.record.offset.value, consumed.delivery_count.value_or(0));
    return record::Walk::stop;
  };
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(records.is_exhausted());
    ASSERT_TRUE(records.walk(CrcCheck::on, gaps, take_one));
  }
  EXPECT_TRUE(records.is_exhausted());
  EXPECT_EQ(seen, "1x2 4x1 ");
  EXPECT_EQ(gaps.sorted(), (std::vector<Acknowledgements::Range>{{{3}, {3}}, {{5}, {7}}}));
}

TEST(AcquiredRecords, DoesNotTurnACorruptBatchIntoGaps) {
  ByteVector flipped = compacted_log();
  flipped[record::kHeaderSize] = flipped[record::kMagic];
  ByteVector truncated = compacted_log();
  truncated.resize(record::kHeaderSize + 1);
  for (const ByteVector& bytes : {flipped, truncated}) {
    Acknowledgements gaps;
    const auto walked =
        acquire(bytes).walk(CrcCheck::on, gaps, [](const ConsumedRecord&) { return record::Walk::go_on; });
    ASSERT_FALSE(walked);
    EXPECT_EQ(walked.error().code, protocol::ErrorCode::CORRUPT_MESSAGE);
    EXPECT_TRUE(gaps.sorted().empty());
  }
}

}  // namespace
}  // namespace cordwood::client::share_session_test
