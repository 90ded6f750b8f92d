// What the clients of one run sent and saw, and the invariants that it must satisfy.
//
// Every batch that any client or replica has shown as committed goes into a ledger. Two different batches at one offset
// are a violation at once. The other invariants are checked against the complete ledger at the end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "broker/simulation/requests.h"
#include "protocol/messages/fetch.h"

namespace cordwood::broker::simulation::randomized {

enum class Invariant : std::uint8_t {
  acknowledged_is_kept,
  written_once_and_in_order,
  visible_is_final,
  only_committed_is_read,
  transactions_are_atomic,
  offsets_never_go_back,
  candidates_are_complete,
  replicas_are_identical,
  errors_are_expected,
  cluster_recovers,
};
const char* to_string(Invariant invariant);
inline void PrintTo(Invariant invariant, std::ostream* out) {
  *out << to_string(invariant);
}

struct Violation {
  Invariant invariant = Invariant::cluster_recovers;
  std::string detail;
};

using WriteId = std::size_t;
using TransactionId = std::size_t;

// One batch. Its records' values start with its id.
struct Write {
  TopicPartition partition;
  std::string producer;
  bool is_idempotent = true;
  std::optional<TransactionId> transaction;
  std::optional<Offset> acknowledged_at;  // with acks=all
};

struct Transaction {
  std::string producer;
  std::vector<WriteId> writes;
  bool commits_offset = false;  // It commits its own id as the offset of a group named like the producer.
  bool is_commit_requested = false;
  bool is_commit_acknowledged = false;
};

class History {
 public:
  // Keeps the first violation.
  void violated(Invariant invariant, std::string detail);
  const std::optional<Violation>& violation() const { return violation_; }

  WriteId add_write(Write write);
  void acknowledged(WriteId write, Offset base_offset, std::int32_t records);
  TransactionId add_transaction(std::string producer);
  Transaction& transaction(TransactionId id) { return transactions_.at(id); }

  // Takes in a consumer's successful fetch, and returns the consumer's next offset.
  Offset fetched(const TopicPartition& partition, NodeId broker, Offset from, Isolation isolation,
                 const protocol::FetchResponse::Partition& response);
  // Adds whole batches to the ledger. Returns the offset after the last one, or `from` if there is none.
  Offset observed(const TopicPartition& partition, NodeId broker, Offset from, BytesView batches);

  // Some client has been told that all offsets below this one are committed.
  Offset committed_end(const TopicPartition& partition) { return partitions_[partition].committed_end; }
  // The highest offset that DeleteRecords may be given. Readers have seen all records below it, and every idempotent
  // producer keeps its last acknowledged batch, without which no broker could recognize a retry.
  Offset deletable_end(const TopicPartition& partition);
  void deletion_requested(const TopicPartition& partition, Offset end);
  // Counts the leading batches whose timestamps are before `time` as requested for deletion.
  void retention_may_delete(const TopicPartition& partition, TimestampMs time);
  Offset requested_start(const TopicPartition& partition) { return partitions_[partition].requested_start; }
  Offset requested_log_start(const TopicPartition& partition) { return partitions_[partition].requested_start; }

  struct Totals {
    std::int64_t acknowledged = 0;
    std::int64_t committed_transactions = 0;
    std::int64_t aborted_transactions = 0;
  };
  // Call this once, when the ledger holds the final logs. `group_offsets` has the final offset of each transactional
  // producer's group, or -1.
  Totals check(const std::map<std::string, std::int64_t>& group_offsets);

 private:
  struct CommittedRead {
    NodeId broker;
    Offset from;
    Offset end;
    std::vector<Offset> delivered;
  };
  struct PartitionHistory {
    std::map<Offset, ByteVector> ledger;
    Offset gapless_end;  // of the ledger
    Offset committed_end;
    Offset requested_start;
    std::map<std::string, Offset> last_acknowledged;  // by idempotent producer
    std::vector<CommittedRead> committed_reads;
  };
  // Where a write ended up.
  struct Placement {
    Offset base_offset;
    Offset next_offset;
    std::optional<Offset> marker;
    bool is_visible = false;  // to read_committed consumers
  };
  using Placements = std::map<WriteId, Placement>;

  std::string describe(WriteId id) const;
  std::string describe(const ByteVector& batch) const;
  void place_writes(const TopicPartition& partition, Placements& placements);
  void check_acknowledged(const Placements& placements, Totals& totals);
  void check_committed_reads(const TopicPartition& partition, const Placements& placements);
  void check_transactions(const Placements& placements, const std::map<std::string, std::int64_t>& group_offsets,
                          Totals& totals);

  std::optional<Violation> violation_;
  std::vector<Write> writes_;
  std::vector<Transaction> transactions_;
  std::map<TopicPartition, PartitionHistory> partitions_;
};

}  // namespace cordwood::broker::simulation::randomized
