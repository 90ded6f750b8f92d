// Writes the matches of `find` in the order of the log, and then warns about all that the result lacks.
// Thread safety: one thread at a time.
#pragma once

#include <cstdint>
#include <optional>

#include "base/result.h"
#include "base/types.h"
#include "command/session.h"
#include "datadir/record_walk.h"
#include "offline/progress.h"
#include "offline/query/find_request.h"
#include "offline/query/find_scan.h"
#include "offline/query/segment_extract.h"
#include "offline/query/undecoded_records.h"

namespace cordwood::offline {

class FindOutput {
 public:
  // The arguments must outlive this object.
  FindOutput(const FindRequest& request, cli::Session& session, Progress& progress)
      : request_(request), session_(session), progress_(progress) {}

  // Returns Walk::stop once the limit is reached or the output has failed.
  record::Walk take(const Piece& piece, const PieceMatches& matches);

  // Returns the exit code. Fails if segments could not be written, and deletes them.
  Result<int> finish(const PiecePlan& plan);

  bool has_undecoded_records() const { return unsearched_.count() + undecoded_.count() > 0; }

 private:
  void count(const PieceMatches& matches, std::int64_t taken);
  bool is_at_limit() const { return request_.limit && found_ >= *request_.limit; }
  Result<void> write_batches(const Piece& piece, const PieceMatches& matches);
  void write_records(const PieceMatches& matches, std::int64_t taken);
  void report_corruption(const Piece& piece, const PieceMatches& matches);
  void warn_of_hidden_records();
  void warn_of_csv_limits();
  void warn_of_undecoded_records();

  const FindRequest& request_;
  cli::Session& session_;
  Progress& progress_;
  SegmentExtract extract_;
  std::int64_t found_ = 0;
  std::int64_t deleted_ = 0;
  std::int64_t uncommitted_ = 0;
  std::int64_t binary_keys_ = 0;
  std::int64_t binary_values_ = 0;
  std::int64_t with_headers_ = 0;
  UndecodedRecords unsearched_;
  UndecodedRecords undecoded_;
  ByteCount corrupt_{0};
  bool has_heading_ = false;
  bool has_failed_ = false;
  std::optional<Error> error_;
};

}  // namespace cordwood::offline
