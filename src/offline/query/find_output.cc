#include "offline/query/find_output.h"

#include <algorithm>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "datadir/rendering.h"

namespace cordwood::offline {

record::Walk FindOutput::take(const Piece& piece, const PieceMatches& matches) {
  if (!matches.rest) progress_.advance(piece.end - piece.from);
  report_corruption(piece, matches);
  const std::int64_t taken = request_.limit ? std::min(matches.found, *request_.limit - found_) : matches.found;
  count(matches, taken);
  if (request_.as_segment) {
    if (const Result<void> written = write_batches(piece, matches); !written) error_ = written.error();
  } else if (!request_.count_only && taken > 0) {
    write_records(matches, taken);
  }
  return is_at_limit() || error_ || session_.out.failed() ? record::Walk::stop : record::Walk::go_on;
}

void FindOutput::count(const PieceMatches& matches, std::int64_t taken) {
  found_ += taken;
  deleted_ += std::min(taken, matches.deleted);
  uncommitted_ += std::ranges::lower_bound(matches.uncommitted, taken) - matches.uncommitted.begin();
  for (const CsvLimits& limits : matches.csv_limits | std::views::take(taken)) {
    binary_keys_ += limits.has_binary_key;
    binary_values_ += limits.has_binary_value;
    with_headers_ += limits.has_headers;
  }
  PieceMatches::UndecodedCounts counts{matches.unsearched.count(), matches.undecoded.count()};
  if (is_at_limit() && !matches.counts_at_match.empty()) {
    counts = matches.counts_at_match[static_cast<std::size_t>(taken - 1)];
  }
  unsearched_.append(matches.unsearched, counts.unsearched);
  undecoded_.append(matches.undecoded, counts.undecoded);
}

Result<void> FindOutput::write_batches(const Piece& piece, const PieceMatches& matches) {
  for (std::size_t i = 0; i < matches.ends.size(); ++i) {
    const std::size_t start = i == 0 ? 0 : matches.ends[i - 1];
    const std::string_view batch = std::string_view(matches.text).substr(start, matches.ends[i] - start);
    TRY(extract_.write(session_.files, request_.to, *piece.partition, matches.bases[i], as_bytes(batch)));
  }
  return {};
}

void FindOutput::write_records(const PieceMatches& matches, std::int64_t taken) {
  progress_.clear();
  if (request_.print.form == RecordForm::csv && !std::exchange(has_heading_, true)) session_.out.write(csv_heading());
  const std::string_view text(matches.text.data(), matches.ends[static_cast<std::size_t>(taken - 1)]);
  if (request_.verbatim) {
    session_.out.write_verbatim(text);
  } else {
    session_.out.write(text);
  }
}

void FindOutput::report_corruption(const Piece& piece, const PieceMatches& matches) {
  if (matches.damage.empty() && !matches.error) return;
  progress_.clear();
  const std::string file = piece.partition->name_of(piece.on_disk());
  for (const Damage& damage : matches.damage) {
    session_.err.print("cordwood find: skipped {} bytes of {} at position {}: {}\n", damage.size, file, damage.position,
                       damage.why);
    corrupt_ += damage.size;
  }
  if (!matches.error) return;
  session_.err.print("cordwood find: skipped part of {}: {}\n", file, matches.error->message());
  has_failed_ = true;
}

Result<int> FindOutput::finish(const PiecePlan& plan) {
  progress_.clear();
  for (const std::string& warning : plan.warnings()) session_.err.print("cordwood find: skipped: {}\n", warning);
  if (error_) return extract_.discard(session_.files, *error_);
  if (request_.as_segment) {
    if (const auto done = extract_.finish(session_.files); !done) return extract_.discard(session_.files, done.error());
    session_.out.print("Wrote {} to {}\n", counted(found_, "record"), request_.to);
  }
  if (request_.count_only) session_.out.print("{}\n", found_);
  warn_of_hidden_records();
  warn_of_csv_limits();
  if (corrupt_ > ByteCount{0}) {
    session_.err.print("cordwood find: {} bytes in total could not be read as batches\n", corrupt_);
  }
  warn_of_undecoded_records();
  return plan.is_complete() && !has_failed_ ? 0 : 2;
}

void FindOutput::warn_of_hidden_records() {
  if (deleted_ > 0) {
    session_.err.print("cordwood find: this includes {} below the log start offset, which consumers cannot read\n",
                       counted(deleted_, "record"));
  }
  const RecordForm form = request_.print.form;
  const bool marks_records = request_.prints_records() && (form == RecordForm::text || form == RecordForm::json);
  if (uncommitted_ == 0 || marks_records) return;
  session_.err.print(
      "cordwood find: this includes {} of aborted or open transactions; use --committed to exclude them\n",
      counted(uncommitted_, "record"));
}

void FindOutput::warn_of_csv_limits() {
  for (const auto& [part, records] : {std::pair("key", binary_keys_), std::pair("value", binary_values_)}) {
    if (records == 0) continue;
    session_.err.print("cordwood find: {} a {} that is not UTF-8 text, {}; use --{}s base64 to encode all {}s\n",
                       counted(records, "record has", "records have"), part,
                       request_.print.escape_binary ? "which is written with \\xNN escapes" : "so the output is binary",
                       part, part);
  }
  if (with_headers_ == 0) return;
  session_.err.print("cordwood find: CSV omits the headers of {}; use --json to export them\n",
                     counted(with_headers_, "record"));
}

void FindOutput::warn_of_undecoded_records() {
  if (undecoded_.count() > 0) {
    session_.err.print("cordwood find: the output has {} that could not be decoded:\n{}",
                       counted(undecoded_.count(), "record"), undecoded_.describe_reasons());
  }
  if (unsearched_.count() > 0) {
    session_.err.print("cordwood find: the search is incomplete, because {} could not be decoded:\n{}",
                       counted(unsearched_.count(), "record"), unsearched_.describe_reasons());
  }
}

}  // namespace cordwood::offline
