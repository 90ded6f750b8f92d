// broker/replication/partition_warnings.h — warns about what a start finds in partitions that clients would otherwise
// meet unaware.
//
// Each kind of warning names at most kMaxNamed partitions. The rest are counted, and summarize() logs their number.
// Thread safety: one thread at a time.
#pragma once

#include <cstddef>

#include "base/log.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {

class PartitionWarnings {
 public:
  static constexpr std::size_t kMaxNamed = 100;

  explicit PartitionWarnings(Logger& logger) : logger_(logger) {}

  // Logs the earliest open transaction of the log as information. Usually its coordinator ends it soon.
  void check_open_transactions(const storage::PartitionLog& log);
  // Warns that an empty log has taken the place of one that had records.
  void report_lost_log(const TopicPartition& partition, const storage::LogManager::LostLog& lost);
  // Reports that a lost log of a replicated partition is not replaced by an empty one yet.
  void report_withheld_log(const TopicPartition& partition);
  // Logs how many partitions were not named since the last call.
  void summarize();

 private:
  struct Tally {
    std::size_t named = 0;
    std::size_t unnamed = 0;
    bool may_name_next();
  };

  Logger& logger_;
  Tally open_transactions_;
  Tally lost_logs_;
  Tally withheld_logs_;
};

}  // namespace cordwood::broker
