// What `verify` learns about the next start from looking at all directories of a broker together: the findings of the
// preflight check and of a trial start, missing partitions, and open transactions.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "broker/config.h"
#include "broker/preflight/finding.h"
#include "command/session.h"
#include "offline/check/missing_records.h"
#include "storage/check/partition_check.h"
#include "storage/log/partition_log.h"

namespace cordwood::offline {

struct StartForecast {
  broker::preflight::Findings findings;
  std::vector<MissingRecords> missing_partitions;
  // For each partition directory that the trial start opened: one note per open transaction.
  std::map<io::Path, broker::preflight::Findings> open_transactions;
  // Partition directories whose topic the metadata log knows as not compacted.
  std::set<io::Path> gapless_logs;
};

// The directories in each of `lists` are started together, like the log.dirs of one broker. Different lists are joined
// if they belong to the same broker. A directory that is in use only gets the preflight check.
StartForecast forecast_start(cli::Session& session, std::span<const std::vector<io::Path>> lists,
                             const broker::Config& settings);

// Opens a single log as a start would, with all changes kept in memory, and passes it to `visit`. Does nothing for the
// metadata log or if the log cannot be opened.
void with_trial_log(cli::Session& session, const io::Path& partition_dir, const storage::CheckContext& context,
                    const std::function<void(const storage::PartitionLog&)>& visit);

// Returns one note per open transaction of a log that it opens with with_trial_log().
broker::preflight::Findings find_open_transactions(cli::Session& session, const io::Path& partition_dir,
                                                   const storage::CheckContext& context);

// Returns the finding as one line of text, or as a line of JSON with the fields of verify's other findings.
std::string finding_as_text(const broker::preflight::Finding& finding);
// A finding that rejects the start always has the weight "damage".
std::string finding_as_json(const broker::preflight::Finding& finding, bool is_damage = false);

}  // namespace cordwood::offline
