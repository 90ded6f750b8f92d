#include "record/record_skim.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/random.h"
#include "record/codec_output.h"
#include "record/codecs.h"
#include "record/record_testing.h"
#include "record/record_walk.h"

namespace cordwood::record::record_skim_test {
namespace {

using validation_detail::skim_records;

// The contract of skim_records(), written with the plain walk and one timestamp check per record.
std::optional<TimestampMs> check_plainly(const BatchHeader& header, BytesView plain, const ValidationRules& rules) {
  bool is_valid = header.timestamp_type() == TimestampType::create_time && header.record_count > 0;
  std::int64_t max_timestamp = -1;
  const std::int64_t largest = header.codec_bits() == 0 ? INT64_MAX : rules.limits.largest_record.value;
  const WalkEnd end =
      walk_shapes(plain, header.record_count, largest, [&](std::int32_t index, const RecordShape& shape) {
        const std::int64_t timestamp = add_wrapping(header.base_timestamp.value, shape.timestamp_delta);
        const std::int64_t age = subtract_wrapping(rules.now.value, timestamp);
        const bool is_in_range =
            age <= rules.timestamp_before_max.value && subtract_wrapping(0, age) <= rules.timestamp_after_max.value;
        if (rules.timestamp_type == TimestampType::create_time && timestamp != -1 && !is_in_range) is_valid = false;
        if (shape.offset_delta != index || (rules.compacted && !shape.has_key())) is_valid = false;
        max_timestamp = std::max(max_timestamp, timestamp);
        return Walk::go_on;
      });
  if (!is_valid || !end.ok()) return std::nullopt;
  return TimestampMs{max_timestamp};
}

// Writes well-formed records with fields of every width, including varints that are longer than necessary.
class RecordGenerator {
 public:
  explicit RecordGenerator(std::uint64_t seed) : random_(seed) {}

  std::int64_t below(std::int64_t bound) {
    return static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(bound)));
  }
  bool one_in(std::int64_t count) { return below(count) == 0; }
  std::int64_t one_of(std::initializer_list<std::int64_t> values) { return values.begin()[below(std::ssize(values))]; }

  ByteVector records(std::int32_t count) {
    const std::int64_t spread = one_of({1, 64, 1002, 10'000, 1LL << 22, 1LL << 36});
    ByteWriter all;
    for (std::int32_t index = 0; index < count; ++index) {
      ByteWriter body;
      body.u8(one_in(8) ? static_cast<std::uint8_t>(below(256)) : 0);
      varint(body, below(spread) * (one_in(4) ? -1 : 1));
      varint(body, index);
      field(body, one_in(8));
      field(body, one_in(8));
      const std::int64_t headers = one_in(200) ? 62 + below(4) : one_of({0, 0, 1, 3});
      varint(body, headers);
      for (std::int64_t i = 0; i < headers; ++i) {
        field(body, false);
        field(body, one_in(4));
      }
      varint(all, std::ssize(body.view()));
      all.bytes(body.view());
    }
    return all.take();
  }

  void mutate(ByteVector& bytes) {
    const std::int64_t at = one_in(3) ? std::ssize(bytes) - 1 - below(std::min<std::int64_t>(4, std::ssize(bytes)))
                                      : below(std::ssize(bytes));
    const auto position = bytes.begin() + at;
    const auto value = static_cast<std::byte>(one_of({0, 1, 2, 0x7f, 0x80, 0xfe, 0xff, below(256)}));
    const std::int64_t kind = below(6);
    if (kind == 0) bytes.erase(position, bytes.end());
    if (kind == 1) bytes.erase(position);
    if (kind == 2) bytes.insert(position + 1, value);
    if (kind == 3) *position = value;
    if (kind > 3) *position ^= static_cast<std::byte>(1 << below(8));
  }

 private:
  void varint(ByteWriter& out, std::int64_t value) {
    std::uint64_t rest = zigzag_encode(value);
    const std::size_t size = std::max(uvarint_size(rest), static_cast<std::size_t>(one_in(20) ? 1 + below(5) : 1));
    for (std::size_t i = 1; i <= size; ++i, rest >>= 7)
      out.u8(static_cast<std::uint8_t>((rest & 0x7f) | (i < size ? 0x80 : 0)));
  }
  void field(ByteWriter& out, bool is_null) {
    if (is_null) return varint(out, one_in(4) ? -1 - below(100'000) : -1);
    const std::int64_t size = one_in(500) ? 8170 + below(40) : one_of({0, 1, 2, 3, below(10), below(70)});
    varint(out, size);
    // Contents that look like small lengths make it likely that a misplaced field still parses.
    out.buffer().insert(out.buffer().end(), static_cast<std::size_t>(size), static_cast<std::byte>(below(4)));
  }

  SeededRandom random_;
};

TEST(RecordSkim, AgreesWithThePlainWalkOnGeneratedAndMutatedRecords) {
  int accepted_mutants = 0;
  int rejected_mutants = 0;
  for (std::uint64_t seed = 1; seed <= 800; ++seed) {
    RecordGenerator generator(seed);
    BatchHeader header;
    header.attributes = static_cast<std::int16_t>(generator.one_of({0, 0, 0, 3, 3, 3, 8}));
    header.base_timestamp = kSomeTime;
    header.record_count = static_cast<std::int32_t>(generator.one_in(50) ? 70 : 1 + generator.below(4));
    ValidationRules rules;
    rules.now = kSomeTime;
    rules.compacted = generator.one_in(4);
    if (generator.one_in(4)) rules.timestamp_type = TimestampType::log_append_time;
    if (generator.one_in(4)) rules.timestamp_before_max = rules.timestamp_after_max = {1000};
    if (generator.one_in(4)) rules.limits.largest_record = {generator.below(100)};
    const ByteVector valid = generator.records(header.record_count);
    ASSERT_EQ(skim_records(header, valid, rules), check_plainly(header, valid, rules)) << "seed " << seed;
    for (int round = 0; round < 40; ++round) {
      ByteVector mutant = valid;
      generator.mutate(mutant);
      mutant.shrink_to_fit();  // ASan then reports any read past the end.
      const std::optional<TimestampMs> skimmed = skim_records(header, mutant, rules);
      ASSERT_EQ(skimmed, check_plainly(header, mutant, rules)) << "seed " << seed << ": " << to_hex(mutant);
      ++(skimmed ? accepted_mutants : rejected_mutants);
    }
  }
  EXPECT_GT(accepted_mutants, 3000);
  EXPECT_GT(rejected_mutants, 3000);
}

// The offset deltas of these counts take one, two and three bytes.
TEST(RecordSkim, AcceptsOnlyTheRightCount) {
  BatchHeader header;
  ValidationRules rules;
  header.base_timestamp = rules.now = kSomeTime;
  rules.timestamp_type = TimestampType::log_append_time;
  for (const std::int32_t count : {64, 65, 8300}) {
    const ByteVector records = RecordGenerator(1).records(count);
    for (const std::int32_t claimed : {count - 1, count, count + 1}) {
      header.record_count = claimed;
      EXPECT_EQ(skim_records(header, records, rules).has_value(), claimed == count) << claimed << " of " << count;
    }
  }
}

TEST(RecordSkim, NeverAcceptsATimestampThatThePlainCheckRejects) {
  RecordGenerator generator(1);
  const auto extreme = [&] {
    const std::int64_t near =
        generator.one_of({0, 0, 1000, -1000, kSomeTime.value, 1LL << 61, -(1LL << 61), 1LL << 62, INT64_MAX});
    return add_wrapping(near, generator.below(5) - 2);
  };
  int accepted = 0;
  for (int round = 0; round < 15'000; ++round) {
    BatchHeader header;
    header.base_timestamp = {extreme()};
    header.record_count = 3;
    ValidationRules rules;
    rules.now = {generator.one_in(2) ? header.base_timestamp.value : extreme()};
    rules.timestamp_before_max = {extreme()};
    rules.timestamp_after_max = {extreme()};
    ByteWriter plain;
    for (std::int32_t index = 0; index < header.record_count; ++index) {
      const std::int64_t delta = generator.one_in(2) ? 0 : extreme();
      plain.varint(static_cast<std::int32_t>(5 + varlong_size(delta)));
      plain.u8(0);
      plain.varlong(delta);
      for (const std::int32_t field : {index, -1, -1, 0}) plain.varint(field);
    }
    const std::optional<TimestampMs> skimmed = skim_records(header, plain.view(), rules);
    if (!skimmed) continue;
    ASSERT_EQ(skimmed, check_plainly(header, plain.view(), rules)) << "round " << round;
    ++accepted;
  }
  EXPECT_GT(accepted, 300);
}

TEST(ReusedOutput, GivesTheSameResultAsAnEmptyVector) {
  ByteVector reused;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    RecordGenerator generator(seed);
    const auto codec = static_cast<Codec>(1 + seed % 4);
    ByteVector compressed;
    compress({codec, std::nullopt}, generator.records(generator.one_in(30) ? 600 : 10), compressed);
    if (!generator.one_in(4)) generator.mutate(compressed);
    const std::int64_t limit = generator.one_in(4) ? generator.below(2000) : 1 * MiB;
    ByteVector fresh;
    const Result<void> expected = decompress_partly(codec, compressed, {limit}, fresh);

    reused.assign(static_cast<std::size_t>(generator.below(100'000)), std::byte{0xee});
    CodecOutput output(reused, static_cast<std::size_t>(limit), CodecOutput::Overwrite{});
    const Result<void> result = codec_detail::read_compressed(codec, compressed, output);
    ASSERT_EQ(result ? "" : result.error().what, expected ? "" : expected.error().what) << "seed " << seed;
    ASSERT_EQ(output.written(), fresh.size()) << "seed " << seed;
    if (result || result.error().code != Errc::limit) {
      ASSERT_TRUE(std::ranges::equal(output.since(0), fresh)) << "seed " << seed;
    }
  }
}

// liblz4 accepts a match at offset 0, which refers to bytes that were not written yet.
TEST(ReusedOutput, AnLz4MatchAtOffsetZeroDoesNotExposeAnEarlierBatch) {
  for (const char* block : {"0d000000 10 61 0000 80 6262626262626262", "0e000000 1f 61 0000 f0 80 6262626262626262"}) {
    ByteVector reused(100'000, std::byte{0xee});
    CodecOutput output(reused, 1 * MiB, CodecOutput::Overwrite{});
    ASSERT_TRUE(codec_detail::read_compressed(Codec::lz4, from_hex(fmt::format("04224d18 6040 82 {} 00000000", block)),
                                              output));
    EXPECT_EQ(std::ranges::count(output.since(0), std::byte{0xee}), 0);
  }
}

}  // namespace
}  // namespace cordwood::record::record_skim_test
