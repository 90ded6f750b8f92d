#include "offline/dump/json_dump.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text/base64.h"
#include "offline/dump/kafka_records.h"
#include "datadir/rendering.h"
#include "record/batch.h"
#include "record/legacy.h"
#include "storage/segment/forward_reader.h"

namespace cordwood::offline {
namespace {

// "OptionalLong[5]" and "OptionalLong.empty" as well.
void put_value(JsonLine& line, std::string_view name, std::string_view value) {
  constexpr std::string_view kPresent = "OptionalLong[";
  if (value == "OptionalLong.empty") {
    line.null(name);
    return;
  }
  if (value.starts_with(kPresent) && value.ends_with(']')) {
    value.remove_prefix(kPresent.size());
    value.remove_suffix(1);
  }
  if (const auto number = parse_java_long(value)) line.number(name, *number);
  else line.text(name, value);
}

// "a: 1 b: 2", or "Name {…}" with JSON. False when it is neither; then nothing was put.
bool put_words(JsonLine& line, std::string_view words) {
  while (words.starts_with(' ')) words.remove_prefix(1);
  if (const std::size_t brace = words.find('{'); brace != std::string_view::npos) {
    line.raw(words.substr(0, words.find_first_of(": ")), words.substr(brace));
    return true;
  }
  if (words.find(": ") == std::string_view::npos) return false;
  while (!words.empty()) {
    const std::size_t colon = words.find(": ");
    if (colon == std::string_view::npos) break;
    const std::size_t end = std::min(words.find(' ', colon + 2), words.size());
    put_value(line, words.substr(0, colon), words.substr(colon + 2, end - colon - 2));
    words.remove_prefix(std::min(end + 1, words.size()));
  }
  return true;
}

class JsonEntryPrinter {
 public:
  JsonEntryPrinter(const std::string& path, const SegmentDumpOptions& options, const RecordDecoder& decoder, OffsetPairs& gaps, TextWriter& out)
      : path_(path), options_(options), decoder_(decoder), gaps_(gaps), out_(out) {}

  Result<void> batch(BytesView entry, FilePosition position) {
    const record::BatchView view(entry);
    const record::BatchHeader header = view.header();
    const bool append_time = header.timestamp_type() == record::TimestampType::log_append_time;
    const auto codec = record::codec_from_bits(header.codec_bits());
    if (!codec) return kafka_error(fmt::format("java.lang.IllegalArgumentException: Unknown compression type id: {}", header.codec_bits()));
    JsonLine line = begin("batch");
    line.number("baseOffset", header.base_offset.value).number("lastOffset", header.last_offset().value).number("count", header.record_count);
    line.number("baseSequence", header.base_sequence);
    line.number("lastSequence", header.base_sequence == -1 ? -1 : increment_sequence(header.base_sequence, header.last_offset_delta));
    line.number("producerId", header.producer_id).number("producerEpoch", header.producer_epoch);
    line.number("partitionLeaderEpoch", header.partition_leader_epoch);
    line.boolean("isTransactional", header.is_transactional()).boolean("isControl", header.is_control());
    line.optional("deleteHorizonMs", header.has_delete_horizon() ? std::optional(header.base_timestamp.value) : std::nullopt);
    line.number("position", position.value).number(append_time ? "LogAppendTime" : "CreateTime", header.max_timestamp.value);
    line.number("size", static_cast<std::int64_t>(entry.size())).number("magic", header.magic).text("compresscodec", record::to_string(*codec));
    line.number("crc", header.crc).boolean("isvalid", view.crc_is_valid());
    end(line);
    if (!options_.records) return {};
    record::ScratchBuffer scratch;
    KafkaRecordWalk walk = TRY(KafkaRecordWalk::begin(entry, scratch));
    KafkaRecord record;
    while (TRY(walk.next(record))) TRY(print(record, append_time ? "LogAppendTime" : "CreateTime", header.magic, header.is_control()));
    return {};
  }

  Result<void> legacy_entry(BytesView entry, FilePosition position) {
    const auto magic = load_be<std::int8_t>(entry, record::kMagic);
    const auto attributes = load_be<std::uint8_t>(entry, record::kLegacyAttributes);
    const std::string_view time_type = magic == 0 ? "NoTimestampType" : (attributes & 8) != 0 ? "LogAppendTime" : "CreateTime";
    JsonLine line = begin("message");
    line.number("offset", load_be<std::int64_t>(entry, record::kBaseOffset)).number("position", position.value);
    if (magic == 1 && entry.size() >= record::kLegacyBodyV1) line.number(time_type, load_be<std::int64_t>(entry, record::kLegacyTimestamp));
    line.number("size", static_cast<std::int64_t>(entry.size())).number("magic", magic);
    line.number("crc", load_be<std::uint32_t>(entry, record::kLegacyCrc));
    end(line);
    if (!options_.records) return {};
    record::ScratchBuffer scratch;
    for (const KafkaRecord& record : TRY(read_legacy_records(entry, scratch))) TRY(print(record, time_type, magic, false));
    return {};
  }

  void invalid_bytes(FilePosition position, ByteCount size) {
    JsonLine line = begin("invalidBytes");
    line.number("position", position.value).number("size", size.value);
    end(line);
  }

 private:
  JsonLine begin(std::string_view type) {
    text_.clear();
    JsonLine line(text_);
    line.text("file", path_).text("type", type);
    return line;
  }
  void end(JsonLine& line) {
    line.end();
    out_.text(text_);
  }

  Result<void> print(const KafkaRecord& record, std::string_view time_type, std::int8_t magic, bool is_control) {
    if (last_offset_ + 1 != record.offset) gaps_[last_offset_] = record.offset;
    last_offset_ = record.offset;
    if (!record.sizes_fault.empty()) return kafka_error(record.sizes_fault);
    JsonLine line = begin("record");
    line.number("offset", record.offset);
    if (options_.record_metadata) {
      line.number(time_type, record.timestamp);
      line.number("keySize", record.key ? static_cast<std::int64_t>(record.key->size()) : -1);
      line.number("valueSize", record.value ? static_cast<std::int64_t>(record.value->size()) : -1);
      if (magic >= 2) {
        std::string keys;
        for (const BytesView key : record.header_keys) {
          if (!keys.empty()) keys += ',';
          append_json_string(keys, as_text(key));
        }
        line.number("sequence", record.sequence).raw("headerKeys", fmt::format("[{}]", keys));
      }
      if (is_control) put_words(line, TRY(control_record_text({Offset{record.offset}, record.key, record.value})));
    }
    if (options_.contents && !is_control) TRY(contents(line, record));
    end(line);
    return {};
  }

  Result<void> contents(JsonLine& line, const KafkaRecord& record) {
    if (!record.contents_fault.empty()) return kafka_error(record.contents_fault);
    if (decoder_.is_plain_text()) {
      put_bytes(line, "key", record.key);
      put_bytes(line, "payload", record.value);
      return {};
    }
    TRY(decoder_.decode({Offset{record.offset}, record.key, record.value}, shown_));
    put_shown(line, "key", shown_.key);
    put_shown(line, "payload", shown_.value);
    return {};
  }

  static void put_bytes(JsonLine& line, std::string_view name, std::optional<BytesView> bytes) {
    if (!bytes) {
      line.null(name);
    } else if (is_utf8(as_text(*bytes))) {
      line.text(name, as_text(*bytes));
    } else {
      line.text(fmt::format("{}_base64", name), to_base64(*bytes));
    }
  }
  static void put_shown(JsonLine& line, std::string_view name, const std::optional<std::string>& shown) {
    if (!shown) line.null(name);
    else if (is_json(as_bytes(*shown))) line.raw(name, *shown);
    else line.text(name, *shown);
  }

  const std::string& path_;
  const SegmentDumpOptions& options_;
  const RecordDecoder& decoder_;
  OffsetPairs& gaps_;
  TextWriter& out_;
  std::int64_t last_offset_ = -1;
  std::string text_;
  ShownRecord shown_;
};

}  // namespace

Result<void> dump_segment_as_json(io::File& file, const std::string& path, const SegmentDumpOptions& options, const RecordDecoder& decoder,
                                  OffsetPairs& gaps, TextWriter& out) {
  const ByteCount size = TRY(file.size());
  const FilePosition end{std::min<std::int64_t>(size.value, options.max_bytes)};
  storage::ForwardReader reader(file, end);
  JsonEntryPrinter printer(path, options, decoder, gaps, out);
  FilePosition position{0};
  while (!out.failed()) {
    const std::optional<BytesView> prefix = TRY(reader.bytes_at(position, record::kMagicPrefix));
    if (!prefix) break;
    const auto length = load_be<std::int32_t>(*prefix, record::kBatchLength);
    const bool is_batch = load_be<std::int8_t>(*prefix, record::kMagic) >= 2;
    const std::int64_t entry_size = length + static_cast<std::int64_t>(record::kLogOverhead);
    if (length < record::kSmallestLength || (is_batch && entry_size < static_cast<std::int64_t>(record::kHeaderSize))) {
      return kafka_error(fmt::format("org.apache.kafka.common.errors.CorruptRecordException: Found record size {} smaller than minimum "
                                     "record overhead ({}) in file {}.", length, record::kSmallestLength, path));
    }
    const std::optional<BytesView> entry = TRY(reader.bytes_at(position, static_cast<std::size_t>(entry_size)));
    if (!entry) break;
    TRY(is_batch ? printer.batch(*entry, position) : printer.legacy_entry(*entry, position));
    position += ByteCount{entry_size};
  }
  if (end > position && options.max_bytes == INT32_MAX && !out.failed()) printer.invalid_bytes(position, end - position);
  return {};
}

void print_entries_as_json(std::string_view lines, std::string_view path, TextWriter& out) {
  while (!lines.empty()) {
    const std::size_t end = std::min(lines.find('\n'), lines.size());
    std::string text;
    JsonLine line(text);
    line.text("file", path).text("type", "entry");
    if (put_words(line, lines.substr(0, end))) {
      line.end();
      out.text(text);
    }
    lines.remove_prefix(std::min(end + 1, lines.size()));
  }
}

}  // namespace cordwood::offline
