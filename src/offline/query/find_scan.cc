#include "offline/query/find_scan.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "offline/query/decoded_search.h"
#include "offline/query/record_printer.h"
#include "offline/query/segment_extract.h"
#include "record/record_walk.h"

namespace cordwood::offline {
namespace {

constexpr ByteCount kDecodedPieceSize{256 * KiB};

bool is_uncommitted(TransactionOutcome outcome) {
  return outcome == TransactionOutcome::aborted || outcome == TransactionOutcome::open;
}

// The state of one call of FindScan::scan().
class PieceScan {
 public:
  PieceScan(const FindRequest& request, const decoding::Decoder* decoder, TransactionOutcomes& outcomes,
            const Piece& piece)
      : request_(request), outcomes_(outcomes), piece_(piece), required_(request.filter.required_bytes()) {
    if (decoder != nullptr) search_.emplace(*decoder, request.decoded, partition().topic);
  }

  PieceMatches run(ScanPosition from) {
    const auto visit = [&](BytesView entry, const record::EntryInfo& info, FilePosition position) {
      Batch batch{.header = info.header ? &*info.header : nullptr,
                  .position = position,
                  .records_to_skip = position == from.batch ? from.records_done : 0};
      const Result<void> walked = scan_batch(entry, info, batch);
      if (!walked) matches_.damage.push_back({position, info.size, walked.error().what});
      return matches_.rest ? record::Walk::stop : record::Walk::go_on;
    };
    const auto damage = walk_entries(*piece_.file, from.batch, piece_.end, piece_.on_disk().base_offset, visit);
    if (damage) {
      matches_.damage.insert(matches_.damage.end(), damage->begin(), damage->end());
      std::ranges::stable_sort(matches_.damage, {}, &Damage::position);
    } else {
      matches_.error = damage.error();
    }
    return std::move(matches_);
  }

 private:
  struct Batch {
    const record::BatchHeader* header = nullptr;  // null for message formats 0 and 1
    FilePosition position;
    std::int64_t records_to_skip = 0;
    std::int64_t records_seen = 0;
    std::optional<TransactionOutcome> outcome;  // looked up only when it is needed, because that reads ahead
    BatchExtract extract;
  };

  const TopicPartition& partition() const { return piece_.partition->partition; }

  Result<void> scan_batch(BytesView entry, const record::EntryInfo& info, Batch& batch) {
    const auto visit = [&](const record::RecordView& record) {
      if (batch.records_seen++ < batch.records_to_skip) return record::Walk::go_on;
      if (request_.filter.wants(record) && (!search_ || matches_decoded(batch, record))) return add(batch, record);
      batch.extract.whole = false;
      return record::Walk::go_on;
    };
    if (batch.header == nullptr) {
      if (request_.filter.producer_id) return {};
      return walk_records_of(entry, info, visit);
    }
    const record::BatchHeader& header = *batch.header;
    if (!request_.filter.may_hold(header)) return {};
    record::ScratchBuffer scratch;
    const BytesView plain = TRY(record::plain_records(record::BatchView(entry), header, kWalkLimits, scratch));
    if (!required_.empty() && ::memmem(plain.data(), plain.size(), required_.data(), required_.size()) == nullptr) {
      return {};
    }
    const std::int64_t largest = header.codec_bits() == 0 ? INT64_MAX : kWalkLimits.largest_record.value;
    const record::WalkEnd end = record::walk_plain_records(header, plain, largest, record_, visit);
    if (!end.ok()) return record::structure_error(end);
    if (request_.as_segment && !batch.extract.empty()) {
      matches_.text += as_text(batch.extract.finish(header, entry));
      matches_.ends.push_back(matches_.text.size());
      matches_.bases.push_back(header.base_offset);
    }
    return {};
  }

  TransactionOutcome outcome_of(Batch& batch) {
    if (!batch.outcome) batch.outcome = outcomes_.of(*piece_.partition, batch.header);
    return *batch.outcome;
  }

  bool matches_decoded(Batch& batch, const record::RecordView& record) {
    const bool is_control = batch.header != nullptr && batch.header->is_control();
    const decoding::SearchOutcome found =
        search_->match(record, is_control ? DecodedSearch::Kind::control : DecodedSearch::Kind::data);
    if (found.verdict != decoding::Verdict::undecodable) return found.verdict == decoding::Verdict::match;
    const bool is_excluded = request_.committed_only && is_uncommitted(outcome_of(batch));
    if (!is_excluded) matches_.unsearched.add(partition(), record.offset, found.reason);
    return false;
  }

  record::Walk add(Batch& batch, const record::RecordView& record) {
    if (is_uncommitted(outcome_of(batch))) {
      if (request_.committed_only) return record::Walk::stop;
      matches_.uncommitted.push_back(matches_.found);
    }
    ++matches_.found;
    if (record.offset < piece_.partition->log_start) ++matches_.deleted;
    if (request_.as_segment && batch.header != nullptr) batch.extract.add(*batch.header, record);
    if (request_.prints_records()) print(batch, record);
    if (search_ && request_.limit && matches_.found <= *request_.limit) {
      matches_.counts_at_match.push_back({matches_.unsearched.count(), matches_.undecoded.count()});
    }
    if (!request_.prints_decoded_records() || matches_.text.size() < FindScan::kMaxDecodedText) {
      return record::Walk::go_on;
    }
    matches_.rest = ScanPosition{batch.position, batch.records_seen};
    return record::Walk::stop;
  }

  void print(const Batch& batch, const record::RecordView& record) {
    const PrintSettings& settings = request_.print;
    DecodedParts parts;
    if (settings.form != RecordForm::raw) parts.key = decoded_for_printing(decoding::Part::key, settings.keys);
    parts.value = decoded_for_printing(decoding::Part::value, settings.values);
    const CsvLimits limits =
        print_record(matches_.text, settings, partition(), batch.header, record, *batch.outcome, parts);
    if (settings.form == RecordForm::csv) matches_.csv_limits.push_back(limits);
    matches_.ends.push_back(matches_.text.size());
    for (const DecodedPart* part : {parts.value, parts.key}) {
      if (part == nullptr || !part->is_undecoded) continue;
      matches_.undecoded.add(partition(), record.offset, part->outcome.reason);
      break;
    }
  }

  // The forms hex and base64 always show the stored bytes.
  const DecodedPart* decoded_for_printing(decoding::Part part, ByteForm form) {
    return search_ && form != ByteForm::hex && form != ByteForm::base64 ? search_->decoded(part) : nullptr;
  }

  const FindRequest& request_;
  TransactionOutcomes& outcomes_;
  const Piece& piece_;
  const BytesView required_;
  std::optional<DecodedSearch> search_;
  record::RecordView record_;  // reused, so that its list of headers is allocated once
  PieceMatches matches_;
};

}  // namespace

ByteCount FindScan::piece_size() const {
  return request_.prints_decoded_records() ? kDecodedPieceSize : PiecePlan::kPieceSize;
}

PieceMatches FindScan::scan(const Piece& piece, ScanPosition from) const {
  return PieceScan(request_, decoder_, outcomes_, piece).run(from);
}

}  // namespace cordwood::offline
