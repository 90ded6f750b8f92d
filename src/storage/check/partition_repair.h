// storage/check/partition_repair.h — plans the repair of one partition directory, and carries it out.
//
// Batches that can be read keep their bytes and offsets (storage/check/salvage.h has the choice); everything else in the directory
// is made anew from them by the broker's own code. The order is that of what must not be lost: copies of all that changes are
// durable in the quarantine, then hints go, then each damaged .log is replaced by a rename. A crash leaves the directory damaged or
// mended, and the next repair goes on from there.
// One thread per directory.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "base/uuid.h"
#include "io/file_system.h"
#include "storage/check/partition_check.h"
#include "storage/check/salvage.h"
#include "storage/log/partition_log.h"

namespace cordwood::storage {

struct PartitionRepair {
  TopicPartition partition;
  io::Path directory;
  PartitionCheck check;
  Salvage salvage;
  // Files that leave the directory; all but .log files are made anew where the log needs them. Names, ascending.
  std::vector<std::string> set_aside;
  std::vector<std::string> made_anew;
  // Of a cleaning that was interrupted behind its point of no return: it is brought to its end first. Names, as they are now.
  std::vector<std::string> half_done;
  // The recovery point is beyond the last batch: whole batches or files are gone, even if the rest is sound.
  bool ends_early = false;

  bool is_needed() const { return check.is_damaged() || ends_early; }
  bool loses_something() const { return !salvage.lost.empty() || !salvage.left_out.empty(); }
  // Those of salvage.segments that are written, by name.
  std::vector<std::string> written() const;
};

// What the files are like and what is to be done. Changes nothing. Errors: io, not_found.
Result<PartitionRepair> plan_repair(io::FileSystem& fs, const io::Path& directory, const TopicPartition& partition,
                                    const CheckContext& context);

struct RepairSettings {
  LogEnvironment environment;
  LogConfig config;
  Offset log_start;                 // as its checkpoint has it
  std::optional<Uuid> topic_id;     // of the metadata, for a partition.metadata that cannot be read
  // Durably copies files of the directory before they change, into a subfolder if one is named. It may be empty.
  std::function<Result<void>(std::string_view subfolder, const std::vector<std::string>& names)> quarantine;
  // What is known of the epochs of a tiered log. The local batches cannot show those of its remote records.
  std::vector<EpochEntry> earlier_epochs = {};
};

struct Repaired {
  Offset log_start;
  Offset log_end;
  PartitionCheck check;  // of what is there now
};

// Errors: io, no_space. An error before the first rename leaves the directory as it was.
Result<Repaired> carry_out(const PartitionRepair& plan, const RepairSettings& settings);

// Writes the bytes [start, end) of `from` into `to`, from position `at` on. Errors: io, no_space.
Result<void> append_range(const io::File& from, FilePosition start, FilePosition end, io::File& to, FilePosition at);

}  // namespace cordwood::storage
