#include "record/validation.h"

#include <algorithm>
#include <utility>

#include "record/codec_output.h"
#include "record/codecs.h"
#include "record/record_skim.h"
#include "record/record_walk.h"
#include "record/stream/batch_rebuild.h"
#include "record/stream/record_stream.h"

namespace cordwood::record {
namespace {

[[gnu::cold]] ValidatedBatch refuse(ProduceFault fault, std::optional<std::string> message = std::nullopt) {
  ValidatedBatch refused;
  refused.fault = fault;
  refused.message = std::move(message);
  return refused;
}

// The error message quotes this many invalid records.
constexpr std::size_t kShownRecordFaults = 3;

// What the bytes at the start of a buffer are, by the rules for buffers from the network.
struct NextBatch {
  enum class Kind : std::uint8_t { batch, none, corrupt };
  Kind kind = Kind::none;
  std::size_t size = 0;
};

NextBatch next_batch(BytesView bytes) {
  NextBatch next;
  if (bytes.size() < kLogOverhead) return next;
  auto length = load_be<std::int32_t>(bytes, kBatchLength);
  if (length < kSmallestLength) {
    next.kind = NextBatch::Kind::corrupt;
    return next;
  }
  if (bytes.size() < kMagicPrefix) return next;
  if (auto magic = load_be<std::int8_t>(bytes, kMagic); magic < 0 || magic > 2) {
    next.kind = NextBatch::Kind::corrupt;
    return next;
  }
  next.size = static_cast<std::size_t>(length) + kLogOverhead;
  if (next.size <= bytes.size()) next.kind = NextBatch::Kind::batch;
  return next;
}

// Kafka's message for bytes that next_batch() found corrupt.
[[gnu::cold]] std::string corrupt_batch_message(BytesView bytes) {
  if (auto length = load_be<std::int32_t>(bytes, kBatchLength); length < kSmallestLength)
    return fmt::format("Record size {} is less than the minimum record overhead ({})", length, kSmallestLength);
  return fmt::format("Invalid magic found in record: {}", load_be<std::int8_t>(bytes, kMagic));
}

// Checks one batch record by record, and collects what the topic refuses.
class RecordChecker {
 public:
  // `keeps_bytes`: the batch is stored as it came. Kafka then skips over the contents of compressed records, and its
  // text shows it.
  RecordChecker(const ValidationRules& rules, const BatchHeader& header, bool keeps_bytes)
      : rules_(rules),
        append_time_batch_(header.timestamp_type() == TimestampType::log_append_time),
        append_time_topic_(rules.timestamp_type == TimestampType::log_append_time),
        base_timestamp_(header.base_timestamp.value),
        batch_max_timestamp_(header.max_timestamp.value),
        skims_(keeps_bytes && header.codec_bits() != 0),
        earliest_(subtract_wrapping(rules.now.value, rules.timestamp_before_max.value)),
        latest_(add_wrapping(rules.now.value, rules.timestamp_after_max.value)) {}

  void check(std::int32_t index, const RecordShape& shape) {
    const std::int64_t timestamp =
        append_time_batch_ ? batch_max_timestamp_ : add_wrapping(base_timestamp_, shape.timestamp_delta);
    if (shape.offset_delta != index) offsets_in_order_ = false;
    if (shape.header_count > kMaxHeadersPerRecord) [[unlikely]] has_too_many_headers_ = true;
    if (rules_.compacted && !shape.has_key()) return refuse_key(index);
    if (!append_time_topic_ && timestamp != kNoTimestamp.value) {
      if (is_out_of_range(timestamp)) return refuse_timestamp(index, shape, timestamp);
    } else if (append_time_batch_) {
      return refuse_type(index, shape, timestamp);
    }
    max_timestamp_ = std::max(max_timestamp_, timestamp);
  }

  bool offsets_in_order() const { return offsets_in_order_; }
  TimestampMs max_timestamp() const { return {max_timestamp_}; }
  bool has_too_many_headers() const { return has_too_many_headers_; }
  bool refuses() const { return !faults_.empty(); }

  ValidatedBatch verdict() && {
    ValidatedBatch refused;
    if (timestamp_refused_) {
      refused =
          refuse(ProduceFault::invalid_timestamp, "One or more records have been rejected due to invalid timestamp");
    } else {
      std::string shown;
      for (std::size_t i = 0; i < std::min(kShownRecordFaults, faults_.size()); ++i)
        shown += fmt::format("{}RecordError(batchIndex={}, message='{}')", i == 0 ? "" : ", ", faults_[i].batch_index,
                             faults_[i].message);
      refused = refuse(ProduceFault::invalid_record,
                       fmt::format("One or more records have been rejected due to {} record errors in total, and only "
                                   "showing the first three errors at most: [{}]",
                                   fault_count_, shown));
    }
    if (faults_.size() > rules_.max_record_faults) faults_.resize(rules_.max_record_faults);
    refused.record_faults = std::move(faults_);
    return refused;
  }

 private:
  // The differences wrap as Kafka's do, so that an unlimited "before" accepts everything in the past.
  bool is_out_of_range(std::int64_t timestamp) const {
    std::int64_t age = subtract_wrapping(rules_.now.value, timestamp);
    return age > rules_.timestamp_before_max.value || subtract_wrapping(0, age) > rules_.timestamp_after_max.value;
  }
  // Returns whether the fault also needs a message.
  bool count_fault() { return ++fault_count_ <= std::max(rules_.max_record_faults, kShownRecordFaults); }
  [[gnu::cold]] void refuse_key(std::int32_t index) {
    if (!count_fault()) return;
    faults_.push_back({index, fmt::format("Compacted topic cannot accept message without key in topic partition {}",
                                          rules_.topic_partition)});
  }
  [[gnu::cold]] void refuse_timestamp(std::int32_t index, RecordShape shape, std::int64_t timestamp) {
    timestamp_refused_ = true;
    if (!count_fault()) return;
    faults_.push_back(
        {index, fmt::format("Timestamp {} of message with offset {} is out of range. The timestamp should "
                            "be within [{}, {}]",
                            timestamp, shape.offset_delta, earliest_, latest_)});
  }
  [[gnu::cold]] void refuse_type(std::int32_t index, RecordShape shape, std::int64_t timestamp) {
    timestamp_refused_ = true;
    if (!count_fault()) return;
    faults_.push_back(
        {index,
         fmt::format("Invalid timestamp type in message {}(offset={}, timestamp={}, key={} bytes, value={} bytes). "
                     "Producer should not set timestamp type to LogAppendTime.",
                     skims_ ? "PartialDefaultRecord" : "DefaultRecord", shape.offset_delta, timestamp,
                     skims_ ? shape.key_size : std::max(shape.key_size, 0),
                     skims_ ? shape.value_size : std::max(shape.value_size, 0))});
  }

  const ValidationRules& rules_;
  const bool append_time_batch_;
  const bool append_time_topic_;
  const std::int64_t base_timestamp_;
  const std::int64_t batch_max_timestamp_;
  const bool skims_;
  const std::int64_t earliest_;
  const std::int64_t latest_;
  bool offsets_in_order_ = true;
  bool timestamp_refused_ = false;
  bool has_too_many_headers_ = false;
  std::int64_t max_timestamp_ = kNoTimestamp.value;
  std::vector<RecordFault> faults_;
  std::size_t fault_count_ = 0;
};

// The checks of the header alone; all have the same answer.
bool header_is_acceptable(const BatchHeader& header) {
  return header.last_offset_delta >= 0 && header.record_count > 0 &&
         header.record_count - 1 == header.last_offset_delta && !header.is_control() &&
         !(header.has_producer_id() && header.base_sequence < 0);
}

CompressionSettings target_of(const ValidationRules& rules, Codec source) {
  CompressionSettings target = rules.target_compression.value_or(CompressionSettings{source, std::nullopt});
  if (target.codec == Codec::gzip && !target.level) target.level = rules.gzip_level;
  return target;
}

TimestampMs stored_max_timestamp(TimestampMs max_record_timestamp, const ValidationRules& rules) {
  return rules.timestamp_type == TimestampType::log_append_time ? rules.now : max_record_timestamp;
}

// The batch is stored as it arrived, with its timestamp fields corrected.
ValidatedBatch accept_in_place(MutableBytesView bytes, TimestampMs max_record_timestamp, const ValidationRules& rules) {
  set_max_timestamp(bytes, rules.timestamp_type, stored_max_timestamp(max_record_timestamp, rules));
  return {.message = std::nullopt, .batch = bytes, .header = BatchView(bytes).header()};
}

// Decides on a batch whose records `checker` has seen. `inflated` is the result of their decompression.
ValidatedBatch decide(MutableBytesView bytes, Codec source, RecordChecker&& checker, const WalkEnd& end,
                      const Result<void>& inflated, const validation_detail::CheckedRecords& records,
                      const ValidationRules& rules) {
  if (!inflated) {
    // A malformed record in front of the damage is what Kafka meets first; running out of bytes is the damage itself.
    bool met_first = !end.ok() && end.fault != StructureFault::premature_end;
    return refuse(met_first || inflated.error().code == Errc::limit ? ProduceFault::invalid_record
                                                                    : ProduceFault::unknown_server_error);
  }
  if (!end.ok()) return refuse(ProduceFault::invalid_record);
  if (checker.refuses()) return std::move(checker).verdict();
  if (checker.has_too_many_headers()) {
    return refuse(ProduceFault::invalid_record, fmt::format("A record has more than {} headers", kMaxHeadersPerRecord));
  }

  const CompressionSettings target = target_of(rules, source);
  if (target.codec != source || (source != Codec::none && !checker.offsets_in_order()))
    return validation_detail::rebuild_batch(records, target, rules);
  return accept_in_place(bytes, checker.max_timestamp(), rules);
}

validation_detail::CheckedRecords whole_records(BytesView batch, BytesView plain) {
  return {BatchView(batch), ByteCount{std::ssize(plain)}, plain};
}

// Checks the records one by one. `inflated` is the result of the decompression that produced `plain`.
[[gnu::noinline]] ValidatedBatch check_each_record(MutableBytesView bytes, Codec source, BytesView plain,
                                                   const Result<void>& inflated, const ValidationRules& rules) {
  const BatchHeader header = BatchView(bytes).header();
  const std::int64_t largest_record = source == Codec::none ? INT64_MAX : rules.limits.largest_record.value;
  RecordChecker checker(rules, header, target_of(rules, source).codec == source);
  WalkEnd end =
      walk_shapes(plain, header.record_count, largest_record, [&](std::int32_t index, const RecordShape& shape) {
        checker.check(index, shape);
        return Walk::go_on;
      });
  return decide(bytes, source, std::move(checker), end, inflated, whole_records(bytes, plain), rules);
}

// The same for a batch that is too large to be decompressed as a whole.
[[gnu::noinline]] ValidatedBatch check_record_stream(MutableBytesView bytes, Codec source, const ValidationRules& rules) {
  const BatchView batch(bytes);
  RecordChecker checker(rules, batch.header(), target_of(rules, source).codec == source);
  WalkEnd end;
  Result<void> inflated;
  ByteCount plain_bytes{0};
  {
    // A rebuild reserves its own memory, so this is released first.
    WorkMemory memory(rules.limits);
    RecordStream records(batch, rules.limits, memory);
    end = records.walk([&](std::int32_t index, const RecordShape& shape) {
      checker.check(index, shape);
      return Walk::go_on;
    });
    inflated = records.input().drain();
    plain_bytes = records.input().decompressed_bytes();
    if (memory.shortage()) {
      ValidatedBatch rejected = validation_detail::reject_for_memory(memory);
      rejected.decompressed_bytes = plain_bytes;
      return rejected;
    }
  }
  ValidatedBatch validated =
      decide(bytes, source, std::move(checker), end, inflated, {batch, plain_bytes, std::nullopt}, rules);
  validated.decompressed_bytes = plain_bytes;
  validated.exceeds_decompression_limit = !inflated && inflated.error().code == Errc::limit;
  return validated;
}

ValidatedBatch validate_records(MutableBytesView bytes, const BatchHeader& header, Codec source, BytesView plain,
                                const ValidationRules& rules) {
  const std::optional<TimestampMs> max_timestamp = validation_detail::skim_records(header, plain, rules);
  if (!max_timestamp) return check_each_record(bytes, source, plain, {}, rules);
  if (rules.target_compression && rules.target_compression->codec != source)
    return validation_detail::rebuild_batch(whole_records(bytes, plain), target_of(rules, source), rules);
  return accept_in_place(bytes, *max_timestamp, rules);
}

ValidatedBatch validate_compressed(MutableBytesView bytes, const BatchHeader& header, Codec source,
                                   const ValidationRules& rules) {
  const ByteCount max_bytes = std::min(rules.limits.largest_batch, rules.limits.max_whole_batch);
  const auto max_size = static_cast<std::size_t>(std::max<std::int64_t>(max_bytes.value, 0));
  const bool may_stream = max_bytes < rules.limits.largest_batch;
  if (source == Codec::zstd && may_stream && claimed_zstd_size(BatchView(bytes).payload()) > max_size)
    return check_record_stream(bytes, source, rules);
  // A ScratchBuffer would be emptied, and filling it with zeros again takes longer than decompressing a small batch.
  thread_local ByteVector kept;
  ByteVector buffer = std::move(kept);
  // The output may exceed its limit by one byte. Unused capacity is not resident, whereas growing would leave copies.
  const std::size_t max_kept = std::min(max_size, ScratchBuffer::kKeptBytes) + 1;
  buffer.reserve(max_kept);
  CodecOutput output(buffer, max_size, CodecOutput::Overwrite{});
  const Result<void> inflated = codec_detail::read_compressed(source, BatchView(bytes).payload(), output);
  const bool exceeds_limit = !inflated && inflated.error().code == Errc::limit;
  const bool needs_stream = exceeds_limit && may_stream;
  const BytesView plain = output.since(0);
  ValidatedBatch validated = inflated       ? validate_records(bytes, header, source, plain, rules)
                             : needs_stream ? check_record_stream(bytes, source, rules)
                                            : check_each_record(bytes, source, plain, inflated, rules);
  if (!needs_stream) {
    validated.decompressed_bytes = {static_cast<std::int64_t>(plain.size())};
    validated.exceeds_decompression_limit = exceeds_limit;
  }
  if (buffer.size() <= max_kept) kept = std::move(buffer);
  return validated;
}

// Steps B and C for a batch whose envelope (length, CRC) is sound.
ValidatedBatch validate_batch(MutableBytesView bytes, const ValidationRules& rules) {
  const BatchView view{bytes};
  const BatchHeader header = view.header();
  std::optional<Codec> source = codec_from_bits(header.codec_bits());
  if (!source) return refuse(ProduceFault::unknown_server_error);
  if (!header_is_acceptable(header)) return refuse(ProduceFault::invalid_record);
  if (*source != Codec::none) return validate_compressed(bytes, header, *source, rules);
  return validate_records(bytes, header, Codec::none, view.payload(), rules);
}

// Checks that `records` holds one batch of magic 2 with a valid CRC. `first` is its next_batch().
ProduceFault check_envelope(BytesView records, const NextBatch& first, const ValidationRules& rules) {
  // As the request's check does.
  if (first.kind == NextBatch::Kind::corrupt) return ProduceFault::corrupt_message;
  if (first.kind == NextBatch::Kind::none) return ProduceFault::invalid_record;
  const BytesView bytes = records.first(first.size);
  if (load_be<std::int8_t>(bytes, kMagic) != 2) return ProduceFault::invalid_record;
  const std::uint8_t codec_bits = static_cast<std::uint8_t>(load_be<std::int16_t>(bytes, kAttributes) & 7);
  if (!rules.zstd_allowed && codec_bits == static_cast<std::uint8_t>(Codec::zstd))
    return ProduceFault::unsupported_compression;
  // Before version 7 the codec is looked at here, so that an id which is none fails before the checksum.
  if (!rules.zstd_allowed && !codec_from_bits(codec_bits)) return ProduceFault::unknown_server_error;
  const NextBatch second = next_batch(records.subspan(first.size));
  if (second.kind == NextBatch::Kind::corrupt) return ProduceFault::corrupt_message;
  if (second.kind == NextBatch::Kind::batch) return ProduceFault::invalid_record;

  // As the log's analysis does, before anything is believed that the batch says.
  if (load_be<std::int64_t>(bytes, kBaseOffset) != 0) return ProduceFault::invalid_record;
  if (static_cast<std::int64_t>(bytes.size()) > rules.max_message_bytes.value) return ProduceFault::message_too_large;
  // The analysis reads the last offset delta before it asks whether the batch is long enough for a header.
  if (bytes.size() < kBaseTimestamp) return ProduceFault::unknown_server_error;
  if (bytes.size() < kHeaderSize || !BatchView(bytes).crc_is_valid()) return ProduceFault::corrupt_message;
  return ProduceFault::none;
}

}  // namespace

ValidatedBatch validate_produce(MutableBytesView records, const ValidationRules& rules) {
  const NextBatch first = next_batch(records);
  const ProduceFault fault = check_envelope(records, first, rules);
  if (fault == ProduceFault::none) return validate_batch(records.first(first.size), rules);
  return first.kind == NextBatch::Kind::corrupt ? refuse(fault, corrupt_batch_message(records)) : refuse(fault);
}

}  // namespace cordwood::record
