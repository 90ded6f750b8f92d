// The views of catalogs that no short run of a broker produces: huge, overlapping, abandoned and loading.
#include "inspector/tiers/tiers_view.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "inspector/demos/stage.h"
#include "inspector/reading/local_reader.h"
#include "inspector/search/record_page.h"
#include "inspector/tiers/remote_spans.h"
#include "inspector/tiers/tier_at.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::inspector::tiers_view_test {
namespace {

using remote_log::SegmentState;
using testing::ElementsAre;
using testing::HasSubstr;

class TiersViewTest : public testing::Test {
 protected:
  void add(std::int64_t base, std::int64_t next, SegmentState state = SegmentState::copy_finished, int epoch = 0) {
    const remote_log::RemoteSegment segment{.partition = name_,
                                            .id = Uuid::random(stage_.random),
                                            .base_offset = {base},
                                            .last_offset = {next - 1},
                                            .size = {100},
                                            .epochs = {{{epoch}, {base}}}};
    ASSERT_TRUE(catalog_.add(segment));
    if (state == SegmentState::copy_started) return;
    ASSERT_TRUE(catalog_.update(update_of(segment, state, {1}, {0})));
  }

  // A partition that starts at 0, and has only an empty local segment at `local_start`.
  PartitionAt partition(std::int64_t local_start) {
    PartitionAt at{.partition = name_.name, .fs = &stage_.fs(), .directory = "/"};
    EXPECT_TRUE(at.fs->open("/" + storage::segment_file_name({local_start}, ".log"), io::OpenMode::create));
    const auto query_catalog = [this](const remote_log::CatalogQuery& query) -> Result<void> {
      ++queries_;
      if (is_loading_) return Error{Errc::closed, "still loading"};
      query(catalog_);
      return {};
    };
    at.tier = std::make_shared<TierAt>(TierAt{.catalog = query_catalog,
                                              .history = {{{{0}, {0}}}, Offset{INT64_MAX}},
                                              .log_start = {0},
                                              .store = TierStore{"file:///archive", nullptr}});
    return at;
  }

  demos::Stage stage_{"", "", ""};
  remote_log::TopicIdPartition name_{Uuid::random(stage_.random), {"events", PartitionId{0}}};
  remote_log::PartitionCatalog catalog_{name_};
  bool is_loading_ = false;
  int queries_ = 0;
};

TEST_F(TiersViewTest, ShowsEachStateAndWhatOverlaps) {
  add(0, 10);
  add(10, 20);
  add(15, 30);
  add(16, 25, SegmentState::copy_finished, 7);
  add(5, 9, SegmentState::delete_started);
  add(30, 40, SegmentState::copy_started);
  const api::Tiers tiers = view_tiers(partition(30), {}, {0}).value();
  std::vector<std::string> spans;
  for (const api::RemoteSpan& span : tiers.remote) {
    spans.push_back(fmt::format("{}-{} {}{}", span.base, span.next, to_string(span.state), span.overlaps ? "!" : ""));
  }
  EXPECT_THAT(spans, ElementsAre("0-10 copied", "5-9 deleting!", "10-20 copied", "15-30 copied!", "16-25 abandoned!",
                                 "30-40 uploading"));
  EXPECT_EQ(tiers.remote_segments, 3);
  EXPECT_EQ(tiers.problem, std::nullopt);
}

TEST_F(TiersViewTest, ReadsALargeCatalogInPortionsAndPagesIt) {
  for (std::int64_t i = 0; i < 1500; ++i) {
    add(i * 10, i * 10 + 10);
    if (i % 7 == 0) add(i * 10, i * 10 + 15);
  }
  const PartitionAt at = partition(15'000);
  const api::RemoteSegmentPage page = view_remote_segments(at, {.from = 3, .limit = 2}).value();
  EXPECT_GT(queries_, 4);
  EXPECT_EQ(page.total, 1715);
  EXPECT_EQ(page.next, 5);
  EXPECT_EQ(page.rows.at(0).base, 14'970);
  const api::Tiers newest = view_tiers(at, {.newest = 20}, {0}).value();
  EXPECT_EQ(newest.remote_segments, 1715);
  EXPECT_EQ(newest.omitted_segments, 1695);
  EXPECT_EQ(newest.remote.size(), 20U);
}

TEST_F(TiersViewTest, ReportsOffsetsThatNeitherTierHas) {
  add(0, 10);
  EXPECT_THAT(view_tiers(partition(20), {}, {0}).value().problem.value(), HasSubstr("holds offset 10"));
}

TEST_F(TiersViewTest, ALoadingCatalogIsAnErrorAndNotAnEmptyTier) {
  add(0, 10);
  is_loading_ = true;
  const PartitionAt at = partition(10);
  const api::Tiers tiers = view_tiers(at, {}, {0}).value();
  EXPECT_EQ(tiers.problem, "still loading");
  EXPECT_EQ(tiers.remote_segments, std::nullopt);
  EXPECT_EQ(view_remote_segments(at, {}).error().code, Errc::closed);
  const auto reader = open_local_reader(at, nullptr).value();
  EXPECT_THAT(view_records(*reader, {.offset = 0}, stage_.clock, nullptr).error().message(),
              HasSubstr("still loading"));
}

TEST(RemoteSpans, AHundredThousandSegmentsBecomeAboutAHundredSpans) {
  std::vector<SegmentOutline> segments;
  for (std::int64_t i = 0; i < 100'000; ++i) segments.push_back({{}, {i * 7}, {i * 7 + 7}, {1}});
  segments.back().state = api::RemoteTierState::uploading;
  const std::vector<api::RemoteSpan> spans = remote_spans_of(segments);
  EXPECT_LE(spans.size(), kMaxTierSpans + 1);
  std::int64_t next = 0;
  for (const api::RemoteSpan& span : spans) {
    EXPECT_EQ(span.base, next);
    EXPECT_EQ(span.segments * 7, span.next - span.base);
    next = span.next;
  }
  EXPECT_EQ(next, 700'000);
  EXPECT_EQ(spans.back().state, api::RemoteTierState::uploading);
}

}  // namespace
}  // namespace cordwood::inspector::tiers_view_test
