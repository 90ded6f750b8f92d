// The stream must agree with the whole-buffer path. A low `max_whole_batch` makes small batches take the stream.
#include "record/stream/record_stream.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <snappy.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/resources/memory_pool.h"
#include "record/builder.h"
#include "record/record_testing.h"
#include "record/validation.h"

namespace cordwood::record::record_stream_test {
namespace {

constexpr std::array kCodecs{Codec::none, Codec::gzip, Codec::snappy, Codec::lz4, Codec::zstd};
constexpr std::array kCompressors{Codec::gzip, Codec::snappy, Codec::lz4, Codec::zstd};
constexpr ByteCount kNeverStream{1 * GiB};

std::string some_text(Random& random, std::size_t size) {
  std::string text;
  while (text.size() < size) text.append(1 + random.below(200), static_cast<char>(random.next()));
  text.resize(size);
  return text;
}

// An uncompressed batch.
ByteVector some_records(Random& random, std::size_t max_field_bytes) {
  BatchBuilder builder({});
  for (std::uint64_t left = 1 + random.below(6); left > 0; --left) {
    std::array<std::string, 4> texts;
    for (std::string& text : texts) text = some_text(random, random.below(max_field_bytes));
    const auto or_null = [&](const std::string& text) {
      return random.below(6) == 0 ? std::nullopt : std::optional(as_bytes(text));
    };
    const std::vector<HeaderToWrite> headers(random.below(3), {texts[2], or_null(texts[3])});
    builder.add(kSomeTime + DurationMs{static_cast<std::int64_t>(random.below(1000))}, or_null(texts[0]),
                or_null(texts[1]), headers);
  }
  return builder.build();
}

ByteVector with_payload(BytesView batch, Codec codec, BytesView payload) {
  BatchHeader header = BatchView(batch).header();
  header.attributes = static_cast<std::int16_t>(codec);
  ByteVector result(kHeaderSize);
  result.insert(result.end(), payload.begin(), payload.end());
  write_header(result, header);
  return result;
}

ByteVector packed(Codec codec, BytesView plain) {
  ByteVector payload;
  compress({codec, std::nullopt}, plain, payload);
  return payload;
}

ByteVector compressed_batch(BytesView batch, Codec codec) {
  return with_payload(batch, codec, packed(codec, BatchView(batch).payload()));
}

void corrupt(Random& random, ByteVector& bytes) {
  const std::size_t at = random.below(bytes.size());
  switch (random.below(4)) {
    case 0:
      return bytes.resize(at);
    case 1:
      return bytes.push_back(static_cast<std::byte>(random.next()));
    case 2:
      std::fill_n(bytes.data() + at, std::min<std::size_t>(11, bytes.size() - at), std::byte{0xff});
      return;
    default:
      bytes[at] ^= static_cast<std::byte>(1 << random.below(8));
  }
}

ValidationRules rules_with(ByteCount max_whole_batch) {
  ValidationRules rules;
  rules.now = kSomeTime;
  rules.max_message_bytes = {100 * MiB};
  rules.limits.max_whole_batch = max_whole_batch;
  return rules;
}

// zstd's words for a corrupt block depend on the size of the buffer that earlier frames have left in its context.
std::string text_of(const Error& error) {
  return error.what == "zstd: Destination buffer is too small" ? "zstd: Data corruption detected" : error.what;
}

std::string walked(BytesView batch, const DecompressionLimits& limits) {
  std::string seen;
  const auto text = [](const std::optional<BytesView>& bytes) { return bytes ? as_text(*bytes) : "<null>"; };
  const auto note = [&](const RecordView& record) {
    seen += fmt::format("{} {} {} {}", record.offset, record.timestamp, text(record.key), text(record.value));
    for (const HeaderView& header : record.headers) seen += fmt::format(" {}={}", header.key, text(header.value));
    return Walk::go_on;
  };
  const Result<void> result = for_each_record(BatchView(batch), note, limits);
  return result ? seen : text_of(result.error());
}

std::string shapes(BytesView batch, const DecompressionLimits& limits) {
  std::string seen;
  const Result<void> result = for_each_shape(BatchView(batch), limits, [&](const RecordShape& shape) {
    seen += fmt::format("{} {} {} {} {} {};", shape.body_size, shape.timestamp_delta, shape.offset_delta,
                        shape.key_size, shape.value_size, shape.header_count);
    return Walk::go_on;
  });
  return result ? seen : text_of(result.error());
}

std::string verdict(ByteVector batch, const ValidationRules& rules) {
  const ValidatedBatch validated = validate_produce(batch, rules);
  std::string text = fmt::format("{} {} {}", static_cast<int>(validated.fault), validated.message.value_or(""),
                                 validated.exceeds_decompression_limit);
  for (const RecordFault& fault : validated.record_faults)
    text += fmt::format("{}{}", fault.batch_index, fault.message);
  if (validated.fault != ProduceFault::none) return text;
  EXPECT_TRUE(BatchView(validated.batch).crc_is_valid());
  return fmt::format("{} {} {} {}", to_hex(validated.batch.subspan(kAttributes, kHeaderSize - kAttributes)),
                     validated.decompressed_bytes, validated.rebuilt.empty(), walked(validated.batch, {}));
}

void expect_agreement(const ByteVector& batch, const ValidationRules& rules) {
  ValidationRules whole = rules;
  whole.limits.max_whole_batch = kNeverStream;
  EXPECT_TRUE(walked(batch, rules.limits) == walked(batch, whole.limits));
  EXPECT_EQ(shapes(batch, rules.limits), shapes(batch, whole.limits));
  EXPECT_TRUE(verdict(batch, rules) == verdict(batch, whole));
}

ValidationRules some_rules(Random& random) {
  ValidationRules rules = rules_with({static_cast<std::int64_t>(random.below(3) * 15)});
  rules.compacted = random.below(4) == 0;
  if (random.below(4) == 0) rules.timestamp_type = TimestampType::log_append_time;
  if (random.below(8) == 0) rules.timestamp_after_max = {500};
  if (random.below(8) == 0) rules.limits.largest_record = {static_cast<std::int64_t>(random.below(60))};
  if (random.below(8) == 0) rules.limits.largest_batch = {static_cast<std::int64_t>(random.below(200))};
  if (random.below(3) == 0) rules.target_compression = CompressionSettings{kCodecs[random.below(5)], std::nullopt};
  return rules;
}

TEST(RecordStream, AgreesOnValidAndMalformedRecords) {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SeededRandom random(seed);
    const ByteVector batch = some_records(random, 12);
    ByteVector plain = to_vector(BatchView(batch).payload());
    if (seed % 4 != 0) corrupt(random, plain);
    const Codec codec = kCodecs[random.below(5)];
    expect_agreement(with_payload(batch, codec, packed(codec, plain)), some_rules(random));
  }
}

TEST(RecordStream, AgreesOnCorruptAndCutCompressedData) {
  for (std::uint64_t seed = 1; seed <= 2000; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SeededRandom random(seed);
    const ByteVector batch = some_records(random, 12);
    const Codec codec = kCompressors[seed % 4];
    ByteVector payload = packed(codec, BatchView(batch).payload());
    corrupt(random, payload);
    expect_agreement(with_payload(batch, codec, payload), some_rules(random));
  }
}

TEST(RecordStream, AgreesOnRecordsThatSpanManyBlocks) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SeededRandom random(seed);
    const ByteVector batch = some_records(random, 150 * KiB);
    const BytesView plain = BatchView(batch).payload();
    const Codec codec = kCompressors[seed % 4];
    // Only LZ4 has no second member, stream or frame.
    const std::size_t split = codec == Codec::lz4 ? plain.size() : random.below(plain.size());
    ByteVector payload = packed(codec, plain.first(split));
    if (split < plain.size()) compress({codec, std::nullopt}, plain.subspan(split), payload);
    ValidationRules rules = rules_with({100 * KiB});
    rules.target_compression = CompressionSettings{kCodecs[seed % 5], std::nullopt};
    EXPECT_TRUE(walked(with_payload(batch, codec, payload), rules.limits) == walked(batch, {}));
    expect_agreement(with_payload(batch, codec, payload), rules);
    payload.resize(random.below(payload.size()));
    expect_agreement(with_payload(batch, codec, payload), rules);
  }
}

TEST(RecordStream, RecompressesToTheSameBytes) {
  SeededRandom random(1);
  ByteVector batch = compressed_batch(some_records(random, 300 * KiB), Codec::zstd);
  ASSERT_GT(measure_plain_records(BatchView(batch), {}).value(), ByteCount{256 * KiB});
  for (const Codec target : {Codec::none, Codec::gzip, Codec::snappy, Codec::lz4}) {
    const auto rebuilt = [&](ByteCount max_whole_batch) {
      ValidationRules rules = rules_with(max_whole_batch);
      rules.target_compression = CompressionSettings{target, std::nullopt};
      return validate_produce(batch, rules).rebuilt;
    };
    const ByteVector streamed = rebuilt({0});
    EXPECT_FALSE(streamed.empty());
    EXPECT_TRUE(streamed == rebuilt(kNeverStream)) << to_string(target);
  }
}

// --- Memory ---

ByteVector zeros(std::size_t size) {
  BatchBuilder builder({});
  builder.add(kSomeTime, std::nullopt, ByteVector(size));
  return builder.build();
}

ByteVector with_largest_window(BytesView batch) {
  ByteVector payload = packed(Codec::zstd, BatchView(batch).payload());
  payload[5] = std::byte{17 << 3};  // 128 MiB
  return with_payload(batch, Codec::zstd, payload);
}

ByteVector as_raw_snappy(BytesView batch) {
  const std::string_view plain = as_text(BatchView(batch).payload());
  std::string payload;
  snappy::Compress(plain.data(), plain.size(), &payload);
  return with_payload(batch, Codec::snappy, as_bytes(payload));
}

ValidationRules rules_within(MemoryPool& pool) {
  ValidationRules rules = rules_with({4 * MiB});
  rules.limits.memory = &pool;
  rules.limits.when_memory_is_short = WhenMemoryIsShort::fail;
  return rules;
}

TEST(RecordStream, OrdinaryBatchesOfAnySizeReserveNothing) {
  const auto pool = std::make_shared<MemoryPool>(ByteCount{0});
  const ByteVector large = zeros(10 * MiB);
  for (const Codec codec : kCompressors) {
    ByteVector batch = compressed_batch(large, codec);
    const ValidatedBatch validated = validate_produce(batch, rules_within(*pool));
    EXPECT_EQ(validated.fault, ProduceFault::none) << to_string(codec);
    EXPECT_EQ(validated.decompressed_bytes.value, std::ssize(BatchView(large).payload()));
  }
}

TEST(RecordStream, ASmallBatchDoesNotPayForTheWindowThatItDeclares) {
  const auto pool = std::make_shared<MemoryPool>(ByteCount{0});
  ByteVector batch = with_largest_window(zeros(1 * MiB));
  EXPECT_EQ(validate_produce(batch, rules_within(*pool)).fault, ProduceFault::none);
  batch[kHeaderSize + 5] = std::byte{18 << 3};
  update_crc(batch);
  EXPECT_EQ(validate_produce(batch, rules_within(*pool)).fault, ProduceFault::unknown_server_error) << "256 MiB";
}

TEST(RecordStream, MemoryThatCannotBeAvoidedIsReserved) {
  const ByteVector large = zeros(7 * MiB);
  struct Case {
    const char* name;
    ByteVector batch;
    std::optional<CompressionSettings> target;
  };
  for (Case each :
       {Case{"window", with_largest_window(large), std::nullopt}, Case{"raw block", as_raw_snappy(large), std::nullopt},
        Case{"output", compressed_batch(large, Codec::lz4), CompressionSettings{Codec::none, std::nullopt}},
        Case{"compressor", large, CompressionSettings{Codec::zstd, 9}}}) {
    SCOPED_TRACE(each.name);
    const auto validate = [&](MemoryPool& pool) {
      ValidationRules rules = rules_within(pool);
      rules.target_compression = each.target;
      return validate_produce(each.batch, rules);
    };
    const auto pool = std::make_shared<MemoryPool>(ByteCount{64 * MiB});
    {
      const MemoryReservation others = pool->reserve_anyway({63 * MiB});
      EXPECT_EQ(validate(*pool).fault, ProduceFault::memory_unavailable);
    }
    EXPECT_EQ(validate(*pool).fault, ProduceFault::none);
    EXPECT_EQ(pool->used(), ByteCount{0});

    const ValidatedBatch rejected = validate(*std::make_shared<MemoryPool>(ByteCount{1 * MiB}));
    EXPECT_EQ(rejected.fault, ProduceFault::message_too_large);
    EXPECT_TRUE(rejected.message.value_or("").contains("cordwood.max.memory.bytes"));
  }
}

TEST(RecordStream, StoredDataIsReadBeyondTheBudget) {
  const auto pool = std::make_shared<MemoryPool>(ByteCount{1 * MiB});
  const ByteVector batch = compressed_batch(zeros(7 * MiB), Codec::lz4);
  ByteCount used{0};
  const auto note = [&](const RecordView& record) {
    EXPECT_EQ(record.value.value_or(BytesView()).size(), std::size_t{7 * MiB});
    used = pool->used();
    return Walk::go_on;
  };
  EXPECT_TRUE(for_each_record(BatchView(batch), note, {.memory = pool.get()}).has_value());
  EXPECT_GT(used, pool->capacity());
  EXPECT_EQ(pool->used(), ByteCount{0});
}

}  // namespace
}  // namespace cordwood::record::record_stream_test
