#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/crc32c.h"
#include "inspector/contents/record_decoder.h"
#include "inspector/sentences.h"
#include "inspector/views/partition_files.h"
#include "inspector/views/views.h"
#include "datadir/rendering.h"
#include "record/legacy.h"
#include "record/stream/record_stream.h"
#include "record/walk.h"
#include "storage/directory_files.h"
#include "storage/log/retention.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::inspector {
namespace {

constexpr std::size_t kShownHex = 4096;

class FieldList {
 public:
  explicit FieldList(BytesView bytes) : bytes_(bytes) {}
  void add(const char* name, std::size_t at, std::size_t size, std::string value, std::string says) {
    if (at + size > bytes_.size()) return;
    fields.push_back({name, static_cast<std::int64_t>(at), static_cast<std::int64_t>(size), hex_of(bytes_.subspan(at, size), size),
                      std::move(value), std::move(says)});
  }
  std::vector<api::Field> fields;

 private:
  BytesView bytes_;
};

std::string attribute_bits(const record::BatchHeader& header) {
  const std::optional<record::Codec> codec = record::codec_from_bits(header.codec_bits());
  std::string text = fmt::format("bits 0-2 = {}: ", header.codec_bits());
  if (!codec) {
    text += "unknown compression codec";
  } else if (*codec == record::Codec::none) {
    text += "the records are not compressed";
  } else {
    text += fmt::format("the records are compressed together with {}", record::to_string(*codec));
  }
  text += header.timestamp_type() == record::TimestampType::create_time
              ? "; bit 3 = 0: the producer set the timestamps (CreateTime)"
              : "; bit 3 = 1: the broker set the timestamp (LogAppendTime), and every record uses maxTimestamp";
  text += header.is_transactional() ? "; bit 4 = 1: part of a transaction" : "; bit 4 = 0: not part of a transaction";
  text += header.is_control() ? "; bit 5 = 1: a control batch, whose record is never returned to applications"
                              : "; bit 5 = 0: a data batch";
  text += header.has_delete_horizon() ? "; bit 6 = 1: baseTimestamp is a delete horizon, the time after which "
                                        "compaction removes the batch's tombstones"
                                      : "; bit 6 = 0: no delete horizon";
  if ((header.attributes & ~0x7f) != 0) text += "; some of the unused bits 7-15 are set";
  return text + ".";
}

std::string time_value(TimestampMs time) {
  return time < TimestampMs{0} ? fmt::format("{}", time) : fmt::format("{} ({})", time, storage::describe_time(time));
}

std::vector<api::Field> batch_fields(BytesView bytes, const record::BatchHeader& header, const api::Batch& batch, std::optional<std::uint32_t> computed) {
  FieldList list(bytes);
  list.add("baseOffset", record::kBaseOffset, 8, fmt::format("{}", header.base_offset),
           "The offset of the first record. The producer sends 0, and the broker sets the real offset when it appends "
           "the batch.");
  list.add("batchLength", record::kBatchLength, 4, fmt::format("{}", header.batch_length),
           fmt::format("The number of bytes after this field. With the first 12 bytes, the batch takes {} bytes.",
                       batch.size_bytes));
  list.add("partitionLeaderEpoch", record::kPartitionLeaderEpoch, 4, fmt::format("{}", header.partition_leader_epoch),
           header.partition_leader_epoch < 0 ? "No leader epoch."
                                             : "The leader epoch in which the batch was appended. The broker sets it, "
                                               "and the checksum does not cover it.");
  list.add("magic", record::kMagic, 1, fmt::format("{}", header.magic),
           "The format version. Version 2 has been in use since Kafka 0.11.");
  std::string crc = "The CRC-32C checksum of everything from the attributes to the end of the batch.";
  if (computed) {
    crc += *computed == header.crc
               ? fmt::format(" The computed checksum is also 0x{:08x}, so the batch is intact.", *computed)
               : fmt::format(" The computed checksum is 0x{:08x}, so the batch is corrupt.", *computed);
  }
  list.add("crc", record::kCrc, 4, fmt::format("0x{:08x}", header.crc), std::move(crc));
  list.add("attributes", record::kAttributes, 2, fmt::format("0x{:04x}", static_cast<std::uint16_t>(header.attributes)), attribute_bits(header));
  list.add("lastOffsetDelta", record::kLastOffsetDelta, 4, fmt::format("{}", header.last_offset_delta),
           fmt::format("The last offset is baseOffset plus this value: {}. The value stays the same even if compaction "
                       "removes that record.",
                       header.last_offset()));
  list.add(
      "baseTimestamp", record::kBaseTimestamp, 8, time_value(header.base_timestamp),
      header.has_delete_horizon()
          ? "The delete horizon (attribute bit 6). The first compaction after this time removes the batch's tombstones."
          : "The timestamp of the first record. Each record stores its timestamp as a difference from this value.");
  list.add("maxTimestamp", record::kMaxTimestamp, 8, time_value(header.max_timestamp),
           "The largest timestamp in the batch. The time index and retention.ms use this value.");
  list.add("producerId", record::kProducerId, 8, fmt::format("{}", header.producer_id),
           header.producer_id < 0
               ? "Not set. The producer is not idempotent, so a batch that it sends twice is stored twice."
               : "The idempotent producer that sent the batch. The broker remembers its latest batches and discards "
                 "duplicates.");
  list.add("producerEpoch", record::kProducerEpoch, 2, fmt::format("{}", header.producer_epoch),
           header.producer_epoch < 0
               ? "Not set."
               : "The producer's epoch. The broker rejects batches from an older epoch of the same producer.");
  list.add("baseSequence", record::kBaseSequence, 4, fmt::format("{}", header.base_sequence),
           header.base_sequence < 0
               ? "Not set."
               : fmt::format("The producer's sequence number for the first record. The last record has {}, and the "
                             "producer's next batch must continue from there.",
                             header.last_sequence()));
  list.add("recordsCount", record::kRecordCount, 4, fmt::format("{}", header.record_count),
           header.record_count == 0  ? "Compaction removed every record. It kept the header to preserve the producer's "
                                       "sequence number or the log end offset."
           : header.record_count < 0 ? "The count is negative, which is invalid."
                                     : "The number of records in the batch.");
  return list.fields;
}

std::vector<api::Field> legacy_fields(BytesView bytes, const record::LegacyMessage& message, std::int64_t size) {
  FieldList list(bytes);
  list.add("offset", 0, 8, fmt::format("{}", message.offset),
           "The offset of the message. In a compressed message set, this is the offset of the last message.");
  list.add("messageSize", 8, 4, fmt::format("{}", size - 12), "The number of bytes after this field.");
  list.add("crc", record::kLegacyCrc, 4, fmt::format("0x{:08x}", message.crc),
           "The CRC-32 checksum of everything from the magic byte to the end of the message.");
  list.add("magic", record::kMagic, 1, fmt::format("{}", message.magic),
           "The format version. Versions 0 and 1 predate record batches and store one message per entry.");
  const std::optional<record::Codec> codec = record::codec_from_bits(message.codec_bits());
  list.add("attributes", record::kLegacyAttributes, 1, fmt::format("0x{:02x}", message.attributes),
           fmt::format("bits 0-2: {}.", codec ? record::to_string(*codec) : "unknown compression codec"));
  std::size_t at = record::kLegacyBodyV0;
  if (message.magic == 1) {
    list.add("timestamp", record::kLegacyTimestamp, 8, time_value(message.timestamp),
             "The timestamp of the message, or the largest timestamp in a compressed message set.");
    at = record::kLegacyBodyV1;
  }
  if (at + 4 <= bytes.size()) {
    list.add("keyLength", at, 4, fmt::format("{}", load_be<std::int32_t>(bytes, at)),
             "The length of the key, or -1 for null. The key follows, then the length of the value and the value.");
  }
  return list.fields;
}

bool is_indexed(const PartitionAt& at, const OpenSegment& open, FilePosition position) {
  const auto index = open_offset_index(at, open.at);
  if (!index || !*index) return false;
  const auto before = (*index)->count_before([&](BytesView entry) { return load_be<std::int32_t>(entry, 4) < position.value; });
  if (!before) return false;
  const auto entry = (*index)->read(*before, 1);
  return entry && !entry->empty() && offset_entry_of(*entry, open.at.base).position == position;
}

std::string batch_sentence(const record::BatchHeader& header, const api::Batch& batch) {
  std::string text = header.base_offset == header.last_offset() ? fmt::format("Offset {}", header.base_offset)
                                                                : fmt::format("Offsets {} to {}", header.base_offset, header.last_offset());
  text += fmt::format(", {} in {} bytes", records_words(std::max(header.record_count, 0)), batch.size_bytes);
  if (header.is_control()) {
    text += ". This is a control batch";
    if (!batch.records.empty() && batch.records.front().kind == api::RecordKind::commit)
      text += " with the commit marker";
    if (!batch.records.empty() && batch.records.front().kind == api::RecordKind::abort)
      text += " with the abort marker";
    text += fmt::format(" for producer {}", header.producer_id);
  } else if (header.is_transactional()) {
    text +=
        fmt::format(", in a transaction of producer {}{}", header.producer_id,
                    batch.aborted ? ". The transaction was aborted, so read_committed consumers skip this batch" : "");
  } else if (header.has_producer_id()) {
    text += fmt::format(", from idempotent producer {}", header.producer_id);
  }
  if (!batch.checksum_ok) text += ". The checksum does not match";
  return text + ".";
}

// Looks at all records of the batch, not only at the requested page: the hex dump covers all of them.
bool has_withheld_record(const PartitionAt& at, BytesView entry, std::int8_t magic) {
  bool found = false;
  const Result<void> walked = each_record(at, entry, magic, [&](const RecordInEntry& record) {
    found = record.withheld.has_value();
    return found ? record::Walk::stop : record::Walk::go_on;
  });
  return found || !walked;
}

// The checksum is withheld too, because it would let a reader test guesses of a password.
void withhold_bytes(api::Batch& batch) {
  batch.withheld = true;
  batch.hex.clear();
  for (api::Field& field : batch.fields) {
    if (field.name != "crc") continue;
    field.hex.clear();
    field.value = "withheld";
    field.says = "The checksum is not shown, because it depends on the withheld records.";
  }
  batch.says += " Its bytes are not shown, because they include a password, a SCRAM credential, a delegation token or "
                "a record that cannot be decoded.";
}

// Without a valid checksum even the header may be part of a secret, since a batch can be requested at any position.
Result<api::Batch> withhold_unverified(api::Batch batch, const OpenSegment& open) {
  constexpr std::int64_t kMaxOffsetsAhead = 1'000'000;  // recovery may have put the log end before this batch
  if (batch.last - open.at.next.value > kMaxOffsetsAhead) {
    return Error{Errc::not_found, fmt::format("{}: there is no batch at position {}", open.name, batch.position)};
  }
  batch.withheld = true;
  batch.problem = "The checksum does not match or could not be verified.";
  batch.says = "This part of the metadata log is not shown, because corrupt bytes may include passwords. "
               "Use cordwood dump-log to read the file.";
  return batch;
}

}  // namespace

Result<api::Batch> view_batch(const PartitionAt& at, const api::BatchQuery& query, const decoding::Decoder* decoder) {
  RecordDecoder record_decoder(TRY(DecodingChoice::parse(decoder, query.key_format, query.value_format)), at.partition.topic);
  const std::int64_t from = query.from.value_or(0);
  const std::int64_t limit = query.limit.value_or(50);
  if (from < 0) return Error{Errc::invalid, "from: must be 0 or more"};
  if (limit < 1 || limit > 200) return Error{Errc::invalid, "limit: must be 1 to 200"};
  const ExtentAt extent = TRY(extent_of(at));
  const OpenSegment open = TRY(open_segment(at, extent, Offset{query.base}));
  const FoundBatch found = TRY(batch_holding(at, open, FilePosition{query.position}));
  const storage::BatchInfo& info = found.info;

  api::Batch batch;
  batch.position = info.position.value;
  batch.size_bytes = info.size.value;
  batch.base = info.base_offset.value;
  batch.last = info.last_offset.value;
  if (found.previous) batch.previous_position = found.previous->value;
  if (info.end() < open.end) batch.next_position = info.end().value;
  batch.indexed = is_indexed(at, open, info.position);

  const bool is_whole = info.size <= kLargestShownBatch;
  ByteVector bytes(static_cast<std::size_t>(is_whole ? info.size.value : static_cast<std::int64_t>(kShownHex)));
  bytes.resize(TRY(open.file->read_at(info.position, bytes)));
  if (is_metadata_log(at) && classify_metadata_batch(bytes) == MetadataBatchKind::unverified) {
    return withhold_unverified(std::move(batch), open);
  }
  batch.hex = hex_of(bytes, kShownHex);
  if (!is_whole)
    batch.problem = fmt::format("The batch is larger than {}, so its records are not shown.",
                                size_words(kLargestShownBatch));
  if (is_whole && static_cast<std::int64_t>(bytes.size()) < info.size.value) {
    return Error{Errc::not_found, fmt::format("{} was truncated while it was being read", open.name)};
  }

  RecordPlace place{open.at.base, info.position, false, false};
  record::BatchHeader header;
  if (info.magic >= 2) {
    header = TRY(record::read_header(bytes));
    place.control = header.is_control();
    if (header.is_transactional()) {
      place.aborted = AbortedTransactions::around(at, extent, info.base_offset, next(info.last_offset)).covers(header);
    }
    batch.aborted = place.aborted;
    std::optional<std::uint32_t> computed;
    if (is_whole) computed = record::BatchView(bytes).computed_crc();
    batch.checksum_ok = computed == header.crc;
    batch.fields = batch_fields(bytes, header, batch, computed);
    batch.compressed_bytes = info.size.value - static_cast<std::int64_t>(record::kHeaderSize);
    batch.records_total = header.record_count;
    if (is_whole) {
      const Result<ByteCount> plain = record::measure_plain_records(record::BatchView(bytes), inspector_limits(at));
      if (plain) {
        batch.inflated_bytes = plain->value;
      } else {
        batch.problem = plain.error().message();
      }
    }
    if (is_whole && !batch.checksum_ok) {
      batch.problem = fmt::format(
          "The stored checksum is 0x{:08x}, but the computed checksum is 0x{:08x}. The batch changed after it was "
          "written.",
          header.crc, *computed);
    }
  } else if (is_whole) {
    const auto checked = record::check_entry(bytes);
    batch.checksum_ok = checked.has_value();
    if (!checked) batch.problem = checked.error().message();
    const auto message = record::parse_legacy(bytes);
    if (message) {
      batch.fields = legacy_fields(bytes, *message, info.size.value);
      if (message->value) batch.compressed_bytes = static_cast<std::int64_t>(message->value->size());
    } else if (!batch.problem) {
      batch.problem = message.error().message();
    }
  }
  if (is_whole) {
    std::int64_t seen = 0;
    std::int64_t inflated = 0;
    const bool is_legacy = info.magic < 2;
    const auto walked = each_record(at, bytes, info.magic, [&](const RecordInEntry& record) {
      if (is_legacy && seen == 0) batch.base = record.record.offset.value;
      inflated += record.size.value;
      if (seen >= from && static_cast<std::int64_t>(batch.records.size()) < limit) batch.records.push_back(shown_record(at, record, place, &record_decoder));
      ++seen;
      // Of the old formats nobody counted them.
      return !is_legacy && static_cast<std::int64_t>(batch.records.size()) == limit ? record::Walk::stop : record::Walk::go_on;
    });
    if (is_legacy) {
      batch.records_total = seen;
      if (walked) batch.inflated_bytes = inflated;
    }
    if (!walked && !batch.problem) batch.problem = walked.error().message();
  }
  batch.says = info.magic >= 2 ? batch_sentence(header, batch)
                               : fmt::format("A message set in the old format (magic {}) with {}, offsets {} to {}.",
                                             info.magic, records_words(batch.records_total), batch.base, batch.last);
  if (is_metadata_log(at) && has_withheld_record(at, bytes, info.magic)) withhold_bytes(batch);
  return batch;
}

}  // namespace cordwood::inspector
