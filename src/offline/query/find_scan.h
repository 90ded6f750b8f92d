// Searches one piece of a segment for `find`, and renders the matches. Thread safety: safe for all threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "datadir/record_walk.h"
#include "datadir/transaction_outcomes.h"
#include "decoding/decoder.h"
#include "offline/query/find_request.h"
#include "offline/query/undecoded_records.h"

namespace cordwood::offline {

// A place in a piece.
struct ScanPosition {
  FilePosition batch;
  std::int64_t records_done = 0;  // of that batch
};

struct PieceMatches {
  std::string text;               // as it is printed, or batches
  std::vector<std::size_t> ends;  // of each record in `text`, or of each batch
  std::vector<Offset> bases;      // of each batch
  std::int64_t found = 0;
  std::int64_t deleted = 0;               // the first so many lie below the log start
  std::vector<std::int64_t> uncommitted;  // ascending: which of the records found are aborted or open, counted from 0
  std::vector<CsvLimits> csv_limits;      // of each record in `text`, with --format csv

  UndecodedRecords unsearched;  // might match if they could be decoded
  UndecodedRecords undecoded;   // are in `text`
  struct UndecodedCounts {
    std::int64_t unsearched = 0;
    std::int64_t undecoded = 0;
  };
  std::vector<UndecodedCounts> counts_at_match;  // only with a limit, which may end the search at any match

  std::vector<Damage> damage;
  std::optional<Error> error;
  std::optional<ScanPosition> rest;  // set if the scan has stopped early, to bound the size of `text`
};

class FindScan {
 public:
  // A few bytes can decode to a large text, so a scan that prints decoded records stops when it has this much.
  static constexpr std::size_t kMaxDecodedText = std::size_t{4} << 20;

  // `decoder` is null unless the request needs one. The arguments must outlive this object.
  FindScan(const FindRequest& request, const decoding::Decoder* decoder, TransactionOutcomes& outcomes)
      : request_(request), decoder_(decoder), outcomes_(outcomes) {}

  // The piece size with which scans rarely stop early.
  ByteCount piece_size() const;

  PieceMatches scan(const Piece& piece, ScanPosition from) const;

 private:
  const FindRequest& request_;
  const decoding::Decoder* decoder_;
  TransactionOutcomes& outcomes_;
};

}  // namespace cordwood::offline
