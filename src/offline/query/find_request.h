// What the options of `find` ask for: which records, and in which form.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "command/options.h"
#include "command/session.h"
#include "datadir/record_filter.h"
#include "offline/query/decoded_search.h"
#include "offline/query/record_printer.h"

namespace cordwood::offline {

struct FindRequest {
  // A record must match both.
  RecordFilter filter;
  DecodedQuery decoded;
  bool committed_only = false;
  std::optional<std::int64_t> limit;

  PrintSettings print;
  bool count_only = false;
  bool as_segment = false;
  bool verbatim = false;  // control characters reach a terminal
  std::string to;         // the destination of segments

  bool prints_records() const { return !count_only && !as_segment; }
  bool prints_decoded_records() const { return prints_records() && (decoded.decodes_keys || decoded.decodes_values); }
};

// Fails with Errc::invalid for a bad value, and with Errc::limit for a regular expression that is too large.
Result<FindRequest> read_find_request(const cli::Options& options, cli::Session& session);

}  // namespace cordwood::offline
