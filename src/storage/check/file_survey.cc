#include "storage/check/file_survey.h"

#include <optional>

#include "record/legacy.h"
#include "record/stream/record_stream.h"
#include "record/walk.h"
#include "storage/segment/forward_reader.h"
#include "storage/segment/readable_batches.h"

namespace cordwood::storage {
namespace {

// Fails if the memory is short, which says nothing about the records.
Result<bool> records_parse(BytesView bytes) {
  const auto go_on = [](const record::RecordShape&) { return record::Walk::go_on; };
  const Result<void> walked = record::for_each_shape(record::BatchView(bytes), {}, go_on);
  if (!walked && walked.error().code == Errc::locked) return walked.error();
  return walked.has_value();
}

class FileSurvey {
 public:
  FileSurvey(const ByteSource& log, ByteCount size, Offset base, CheckDepth depth)
      : log_(log), end_{size.value}, reader_(log, end_), base_(base), depth_(depth) {}

  Result<std::vector<SurveyedBatch>> run() {
    FilePosition position{0};
    while (position < end_) {
      const std::optional<BytesView> bytes = TRY(entry_at(position));
      if (!bytes) {
        position = TRY(search_after(position));
        continue;
      }
      const FilePosition after = position + ByteCount{std::ssize(*bytes)};
      if (const Result<record::EntryInfo> entry = record::check_entry(*bytes)) {
        TRY(add(*entry, *bytes, position));
        position = after;
        continue;
      }
      // A search cannot find a batch with a corrupt offset, but the length of the bad batch may still lead to it.
      const std::optional<BytesView> following = TRY(entry_at(after));
      if (following && record::check_entry(*following)) {
        position = after;
      } else {
        position = TRY(search_after(position));
      }
    }
    return std::move(batches_);
  }

 private:
  // The bytes that the length field at `position` claims, if they are there and the magic is a known one.
  Result<std::optional<BytesView>> entry_at(FilePosition position) {
    const std::optional<BytesView> bytes = TRY(reader_.bytes_at(position, record::kMagicPrefix));
    if (!bytes) return std::optional<BytesView>();
    const Result<record::EntryPrefix> prefix = record::read_prefix(*bytes);
    if (!prefix || prefix->magic < 0 || prefix->magic > 2 || prefix->total_size() > end_ - position) {
      return std::optional<BytesView>();
    }
    return reader_.bytes_at(position, static_cast<std::size_t>(prefix->total_size().value));
  }

  Result<void> add(const record::EntryInfo& entry, BytesView bytes, FilePosition position) {
    SurveyedBatch batch{.start = position, .end = position + entry.size, .stored_offset = entry.base_offset.value};
    if (entry.header) {
      const record::BatchHeader& header = *entry.header;
      if (header.last_offset_delta < 0 || (depth_ == CheckDepth::records && !TRY(records_parse(bytes)))) return {};
      batch.span = std::int64_t{header.last_offset_delta} + 1;
      batch.records = header.record_count;
      batch.crc = header.crc;
      batch.is_movable = true;
      batch.has_producer = header.has_producer_id();
    } else if (const Result<record::LegacyMessage> message = record::parse_legacy(bytes)) {
      batch.crc = message->crc;
      batch.is_movable = message->codec_bits() == 0;
    }
    batches_.push_back(batch);
    return {};
  }

  // A search covers 2^31 offsets. In a segment whose offsets have overflowed it must start from the last batch.
  Result<FilePosition> search_after(FilePosition bad) {
    std::vector<Offset> bases{base_};
    if (!batches_.empty()) {
      const Offset last{batches_.back().stored_offset};
      if (last > base_ && (last - base_).value > INT32_MAX) bases.insert(bases.begin(), last);
    }
    for (const Offset base : bases) {
      const std::vector<ReadableRun> runs = TRY(find_readable(log_, bad, end_, base, Survey::first_batch_only));
      if (!runs.empty() && runs.front().start > bad) return runs.front().start;
    }
    return end_;
  }

  const ByteSource& log_;
  const FilePosition end_;
  ForwardReader reader_;
  const Offset base_;
  const CheckDepth depth_;
  std::vector<SurveyedBatch> batches_;
};

}  // namespace

Result<std::vector<SurveyedBatch>> survey_file(const ByteSource& log, ByteCount size, Offset base, CheckDepth depth) {
  return FileSurvey(log, size, base, depth).run();
}

}  // namespace cordwood::storage
