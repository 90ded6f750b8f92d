// Ends the transactions in doubt (replication/leader/in_doubt_transactions.h) that no coordinator will end.
//
// It works in rounds, for as long as a partition that this broker leads has a transaction in doubt:
//  1. It requests the states of their producers from all brokers. After an ordinary failover, that is all.
//  2. It reads __transaction_state for those that no broker has in progress.
//  3. It writes the markers that each Inquiry decides on, and logs them.
// Thread safety: safe for all threads. The rounds run on one lane of the I/O pool, which must stop before this is
// destroyed.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "broker/metadata/image_delta.h"
#include "broker/transactions/in_doubt/coordinator_reader.h"
#include "broker/transactions/in_doubt/inquiry.h"

namespace cordwood::broker::transactions {

class InDoubtResolver {
 public:
  // `markers` writes to this broker's partitions.
  InDoubtResolver(const CoordinatorReader::Dependencies& dependencies, MarkerChannel& markers)
      : deps_(dependencies), markers_(markers), reader_(dependencies, this) {}

  // Call one of these after a partition has entered the partition table or changed its leader. They do not block.
  void watch(const TopicPartition& name);
  void watch_all();
  void apply(const metadata::ImageChange& change);

  // Starts no further round.
  void disable() { is_disabled_ = true; }

 private:
  // What the rounds remember about one transaction.
  struct Progress {
    explicit Progress(MonotonicNs now) : in_doubt_since(now), last_listed(now) {}

    MonotonicNs in_doubt_since;
    MonotonicNs last_listed;  // or the last time that a broker did not respond
    std::atomic<bool> is_writing = false;
    std::optional<Offset> reported_last_offset;
    bool has_warned = false;
  };
  struct Case {
    std::shared_ptr<Partition> partition;
    std::int32_t leader_epoch = -1;
    Inquiry inquiry;
    std::shared_ptr<Progress> progress;
    std::optional<PartitionId> state_partition = std::nullopt;  // absent if no broker lists the producer
    protocol::ErrorCode read_error = protocol::ErrorCode::NONE;
  };

  void doubt_all();
  void add(const TopicPartition& name);
  void schedule_round(DurationMs delay);
  void start_round();
  void collect_cases();
  void note_state(const TransactionView& view);
  void choose_logs();
  bool needs_log(const Case& each, bool is_every_log_led) const;
  void read_next_log();
  void note_record(const Transaction& value);
  void conclude(const Case& each);
  void write_marker(const Case& each);

  const CoordinatorReader::Dependencies deps_;
  MarkerChannel& markers_;
  CoordinatorReader reader_;
  std::atomic<bool> is_disabled_ = false;

  // Only the lane uses the rest.
  std::map<TopicPartition, std::map<Offset, std::shared_ptr<Progress>>> watched_;  // by first offset
  DurationMs backoff_;
  std::uint64_t last_schedule_ = 0;  // Earlier timers do nothing.
  bool is_in_round_ = false;

  // Of the current round.
  std::multimap<ProducerId, Case> cases_;
  std::size_t awaited_brokers_ = 0;
  bool have_all_responded_ = true;
  std::set<PartitionId> unread_logs_;
};

}  // namespace cordwood::broker::transactions
