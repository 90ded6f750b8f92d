#include "broker/replication/partition_warnings.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace cordwood::broker {

bool PartitionWarnings::Tally::may_name_next() {
  const bool has_room = named < kMaxNamed;
  ++(has_room ? named : unnamed);
  return has_room;
}

void PartitionWarnings::check_open_transactions(const storage::PartitionLog& log) {
  std::vector<storage::ProducerEntry> open = log.active_producers();
  std::erase_if(open, [](const storage::ProducerEntry& producer) { return !producer.current_txn_first_offset; });
  if (open.empty() || !open_transactions_.may_name_next()) return;
  const auto first = std::ranges::min_element(open, {}, &storage::ProducerEntry::current_txn_first_offset);
  const Offset first_offset = *first->current_txn_first_offset;
  const std::string others = open.size() > 1 ? fmt::format(" (and {} later ones)", open.size() - 1) : "";
  logger_.info(
      "{} has an open transaction of producer {} from offset {}{}. Consumers with isolation.level=read_committed "
      "wait at offset {} until it ends. If it outlasts its timeout, use kafka-transactions find-hanging and abort",
      log.partition().to_string(), first->producer_id, first_offset, others,
      std::max(first_offset, log.log_start_offset()));
}

void PartitionWarnings::report_lost_log(const TopicPartition& partition, const storage::LogManager::LostLog& lost) {
  if (!lost_logs_.may_name_next()) return;
  logger_.warn(
      "{} had records up to offset {} according to the checkpoints, but its directory is missing from {}. It starts "
      "again empty at offset 0, so offsets will be reused. If you have a copy, stop the broker and put it back before "
      "producers write to the partition",
      partition.to_string(), lost.end_offset, lost.log_directory);
}

void PartitionWarnings::report_withheld_log(const TopicPartition& partition) {
  if (!withheld_logs_.may_name_next()) return;
  logger_.error(
      "{0} is offline on this broker: its log is lost and no other replica leads it. An empty leader would make the "
      "other replicas delete their records. The log is copied as soon as another replica leads; if none is in the ISR, "
      "run kafka-leader-election --election-type unclean. To give up all records instead, stop this broker and create "
      "an empty directory {0} in a log directory",
      partition.to_string());
}

void PartitionWarnings::summarize() {
  if (const std::size_t count = std::exchange(withheld_logs_.unnamed, 0); count > 0) {
    logger_.error("{} more partitions have lost their log and stay offline until another replica leads them", count);
  }
  if (const std::size_t count = std::exchange(open_transactions_.unnamed, 0); count > 0) {
    logger_.info("{} more partitions have an open transaction", count);
  }
  if (const std::size_t count = std::exchange(lost_logs_.unnamed, 0); count > 0) {
    logger_.warn("{} more partitions had records, are missing, and start again empty at offset 0", count);
  }
}

}  // namespace cordwood::broker
