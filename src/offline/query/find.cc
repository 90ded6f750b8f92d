// find DIR [TOPIC[:PARTITION]…]: the records that satisfy all that is asked for, in the order of the logs, read by all
// cores.
#include <algorithm>
#include <memory>

#include "command/command.h"
#include "command/decoding_options.h"
#include "command/help.h"
#include "command/remote_options.h"
#include "datadir/data_directory.h"
#include "datadir/record_walk.h"
#include "datadir/transaction_outcomes.h"
#include "offline/progress.h"
#include "offline/query/chosen_partitions.h"
#include "offline/query/find_decoder.h"
#include "offline/query/find_output.h"
#include "offline/query/find_request.h"
#include "offline/query/find_scan.h"
#include "offline/replica/membership.h"

namespace cordwood::offline {
namespace {

using cli::Options;
using cli::Session;

constexpr std::string_view kFindKeyForms[] = {"text", "hex",  "base64", "json",   "short",
                                              "int",  "long", "float",  "double", "uuid"};
constexpr std::string_view kFindOutputForms[] = {"text", "hex",   "base64", "json", "short", "int",
                                                 "long", "float", "double", "uuid", "avro",  "protobuf"};
constexpr std::string_view kFindFormats[] = {"text", "json", "csv", "raw", "segment"};

constexpr cli::OptionSpec kFindOptions[] = {
    {.name = "key", .argument = "KEY", .help = "match records with exactly this key", .letter = 'k'},
    {.name = "key-form",
     .argument = "FORM",
     .help = "encoding of the --key argument",
     .default_text = "text",
     .choices = kFindKeyForms},
    {.name = "key-matches",
     .argument = "REGEX",
     .help = "match records whose key contains a match for this regular expression"},
    {.name = "value-matches",
     .argument = "REGEX",
     .help = "match records whose value contains a match for this "
             "regular expression",
     .letter = 'm'},
    {.name = "field",
     .argument = "PATH=VALUE",
     .help = "match records whose JSON, Avro or Protobuf value has this field, as in customer.id=17; also with "
             "!=, <, <=, > and >=, and key:PATH for the key",
     .repeatable = true},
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
     .choices = kFindOutputForms},
    {.name = "values",
     .argument = "FORM",
     .help = "output format of values",
     .default_text = "text",
     .choices = kFindOutputForms},
    {.name = "decode", .help = "decode Avro, Protobuf and JSON Schema records before matching and printing them"},
    {.name = "schemas-from",
     .argument = "DIR",
     .help = "read the registry's topic from this directory or backup instead of the searched one"},
    cli::kSchemasTopicOption,
    cli::kSchemaRegistryOption,
    cli::kRegistryCaFileOption,
    cli::kKeySchemaOption,
    cli::kKeyMessageOption,
    cli::kValueSchemaOption,
    cli::kValueMessageOption,
    cli::kSchemaFilesOption,
    cli::kDecodeConfigOption,
    cli::kRemoteStorageOption,
    cli::kRemoteConfigOption,
    {.name = "no-decode", .help = "do not decode the records of internal topics"},
    {.name = "verbatim", .help = "with --format csv or raw: do not escape formulas, binary data or control characters"},
    {.name = "to",
     .argument = "DIR",
     .help = "with --format segment: directory to create the partition directories in"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kFindPositionals[] = {
    {.name = "DIR", .help = "log directory, comma-separated list of them, partition directory, or backup"},
    {.name = "TOPIC",
     .help = "topic name, prefix followed by *, or TOPIC:PARTITION (default: all topics except the "
             "metadata log)",
     .required = false,
     .repeatable = true},
};
constexpr cli::Grammar kFindGrammar{.habit = cli::Habit::own, .options = kFindOptions, .positionals = kFindPositionals};

Result<void> check_extract(Session& session, const ChosenPartitions& chosen) {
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
  return {};
}

Result<int> find_records(const Options& options, Session& session) {
  const FindRequest request = TRY(read_find_request(options, session));
  if (request.limit && *request.limit <= 0) return 0;
  const ChosenPartitions chosen = TRY(open_chosen(session, "find", options, request.filter.offsets));
  if (request.as_segment) TRY(check_extract(session, chosen));
  std::unique_ptr<FindDecoder> decoder;
  if (request.decoded.needs_decoder()) decoder = TRY(FindDecoder::open(options, session, chosen.data));

  TransactionOutcomes outcomes(session.files, request.filter.offsets.from, session.interrupted);
  const FindScan scan(request, decoder ? &decoder->decoder() : nullptr, outcomes);
  PiecePlan plan(session.files, chosen.partitions, request.filter.offsets, scan.piece_size());
  Progress progress(session, "find", plan.total());
  FindOutput output(request, session, progress);
  if (request.filter.from_time) {
    plan.skip_older_than(*request.filter.from_time);
    outcomes.skip_older_than(*request.filter.from_time);
  }
  const auto start_piece = [&](const Piece& piece) { return scan.scan(piece, {piece.from}); };
  const auto finish_piece = [&](const Piece& piece, PieceMatches matches) {
    while (output.take(piece, matches) == record::Walk::go_on) {
      if (!matches.rest) return record::Walk::go_on;
      matches = scan.scan(piece, *matches.rest);
    }
    return record::Walk::stop;
  };
  for_each_piece(plan, walking_threads(), session.interrupted, start_piece, finish_piece);

  const int code = TRY(output.finish(plan));
  if (output.has_undecoded_records() && decoder->topic_error()) {
    session.err.print("cordwood find: {}. To take the schemas from elsewhere, use --schemas-from, --schemas-topic, "
                      "--schema-registry or --value-schema\n",
                      decoder->topic_error()->message());
  }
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
        "Partitions that are not in the directory are named on stderr. So are the remote records of a tiered topic, "
        "unless --remote-storage or --config names its store.\n"
        "--decode takes schemas from the topic _schemas in the directory, and needs no broker or registry. The options "
        "that name another source imply it. The variable CORDWOOD_REGISTRY_USER_INFO may hold USER:PASSWORD for a "
        "registry. --field decodes records to match them, but prints them as stored unless you add --decode. "
        "Records that cannot be decoded are counted on stderr.\n"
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
