// find DIR [TOPIC[:PARTITION]…]: the records that satisfy all that is asked for, in the order of the logs, read by all
// cores.
#include <algorithm>

#include "command/command.h"
#include "command/help.h"
#include "datadir/data_directory.h"
#include "datadir/record_filter.h"
#include "datadir/record_walk.h"
#include "datadir/rendering.h"
#include "datadir/transaction_outcomes.h"
#include "offline/progress.h"
#include "offline/query/chosen_partitions.h"
#include "offline/query/record_printer.h"
#include "offline/query/segment_extract.h"
#include "offline/replica/membership.h"
#include "offline/time_option.h"
#include "record/record_walk.h"

namespace cordwood::offline {
namespace {

using cli::Options;
using cli::Session;

constexpr std::string_view kFindByteForms[] = {"text", "hex", "base64", "json"};
constexpr std::string_view kFindFormats[] = {"text", "json", "csv", "raw", "segment"};

constexpr cli::OptionSpec kFindOptions[] = {
    {.name = "key", .argument = "KEY", .help = "match records with exactly this key", .letter = 'k'},
    {.name = "key-form",
     .argument = "FORM",
     .help = "encoding of the --key argument",
     .default_text = "text",
     .choices = kFindByteForms},
    {.name = "key-matches",
     .argument = "REGEX",
     .help = "match records whose key contains a match for this regular expression"},
    {.name = "value-matches",
     .argument = "REGEX",
     .help = "match records whose value contains a match for this "
             "regular expression",
     .letter = 'm'},
    {.name = "regex-bytes", .help = "match regular expressions against bytes instead of UTF-8 characters"},
    {.name = "header", .argument = "NAME[=VALUE]", .help = "match records with this header", .repeatable = true},
    {.name = "from-time",
     .argument = "TIME",
     .help = "match records at or after this time: 2026-01-31T23:59:59Z (or "
             "+01:00), milliseconds since 1970, or -2h"},
    {.name = "to-time", .argument = "TIME", .help = "match records before this time"},
    {.name = "from-offset", .argument = "OFFSET", .help = "match records at or after this offset"},
    {.name = "to-offset", .argument = "OFFSET", .help = "match records before this offset"},
    {.name = "producer-id", .argument = "ID", .help = "match records from this producer"},
    {.name = "min-size", .argument = "SIZE", .help = "match records whose key and value total at least this size"},
    {.name = "max-size", .argument = "SIZE", .help = "match records whose key and value total at most this size"},
    {.name = "tombstones", .help = "match records with a null value"},
    {.name = "committed", .help = "exclude records of aborted and open transactions"},
    {.name = "control", .help = "include transaction markers and other control records"},
    {.name = "limit", .argument = "N", .help = "stop after this many records", .letter = 'n'},
    {.name = "count", .help = "print only the number of matching records", .letter = 'c'},
    {.name = "format",
     .argument = "FORMAT",
     .help = "output format",
     .letter = 'f',
     .default_text = "text",
     .choices = kFindFormats},
    {.name = "json", .help = "same as --format json"},
    {.name = "keys",
     .argument = "FORM",
     .help = "output format of keys",
     .default_text = "text",
     .choices = kFindByteForms},
    {.name = "values",
     .argument = "FORM",
     .help = "output format of values",
     .default_text = "text",
     .choices = kFindByteForms},
    {.name = "no-decode", .help = "do not decode the records of internal topics"},
    {.name = "verbatim", .help = "with --format csv or raw: do not escape formulas, binary data or control characters"},
    {.name = "to",
     .argument = "DIR",
     .help = "with --format segment: directory to create the partition directories in"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kFindPositionals[] = {
    {.name = "DIR", .help = "log directory, comma-separated list of them, or partition directory"},
    {.name = "TOPIC",
     .help = "topic name, prefix followed by *, or TOPIC:PARTITION (default: all topics except the "
             "metadata log)",
     .required = false,
     .repeatable = true},
};
constexpr cli::Grammar kFindGrammar{.habit = cli::Habit::own, .options = kFindOptions, .positionals = kFindPositionals};

struct FindWish {
  RecordFilter filter;
  PrintSettings print;
  std::optional<std::int64_t> limit;
  bool committed_only = false;
  bool count_only = false;
  bool as_segment = false;
  bool verbatim = false;  // control characters reach a terminal
  std::string to;
};

// The value of an option of which only one makes sense.
template <class T>
Result<T> find_asked(cli::Parsed<T> parsed) {
  if (!parsed) return Error{Errc::invalid, parsed.error().message};
  return *std::move(parsed);
}

Result<ByteForm> find_form(const Options& options, const char* name) {
  const std::optional<std::string> form = TRY(find_asked(options.value(name)));
  return parse_byte_form(form.value_or("text"));
}

Result<ByteVector> find_key(const std::string& text, ByteForm form) {
  if (form == ByteForm::hex) return parse_hex(text);
  if (form == ByteForm::base64) return parse_base64(text);
  return to_vector(as_bytes(text));
}

Result<FindWish> find_wish(const Options& options, Session& session) {
  FindWish wish;
  RecordFilter& filter = wish.filter;
  const auto text = [&](const char* name) { return find_asked(options.value(name)); };
  const auto number = [&](const char* name) { return find_asked(options.long_value(name)); };
  if (const auto key = TRY(text("key"))) {
    const ByteForm form = TRY(find_form(options, "key-form"));
    filter.key = TRY(find_key(*key, form));
  }
  const auto unit = options.has("regex-bytes") ? RegularExpression::Unit::bytes : RegularExpression::Unit::characters;
  if (const auto expression = TRY(text("key-matches"))) {
    filter.key_expression = TRY(RegularExpression::parse(*expression, unit));
  }
  if (const auto expression = TRY(text("value-matches"))) {
    filter.value_expression = TRY(RegularExpression::parse(*expression, unit));
  }
  for (const std::string& header : options.values("header")) {
    const std::size_t equals = header.find('=');
    RecordFilter::Header& wanted = filter.headers.emplace_back();
    wanted.name = header.substr(0, equals);
    if (equals != std::string::npos) wanted.value = header.substr(equals + 1);
  }
  filter.from_time = TRY(read_time_option(options, "from-time", "find", session));
  filter.end_time = TRY(read_time_option(options, "to-time", "find", session));
  if (const auto offset = TRY(number("from-offset"))) filter.offsets.from = Offset{*offset};
  if (const auto offset = TRY(number("to-offset"))) filter.offsets.end = Offset{*offset};
  filter.producer_id = TRY(number("producer-id"));
  if (const auto size = TRY(text("min-size"))) filter.min_size = TRY(parse_size(*size));
  if (const auto size = TRY(text("max-size"))) filter.max_size = TRY(parse_size(*size));
  filter.tombstones_only = options.has("tombstones");
  filter.control_records = options.has("control");

  wish.limit = TRY(number("limit"));
  wish.committed_only = options.has("committed");
  wish.count_only = options.has("count");
  const std::string format = options.has("json") ? "json" : TRY(text("format")).value_or("text");
  if (format == "json") wish.print.form = RecordForm::json;
  if (format == "csv") wish.print.form = RecordForm::csv;
  if (format == "raw") wish.print.form = RecordForm::raw;
  wish.as_segment = format == "segment";
  wish.print.keys = TRY(find_form(options, "keys"));
  wish.print.values = TRY(find_form(options, "values"));
  wish.print.decode_internal = !options.has("no-decode");
  wish.print.guard_formulas = !options.has("verbatim");
  wish.print.escape_binary = !options.has("verbatim");
  wish.print.for_terminal = session.out.is_terminal() && !options.has("verbatim");
  wish.verbatim = options.has("verbatim") && (format == "csv" || format == "raw");
  wish.to = TRY(text("to")).value_or("");
  if (wish.as_segment && wish.to.empty()) return Error{Errc::invalid, "--format segment requires --to DIR"};
  return wish;
}

// What one piece of a segment gave.
struct FindPart {
  std::string text;               // as it is printed, or batches
  std::vector<std::size_t> ends;  // of each record in `text`, or of each batch
  std::vector<Offset> bases;      // of each batch
  std::int64_t found = 0;
  std::int64_t deleted = 0;               // the first so many lie below the log start
  std::vector<std::int64_t> uncommitted;  // ascending: which of the records found are aborted or open, counted from 0
  std::vector<CsvLimits> csv_limits;      // of each record in `text`, with --format csv
  std::vector<Damage> damage;
  std::optional<Error> error;
};

class FindWork {
 public:
  FindWork(const FindWish& wish, TransactionOutcomes& outcomes)
      : wish_(wish), outcomes_(outcomes), required_(wish.filter.required_bytes()) {}

  FindPart operator()(const Piece& piece) const {
    FindPart part;
    const auto look = [&](BytesView entry, const record::EntryInfo& info, FilePosition position) {
      if (Result<void> walked = batch(piece, entry, info, part); !walked) {
        part.damage.push_back({position, info.size, walked.error().what});
      }
      return record::Walk::go_on;
    };
    auto damage = walk_entries(*piece.file, piece.from, piece.end, piece.on_disk().base_offset, look);
    if (damage) {
      part.damage.insert(part.damage.end(), damage->begin(), damage->end());
      std::ranges::stable_sort(part.damage, {}, &Damage::position);
    } else {
      part.error = damage.error();
    }
    return part;
  }

 private:
  Result<void> batch(const Piece& piece, BytesView entry, const record::EntryInfo& info, FindPart& part) const {
    if (info.header && !wish_.filter.may_hold(*info.header)) return {};
    if (!info.header && wish_.filter.producer_id) return {};
    const record::BatchHeader* header = info.header ? &*info.header : nullptr;
    BatchExtract extract;
    std::optional<TransactionOutcome> outcome;  // looked up for the first match only, because that reads ahead
    const auto look = [&](const record::RecordView& record) {
      if (!wish_.filter.wants(record)) {
        extract.whole = false;
        return record::Walk::go_on;
      }
      if (!outcome) outcome = outcomes_.of(*piece.partition, header);
      if (outcome == TransactionOutcome::aborted || outcome == TransactionOutcome::open) {
        if (wish_.committed_only) return record::Walk::stop;
        part.uncommitted.push_back(part.found);
      }
      ++part.found;
      if (record.offset < piece.partition->log_start) ++part.deleted;
      if (wish_.as_segment) {
        if (header != nullptr) extract.add(*header, record);
      } else if (!wish_.count_only) {
        const CsvLimits limits =
            print_record(part.text, wish_.print, piece.partition->partition, header, record, *outcome);
        if (wish_.print.form == RecordForm::csv) part.csv_limits.push_back(limits);
        part.ends.push_back(part.text.size());
      }
      return record::Walk::go_on;
    };
    if (header == nullptr) {
      TRY(walk_records_of(entry, info, look));
      return {};
    }
    record::ScratchBuffer scratch;
    const BytesView plain = TRY(record::plain_records(record::BatchView(entry), *header, kWalkLimits, scratch));
    if (!required_.empty() && ::memmem(plain.data(), plain.size(), required_.data(), required_.size()) == nullptr)
      return {};
    const std::int64_t largest = header->codec_bits() == 0 ? INT64_MAX : kWalkLimits.largest_record.value;
    record::RecordView record;
    const record::WalkEnd end = record::walk_plain_records(*header, plain, largest, record, look);
    if (!end.ok()) return record::structure_error(end);
    if (wish_.as_segment && !extract.empty()) {
      part.text += as_text(extract.finish(*header, entry));
      part.ends.push_back(part.text.size());
      part.bases.push_back(header->base_offset);
    }
    return {};
  }

  const FindWish& wish_;
  TransactionOutcomes& outcomes_;
  const BytesView required_;
};

// Prints what the pieces gave, in their order.
class FindOutput {
 public:
  FindOutput(const FindWish& wish, Session& session, Progress& progress)
      : wish_(wish), session_(session), progress_(progress) {}

  record::Walk take(const Piece& piece, FindPart part) {
    progress_.advance(piece.end - piece.from);
    tell_damage(piece, part);
    std::int64_t wanted = part.found;
    if (wish_.limit) wanted = std::min(wanted, *wish_.limit - found_);
    found_ += wanted;
    deleted_ += std::min(wanted, part.deleted);
    uncommitted_ += std::ranges::lower_bound(part.uncommitted, wanted) - part.uncommitted.begin();
    if (std::ssize(part.csv_limits) > wanted) part.csv_limits.resize(static_cast<std::size_t>(wanted));
    binary_keys_ += std::ranges::count_if(part.csv_limits, &CsvLimits::has_binary_key);
    binary_values_ += std::ranges::count_if(part.csv_limits, &CsvLimits::has_binary_value);
    with_headers_ += std::ranges::count_if(part.csv_limits, &CsvLimits::has_headers);
    if (wish_.as_segment) {
      for (std::size_t i = 0; i < part.ends.size(); ++i) {
        const std::size_t start = i == 0 ? 0 : part.ends[i - 1];
        const std::string_view batch = std::string_view(part.text).substr(start, part.ends[i] - start);
        if (Result<void> written =
                extract_.write(session_.files, wish_.to, *piece.partition, part.bases[i], as_bytes(batch));
            !written) {
          error_ = written.error();
          return record::Walk::stop;
        }
      }
    } else if (!wish_.count_only && wanted > 0) {
      progress_.clear();
      if (wish_.print.form == RecordForm::csv && !std::exchange(headed_, true)) session_.out.write(csv_heading());
      const std::string_view text =
          std::string_view(part.text).substr(0, part.ends[static_cast<std::size_t>(wanted - 1)]);
      if (wish_.verbatim) {
        session_.out.write_verbatim(text);
      } else {
        session_.out.write(text);
      }
    }
    const bool enough = wish_.limit && found_ >= *wish_.limit;
    return enough || session_.out.failed() ? record::Walk::stop : record::Walk::go_on;
  }

  Result<int> finish(const PiecePlan& plan) {
    progress_.clear();
    for (const std::string& warning : plan.warnings()) session_.err.print("cordwood find: skipped: {}\n", warning);
    if (error_) return extract_.discard(session_.files, *error_);
    if (wish_.as_segment) {
      if (const auto done = extract_.finish(session_.files); !done) return extract_.discard(session_.files, done.error());
      session_.out.print("Wrote {} to {}\n", counted(found_, "record"), wish_.to);
    }
    if (wish_.count_only) session_.out.print("{}\n", found_);
    if (deleted_ > 0)
      session_.err.print(
          "cordwood find: this includes {} below the log start offset, which "
          "consumers cannot read\n",
          counted(deleted_, "record"));
    const bool marks_records = !wish_.count_only && !wish_.as_segment &&
                               (wish_.print.form == RecordForm::text || wish_.print.form == RecordForm::json);
    if (uncommitted_ > 0 && !marks_records) {
      session_.err.print(
          "cordwood find: this includes {} of aborted or open transactions; use --committed to exclude them\n",
          counted(uncommitted_, "record"));
    }
    warn_of_csv_limits();
    if (damaged_ > ByteCount{0})
      session_.err.print("cordwood find: {} bytes in total could not be read as batches\n", damaged_);
    return plan.is_complete() && !has_failed_ ? 0 : 2;
  }

 private:
  void warn_of_csv_limits() {
    for (const auto& [part, count] : {std::pair("key", binary_keys_), std::pair("value", binary_values_)}) {
      if (count == 0) continue;
      session_.err.print("cordwood find: {} a {} that is not UTF-8 text, {}; use --{}s base64 to encode all {}s\n",
                         counted(count, "record has", "records have"), part,
                         wish_.print.escape_binary ? "which is written with \\xNN escapes" : "so the output is binary",
                         part, part);
    }
    if (with_headers_ == 0) return;
    session_.err.print("cordwood find: CSV omits the headers of {}; use --json to export them\n",
                       counted(with_headers_, "record"));
  }

  void tell_damage(const Piece& piece, const FindPart& part) {
    if (part.damage.empty() && !part.error) return;
    progress_.clear();
    const io::Path file = piece.partition->log_file(piece.on_disk());
    for (const Damage& damage : part.damage) {
      session_.err.print("cordwood find: skipped {} bytes of {} at position {}: {}\n", damage.size, file,
                         damage.position, damage.why);
      damaged_ += damage.size;
    }
    if (!part.error) return;
    session_.err.print("cordwood find: skipped part of {}: {}\n", file, part.error->message());
    has_failed_ = true;
  }

  const FindWish& wish_;
  Session& session_;
  Progress& progress_;
  SegmentExtract extract_;
  std::int64_t found_ = 0;
  std::int64_t deleted_ = 0;
  std::int64_t uncommitted_ = 0;
  std::int64_t binary_keys_ = 0;
  std::int64_t binary_values_ = 0;
  std::int64_t with_headers_ = 0;
  ByteCount damaged_{0};
  bool headed_ = false;
  bool has_failed_ = false;
  std::optional<Error> error_;
};

Result<int> find_records(const Options& options, Session& session) {
  const FindWish wish = TRY(find_wish(options, session));
  if (wish.limit && *wish.limit <= 0) return 0;
  const ChosenPartitions chosen = TRY(open_chosen(session, "find", options.words()));
  if (wish.as_segment) {
    // Their batches would end up in one log.
    const auto twice = std::ranges::adjacent_find(chosen.partitions, {}, &PartitionOnDisk::partition);
    if (twice != chosen.partitions.end()) {
      return Error{Errc::invalid, fmt::format("{} and {} are the same partition. Extract them one at a time",
                                              twice[0]->directory, twice[1]->directory)};
    }
    std::vector<TopicPartition> copied;
    for (const PartitionOnDisk* partition : chosen.partitions) copied.push_back(partition->partition);
    for (const std::string& warning :
         describe_copy_of_replicas(Membership::of(session.files, chosen.data.paths()), copied)) {
      session.err.print("cordwood find: {}\n", warning);
    }
  }
  PiecePlan plan(session.files, chosen.partitions, wish.filter.offsets);
  Progress progress(session, "find", plan.total());
  FindOutput output(wish, session, progress);
  TransactionOutcomes outcomes(session.files, wish.filter.offsets.from, session.interrupted);
  if (wish.filter.from_time) {
    plan.skip_older_than(*wish.filter.from_time);
    outcomes.skip_older_than(*wish.filter.from_time);
  }
  for_each_piece(plan, walking_threads(), session.interrupted, FindWork(wish, outcomes),
                 [&](const Piece& piece, FindPart part) { return output.take(piece, std::move(part)); });
  const int code = TRY(output.finish(plan));
  if (const std::optional<Error> error = outcomes.error()) {
    session.err.print("cordwood find: transactions count as open if their marker cannot be read: {}\n",
                      error->message());
    return 2;
  }
  return chosen.are_readable() ? code : 2;
}

int run_find(const cli::Command& self, const cli::Words& words, Session& session) {
  return cli::run_own(self, words, session, find_records);
}

}  // namespace

extern const cli::Command find_command{
    .name = "find",
    .summary = "search for records by key, value, header, time or offset",
    .details =
        "This command only reads the directory, so it also works while a broker is running. It skips corrupt "
        "data and reports it on stderr. A record must match all the filters that you give.\n"
        "Text and JSON output mark the records of aborted and open transactions.\n"
        "--format segment writes the matching records, with their offsets, to TOPIC-PARTITION directories "
        "under --to. Transactional records become plain records there, so add --committed to exclude aborted "
        "ones.\n"
        "Regular expressions (RE2) match UTF-8 characters, or bytes if they contain an escape from \\x80 to "
        "\\xff.\n"
        "In CSV output, a null is an empty field without quotes, and text that a spreadsheet would run as a "
        "formula gets a leading apostrophe. Data that is not UTF-8 text is escaped, and headers are omitted.",
    .grammar = &kFindGrammar,
    .run = run_find,
};

}  // namespace cordwood::offline
