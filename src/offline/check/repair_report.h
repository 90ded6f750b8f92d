// Prints the findings, steps and summary of `cordwood repair`, as text or as JSON lines.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "command/session.h"
#include "datadir/rendering.h"
#include "storage/check/partition_repair.h"

namespace cordwood::offline {

// The outcome of a whole run. In a dry run, it describes what would have happened.
struct RepairTotals {
  bool is_dry_run = false;
  std::int64_t checked_partitions = 0;
  std::int64_t repaired_partitions = 0;
  std::int64_t repaired_checkpoints = 0;
  std::int64_t left_to_broker = 0;  // partitions that the broker repairs at its next start
  bool has_marked = false;          // a replica has faults in its replica-health file
  bool has_lost = false;
};

// Each entry is printed at once. Thread safety: one thread.
class RepairReport {
 public:
  enum class Format : std::uint8_t { text, json };

  // `session` must outlive the report.
  RepairReport(cli::Session& session, Format format) : session_(session), format_(format) {}

  // Adds an entry about `directory`. `fields` writes the action and its details into the JSON form.
  void add(const io::Path& directory, std::string_view text, const std::function<void(JsonLine&)>& fields);
  // Adds an entry for each corruption that the check found.
  void add_findings(const storage::PartitionRepair& plan);
  // Adds the bytes and offsets that are kept or lost, and the files that change.
  void add_plan(const storage::PartitionRepair& plan);
  void add_result(const io::Path& directory, const storage::Repaired& repaired);
  // Prints an error on stderr. It is not an entry.
  void fail(const io::Path& place, const Error& error);
  // Prints nothing in the JSON format.
  void print_summary(const RepairTotals& totals);

  bool has_failed() const { return has_failed_; }
  // All entries so far, whatever the format. The quarantine directory gets a copy.
  const std::string& json_lines() const { return json_lines_; }

 private:
  void add_segment(const storage::PartitionRepair& plan, const storage::SalvagedSegment& segment);
  void add_filler(const io::Path& directory, const std::string& file, Offset offset, const storage::AddedBatch& batch);

  cli::Session& session_;
  const Format format_;
  std::string json_lines_;
  bool has_failed_ = false;
};

}  // namespace cordwood::offline
