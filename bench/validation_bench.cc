// Measures validate_produce() beside its two lower limits: the batch's CRC-32C, and the codec library's decompression
// into a buffer that is ready. Prints one JSON line per case, with nanoseconds per batch from the fastest of many short
// rounds.
//
// Usage: validation_bench [TEXT]. Only the cases whose name contains TEXT run.
#include <fmt/format.h>
#include <lz4.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/clock.h"
#include "base/random.h"
#include "record/builder.h"
#include "record/little_endian.h"
#include "record/validation.h"

namespace cordwood::bench {
namespace {

using record::Codec;

constexpr TimestampMs kNow{1'700'000'000'000};
// The batches of a case differ, so that the processor cannot learn their branches. Together they fit in the L2 cache.
constexpr std::size_t kBytesPerCase = 512 * KiB;
constexpr std::int64_t kNsPerCase = 150'000'000;

struct Case {
  std::string name;
  int records = 1;
  std::size_t min_value_bytes = 100;
  std::size_t max_value_bytes = 100;
  bool has_keys_and_headers = false;
  Codec codec = Codec::none;
};

std::string json_text(Random& random, std::size_t size) {
  constexpr const char* kEvents[] = {"view", "click", "add_to_cart", "purchase", "search"};
  std::string text;
  while (text.size() < size) {
    text += fmt::format(R"({{"user":{},"event":"{}","page":"/items/{}","session":"{:08x}","ms":{}}})",
                        random.below(100'000), kEvents[random.below(std::size(kEvents))], random.below(500),
                        random.below(1ULL << 32), random.below(900));
  }
  text.resize(size);
  return text;
}

ByteVector make_batch(const Case& shape, Random& random) {
  record::BatchBuilder builder({.compression = {shape.codec, std::nullopt}});
  for (int i = 0; i < shape.records; ++i) {
    const std::string value =
        json_text(random, shape.min_value_bytes + random.below(shape.max_value_bytes - shape.min_value_bytes + 1));
    const TimestampMs timestamp{kNow.value + i / 50};
    if (!shape.has_keys_and_headers) {
      builder.add(timestamp, std::nullopt, as_bytes(value));
      continue;
    }
    const std::string key = fmt::format("user-{}", random.below(100'000));
    const std::string trace = fmt::format("{:016x}", random.next());
    const record::HeaderToWrite headers[] = {{"trace", as_bytes(trace)}, {"source", as_bytes("web")}};
    builder.add(timestamp, as_bytes(key), as_bytes(value), headers);
  }
  return builder.build();
}

// Calls the codec libraries directly, without any check of the framing.
class BareDecompressor {
 public:
  BareDecompressor() { CHECK(inflateInit2(&zlib_, -15) == Z_OK, "inflateInit2"); }
  ~BareDecompressor() {
    inflateEnd(&zlib_);
    ZSTD_freeDCtx(zstd_);
  }
  BareDecompressor(const BareDecompressor&) = delete;
  BareDecompressor& operator=(const BareDecompressor&) = delete;

  void run(Codec codec, BytesView payload) {
    if (codec == Codec::gzip) gzip(payload.subspan(10));
    if (codec == Codec::snappy) snappy(payload.subspan(16));
    if (codec == Codec::lz4) lz4(payload.subspan(7));
    if (codec == Codec::zstd) {
      CHECK(ZSTD_isError(ZSTD_decompressDCtx(zstd_, out_.data(), out_.size(), payload.data(), payload.size())) == 0,
            "zstd");
    }
  }

 private:
  void gzip(BytesView stream) {
    inflateReset(&zlib_);
    zlib_.next_in = reinterpret_cast<Bytef*>(const_cast<std::byte*>(stream.data()));
    zlib_.avail_in = static_cast<uInt>(stream.size());
    zlib_.next_out = reinterpret_cast<Bytef*>(out_.data());
    zlib_.avail_out = static_cast<uInt>(out_.size());
    CHECK(inflate(&zlib_, Z_FINISH) == Z_STREAM_END, "gzip");
  }
  void snappy(BytesView blocks) {
    for (char* to = out_.data(); !blocks.empty(); to += 32 * KiB) {
      const auto size = load_be<std::uint32_t>(blocks, 0);
      CHECK(snappy::RawUncompress(as_text(blocks).data() + 4, size, to), "snappy");
      blocks = blocks.subspan(4 + size);
    }
  }
  void lz4(BytesView blocks) {
    constexpr std::uint32_t kStoredBit = 0x80000000;
    for (char* to = out_.data(); blocks.size() > 4; to += 64 * KiB) {
      const std::uint32_t tag = record::load_le32(blocks, 0);
      const std::uint32_t size = tag & ~kStoredBit;
      const char* from = as_text(blocks).data() + 4;
      if (tag != size) std::copy_n(from, size, to);
      if (tag == size) CHECK(LZ4_decompress_safe(from, to, static_cast<int>(size), 64 * KiB) > 0, "lz4");
      blocks = blocks.subspan(4 + size);
    }
  }

  z_stream zlib_{};
  ZSTD_DCtx* zstd_ = ZSTD_createDCtx();
  std::vector<char> out_ = std::vector<char>(2 * MiB);
};

template <class Work>
double ns_per_batch(const Clock& clock, std::vector<ByteVector>& batches, Work&& work) {
  const MonotonicNs began = clock.monotonic();
  for (ByteVector& batch : batches) work(batch);
  return static_cast<double>((clock.monotonic() - began).value) / static_cast<double>(batches.size());
}

void measure(const Case& shape) {
  SeededRandom random(1);
  std::vector<ByteVector> batches;
  for (std::size_t bytes = 0; bytes < kBytesPerCase;
       bytes += static_cast<std::size_t>(shape.records) * shape.max_value_bytes + 64)
    batches.push_back(make_batch(shape, random));
  record::ValidationRules rules;
  rules.now = kNow;
  rules.max_message_bytes = {2 * MiB};
  BareDecompressor bare;
  const auto validate = [&](ByteVector& batch) {
    CHECK(record::validate_produce(batch, rules).fault == record::ProduceFault::none, "a valid batch was rejected");
  };
  const auto checksum = [](ByteVector& batch) { CHECK(record::BatchView(batch).crc_is_valid(), "wrong CRC"); };
  const auto decompress = [&](ByteVector& batch) { bare.run(shape.codec, record::BatchView(batch).payload()); };

  double validate_ns = 1e18;
  double crc_ns = 1e18;
  double decompress_ns = 1e18;
  const SystemClock clock;
  const MonotonicNs began = clock.monotonic();
  do {
    validate_ns = std::min(validate_ns, ns_per_batch(clock, batches, validate));
    crc_ns = std::min(crc_ns, ns_per_batch(clock, batches, checksum));
    decompress_ns = shape.codec == Codec::none ? 0 : std::min(decompress_ns, ns_per_batch(clock, batches, decompress));
  } while ((clock.monotonic() - began).value < kNsPerCase);
  fmt::print(R"({{"case": "{}", "batch_bytes": {}, "validate_ns": {:.0f}, "crc_ns": {:.0f}, "decompress_ns": {:.0f}}})"
             "\n",
             shape.name, batches.front().size(), validate_ns, crc_ns, decompress_ns);
}

}  // namespace
}  // namespace cordwood::bench

int main(int argc, char** argv) {
  using namespace cordwood::bench;
  const Case shapes[] = {
      {"1 x 100 B"},
      {"150 x 100 B", 150},
      {"150 x 20-180 B", 150, 20, 180},
      {"100 x 100 B, keys, headers", 100, 100, 100, true},
      {"16 x 1 KB", 16, 1000, 1000},
      {"9000 x 100 B", 9000},
  };
  for (const Codec codec : {Codec::none, Codec::gzip, Codec::snappy, Codec::lz4, Codec::zstd}) {
    for (Case shape : shapes) {
      shape.codec = codec;
      shape.name = fmt::format("{}: {}", to_string(codec), shape.name);
      if (argc < 2 || shape.name.contains(argv[1])) measure(shape);
    }
  }
}
