#include "storage/cleaner/large_batches.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "storage/cleaner/batch_filter.h"
#include "storage/cleaner/cleaner_testing.h"

namespace cordwood::storage::large_batches_test {
namespace {

using namespace testing_support;

TEST(LargeBatches, AKeyInPiecesHasTheSameHash) {
  SeededRandom random(1);
  const KeyHasher hasher(random);
  for (ByteVector key; key.size() < 300; key.push_back(static_cast<std::byte>(random.next()))) {
    BytesView rest = key;
    const auto next_piece = [&] {
      const BytesView piece = rest.first(std::min<std::size_t>(rest.size(), 1 + random.below(30)));
      rest = rest.subspan(piece.size());
      return piece;
    };
    EXPECT_EQ(hasher.hash_pieces(next_piece), hasher(key)) << key.size();
  }
}

TEST(LargeBatches, TheFilterDecidesAsForASmallBatch) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SeededRandom random(seed);
    OffsetMap map(ByteCount{100 * OffsetMap::kSlotSize}, 1.0, random);
    map.start(50);
    KeyedBatch spec;
    spec.options.compression.codec = static_cast<record::Codec>(1 + seed % 4);
    if (random.below(3) == 0) spec.options.delete_horizon = TimestampMs{static_cast<std::int64_t>(random.below(2000))};
    const auto covered = static_cast<std::int64_t>(random.below(12));
    for (std::int64_t offset = 0; offset < 8; ++offset) {
      KeyedRecord& each = spec.records.emplace_back();
      if (random.below(10) > 0) each.key = std::string(random.below(9) * 3, 'k');
      if (random.below(5) > 0) each.value = std::string(random.below(40), 'v');
      each.timestamp = {static_cast<std::int64_t>(random.below(1000))};
      if (each.key && offset < covered) map.put(map.hash(as_bytes(*each.key)), {offset});
    }
    const ByteVector batch = make_keyed(spec);

    const auto filtered = [&](ByteCount max_whole_batch) {
      TransactionTracker transactions;
      const LastOfProducers producers;
      BatchFilter filter(map, transactions, producers);
      filter.settings = {.now = {1000}, .delete_retention_ms = {500}, .high_watermark = {8}};
      filter.settings.limits.max_whole_batch = max_whole_batch;
      ByteVector out;
      const FilteredBatch result = filter.filter(batch, out).value();
      const record::BatchView written(out);
      EXPECT_TRUE(written.crc_is_valid());
      EXPECT_EQ(result.info.size.value, std::ssize(out));
      record::ScratchBuffer scratch;
      return fmt::format("{} {} {} {} {:?} {:?}", to_string(result.fate), result.records_kept,
                         result.records_without_key, result.tombstones_removed,
                         as_text(written.bytes().first(record::kHeaderSize).subspan(record::kAttributes)),
                         as_text(record::plain_records(written, written.header(), {}, scratch).value()));
    };
    EXPECT_EQ(filtered({static_cast<std::int64_t>(seed % 3 * 20)}), filtered({1 * MiB}));
  }
}

}  // namespace
}  // namespace cordwood::storage::large_batches_test
