#include "inspector/search/partition_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "inspector/contents/export_lines.h"
#include "inspector/search/excerpt.h"
#include "inspector/views/partition_files.h"

namespace cordwood::inspector {
namespace {

// Collects the matches of one stretch, batch by batch.
class StretchCollector {
 public:
  StretchCollector(PartitionReader& reader, const RecordQuery& query, const StretchLimits& limits)
      : reader_(reader), query_(query), limits_(limits), decoder_(query.choice(), reader.partition().partition.topic) {}

  Result<Stretch> oldest_first() {
    const BatchVisitor visit = [this](const ReadBatch& batch) { return visit_batch(batch, ScanOrder::oldest); };
    const BatchWalk walk = TRY(reader_.read(limits_.from, limits_.end, visit));
    return finish(walk, stopped_at_.value_or(walk.next));
  }

  Result<Stretch> newest_first(BackwardWalk& backward) {
    const BatchVisitor visit = [this](const ReadBatch& batch) { return visit_batch(batch, ScanOrder::newest); };
    const BatchWalk walk = TRY(backward.read(reader_, limits_.from, limits_.end, visit));
    // Only its records tell where an entry of an older message format begins.
    return finish(walk, stopped_at_.value_or(std::min(walk.next, lowest_offset_)));
  }

 private:
  bool is_full() const {
    return stretch_.matches.size() >= limits_.max_matches || stretch_.match_bytes >= limits_.max_bytes;
  }

  // Counts a record that cannot be decoded, and treats it as no match.
  bool matches(const record::RecordView& record) {
    decoding::SearchOutcome outcome = query_.match(record, decoder_);
    if (outcome.verdict == decoding::Verdict::undecodable && record.offset < limits_.tallied_from) {
      const PartitionId partition = reader_.partition().partition.partition;
      stretch_.undecoded.add({partition.value, record.offset.value, std::move(outcome.reason)});
      stretch_.lowest_undecoded = std::min(stretch_.lowest_undecoded, record.offset);
    }
    return outcome.verdict == decoding::Verdict::match;
  }

  record::Walk visit_batch(const ReadBatch& batch, ScanOrder order) {
    if (work_ >= limits_.max_bytes || (order == ScanOrder::newest && is_full())) return record::Walk::stop;
    work_ += ByteCount{std::ssize(batch.bytes)};
    if (batch.header) stretch_.last_timestamp = batch.header->max_timestamp;
    if (batch.header && !query_.may_match(*batch.header)) return record::Walk::go_on;
    if (order == ScanOrder::oldest) {
      add_first_matches(batch);
    } else {
      add_last_matches(batch);
    }
    return stopped_at_ || !status_ ? record::Walk::stop : record::Walk::go_on;
  }

  void add_first_matches(const ReadBatch& batch) {
    walk_records(batch, [&](const RecordInEntry& in_entry) {
      if (!matches(in_entry.record)) return record::Walk::go_on;
      if (!is_full()) return add_match(batch, in_entry);
      stopped_at_ = in_entry.record.offset;
      stretch_.last_timestamp = in_entry.record.timestamp;
      return record::Walk::stop;
    });
  }

  // A batch can only be read forwards. The first pass finds its last matches, so that the second renders no others.
  void add_last_matches(const ReadBatch& batch) {
    const std::size_t known = stretch_.matches.size();
    std::deque<Offset> wanted;
    walk_records(batch, [&](const RecordInEntry& in_entry) {
      lowest_offset_ = std::min(lowest_offset_, in_entry.record.offset);
      if (!matches(in_entry.record)) return record::Walk::go_on;
      wanted.push_back(in_entry.record.offset);
      if (known + wanted.size() > limits_.max_matches) {
        stopped_at_ = next(wanted.front());
        wanted.pop_front();
      }
      return record::Walk::go_on;
    });
    if (wanted.empty()) return;
    walk_records(batch, [&](const RecordInEntry& in_entry) {
      if (in_entry.record.offset != wanted.front()) return record::Walk::go_on;
      wanted.pop_front();
      const record::Walk added = add_match(batch, in_entry);
      drop_older_matches(known);
      return wanted.empty() ? record::Walk::stop : added;
    });
    std::reverse(stretch_.matches.begin() + static_cast<std::ptrdiff_t>(known), stretch_.matches.end());
  }

  // Leaves the oldest matches of the current batch, which start at `first`, to the next stretch if they are too large.
  void drop_older_matches(std::size_t first) {
    std::vector<api::Match>& found = stretch_.matches;
    while (found.size() > first + 1 && stretch_.match_bytes > limits_.max_bytes) {
      stretch_.match_bytes -= response_bytes_of(found[first].record);
      stopped_at_ = Offset{found[first].record.offset + 1};
      found.erase(found.begin() + static_cast<std::ptrdiff_t>(first));
    }
  }

  // Visits the batch's records that are within the limits.
  void walk_records(const ReadBatch& batch, const std::function<record::Walk(const RecordInEntry&)>& visit) {
    const auto walked = each_record(reader_.partition(), batch.bytes, batch.magic, [&](const RecordInEntry& in_entry) {
      work_ += in_entry.size;
      const Offset offset = in_entry.record.offset;
      return offset < limits_.from || offset >= limits_.end ? record::Walk::go_on : visit(in_entry);
    });
    if (walked || !stretch_.warning.empty()) return;
    stretch_.warning = fmt::format("the records of the batch that ends at offset {} cannot be read: {}",
                                   batch.last_offset, walked.error().message());
  }

  record::Walk add_match(const ReadBatch& batch, const RecordInEntry& in_entry) {
    const Result<TransactionOutcome> outcome = reader_.outcome_of(batch);
    if (!outcome) {
      status_ = outcome.error();
      return record::Walk::stop;
    }
    const ReadBatch::Location location = batch.location.value_or(ReadBatch::Location{Offset{-1}, FilePosition{-1}});
    const RecordPlace place{.segment = location.segment,
                            .position = location.position,
                            .control = batch.header && batch.header->is_control(),
                            .aborted = *outcome == TransactionOutcome::aborted,
                            .is_in_remote_storage = location.is_in_remote_storage};
    api::Match& match = stretch_.matches.emplace_back();
    match.partition = reader_.partition().partition.partition.value;
    match.in_open_transaction = *outcome == TransactionOutcome::open;
    match.record = shown_record(reader_.partition(), in_entry, place, &decoder_);
    match.record.remote = !batch.location;
    if (query_.choice().is_whole) {
      restore_whole_parts(in_entry.record, match.record);
    } else if (!in_entry.withheld) {
      match.excerpt = excerpt_of(query_, in_entry.record, decoder_);
    }
    stretch_.match_bytes += response_bytes_of(match.record);
    return record::Walk::go_on;
  }

  Result<Stretch> finish(const BatchWalk& walk, Offset boundary) {
    if (!status_) return status_.error();
    stretch_.next = std::clamp(boundary, limits_.from, limits_.end);
    stretch_.scanned_bytes = walk.scanned;
    if (stretch_.warning.empty()) stretch_.warning = walk.problem;
    return std::move(stretch_);
  }

  PartitionReader& reader_;
  const RecordQuery& query_;
  const StretchLimits& limits_;
  RecordDecoder decoder_;
  Stretch stretch_;
  ByteCount work_{0};
  std::optional<Offset> stopped_at_;  // inside a batch
  Offset lowest_offset_{INT64_MAX};
  Result<void> status_;
};

}  // namespace

ByteCount response_bytes_of(const api::LogRecord& record) {
  const auto size_of = [](const std::optional<api::Bytes>& bytes) -> std::size_t {
    if (!bytes) return 0;
    std::size_t size = 100 + bytes->hex.size();
    for (const auto* text : {&bytes->text, &bytes->json, &bytes->decoded}) size += *text ? (*text)->size() : 0;
    return size;
  };
  std::size_t size = 200 + size_of(record.key) + size_of(record.value);
  for (const api::RecordHeader& header : record.headers) size += header.key.size() + size_of(header.value);
  return ByteCount{static_cast<std::int64_t>(size)};
}

Result<Stretch> scan_stretch(PartitionReader& reader, const RecordQuery& query, const StretchLimits& limits) {
  return StretchCollector(reader, query, limits).oldest_first();
}

Result<Stretch> scan_stretch_backward(PartitionReader& reader, const RecordQuery& query, const StretchLimits& limits,
                                      BackwardWalk& walk) {
  return StretchCollector(reader, query, limits).newest_first(walk);
}

}  // namespace cordwood::inspector
