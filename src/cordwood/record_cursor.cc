#include "cordwood/record_cursor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "record/control_record.h"
#include "record/legacy.h"
#include "record/record_walk.h"
#include "record/walk.h"

namespace cordwood::embedding {
namespace {

void assign_bytes(std::optional<std::string>& to, std::optional<BytesView> from) {
  if (from) {
    to = as_text(*from);
  } else {
    to.reset();
  }
}

void assign_record(Record& to, const record::RecordView& from) {
  to.offset = from.offset;
  to.timestamp = from.timestamp;
  assign_bytes(to.key, from.key);
  assign_bytes(to.value, from.value);
  to.headers.resize(from.headers.size());
  for (std::size_t i = 0; i < from.headers.size(); ++i) {
    to.headers[i].key = from.headers[i].key;
    assign_bytes(to.headers[i].value, from.headers[i].value);
  }
}

}  // namespace

RecordCursor::RecordCursor(std::shared_ptr<const LogHandle> log, Start start) : log_(std::move(log)), start_(start) {
  if (const Offset* offset = std::get_if<Offset>(&start_)) position_ = *offset;
  // This gives position() its value. The first fetch repeats it and reports a failure.
  (void)resolve_start();
}

Result<void> RecordCursor::resolve_start() {
  if (std::holds_alternative<Oldest>(start_)) position_ = log_->start_offset();
  if (const TimestampMs* time = std::get_if<TimestampMs>(&start_)) position_ = TRY(log_->offset_for_time(*time));
  return {};
}

void RecordCursor::extend_to_log_end() {
  end_ = log_->stable_offset();
  has_checked_log_ = false;
}

const Result<Record>* RecordCursor::next() {
  while (next_record_ == record_count_) {
    const Result<bool> decoded = decode_next_batch();
    if (decoded && !*decoded) return nullptr;
    if (decoded) continue;
    undecoded_ = {};
    next_record_ = record_count_ = 0;
    Error error = decoded.error();
    if (error.code == Errc::corrupt) {
      error.what = fmt::format("Partition {} is corrupt at offset {}: {}. Run `cordwood verify` on the data directory",
                               log_->name().to_string(), position_, error.what);
    }
    current_ = std::move(error);
    return &current_;
  }
  if (!current_) current_ = Record();
  std::swap(*current_, records_[next_record_++]);
  position_ = next_record_ == record_count_ ? batch_end_ : cordwood::next(current_->offset);
  return &current_;
}

Result<bool> RecordCursor::decode_next_batch() {
  // A loop without records still fetches once, which reports a closed store or a position beyond the end.
  if (undecoded_.empty() && (position_ < end_ || !has_checked_log_)) TRY(fetch());
  if (undecoded_.empty() || position_ >= end_) return false;

  const record::EntryInfo entry = TRY(record::check_entry(undecoded_));
  // The checksum does not cover the base offset.
  if (entry.last_offset < position_ || entry.last_offset >= chunk_.log_end_offset) {
    return Error{Errc::corrupt, fmt::format("the next batch claims to end at offset {}", entry.last_offset)};
  }
  const auto size = static_cast<std::size_t>(entry.size.value);
  TRY(decode(undecoded_.first(size), !entry.header));
  undecoded_ = undecoded_.subspan(size);
  batch_end_ = cordwood::next(entry.last_offset);
  if (record_count_ == 0) position_ = batch_end_;
  return true;
}

Result<void> RecordCursor::fetch() {
  has_checked_log_ = true;
  for (;;) {
    TRY(resolve_start());
    const Result<void> fetched = log_->read(position_, chunk_);
    if (fetched) break;
    // Retention may delete the first segment between those two calls. That is an error only for an offset that the
    // caller knows.
    const bool was_overtaken = fetched.error().code == Errc::out_of_range && position_ < log_->start_offset();
    if (!was_overtaken || std::holds_alternative<Offset>(start_)) return fetched;
  }
  start_ = position_;
  undecoded_ = chunk_.batches;
  next_aborted_ = 0;
  aborting_.clear();
  return {};
}

Result<void> RecordCursor::decode(BytesView entry, bool is_legacy) {
  next_record_ = record_count_ = 0;
  const auto keep = [this](const record::RecordView& record) {
    if (record.offset < position_) return record::Walk::go_on;
    if (record_count_ == records_.size()) records_.emplace_back();
    assign_record(records_[record_count_++], record);
    return record::Walk::go_on;
  };
  if (is_legacy) {
    return record::for_each_legacy_record(entry, [&](const record::LegacyRecord& old) {
      return keep({.offset = old.offset, .timestamp = old.timestamp, .key = old.key, .value = old.value});
    });
  }
  const record::BatchView batch(entry);
  return TRY(is_visible(batch)) ? record::walk_records(batch, keep) : Result<void>();
}

Result<bool> RecordCursor::is_visible(const record::BatchView& batch) {
  const record::BatchHeader header = batch.header();
  const std::vector<storage::AbortedTransaction>& aborted = chunk_.aborted;
  for (; next_aborted_ < aborted.size() && aborted[next_aborted_].first_offset <= header.last_offset();
       ++next_aborted_) {
    aborting_.insert(aborted[next_aborted_].producer_id);
  }
  if (!header.is_control()) return !header.is_transactional() || !aborting_.contains(header.producer_id);
  const std::optional<record::MarkerBatch> marker = TRY(record::read_marker(batch));
  if (marker && marker->type == record::ControlType::abort) aborting_.erase(header.producer_id);
  return false;
}

}  // namespace cordwood::embedding
