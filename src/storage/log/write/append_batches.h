// The batches of one append, and the decisions about them that need neither a lock nor I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "record/batch.h"
#include "storage/log/partition_log.h"
#include "storage/producer/pending_verifications.h"
#include "storage/producer/producer_state.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/roll_rules.h"

namespace cordwood::storage {

struct BatchToAppend {
  BatchInfo info;              // without its position, which is not known yet
  record::BatchHeader header;  // only for magic 2
  BytesView bytes;

  bool is_control() const { return info.magic == 2 && header.is_control(); }
  bool has_producer_id() const { return info.magic == 2 && header.has_producer_id(); }
};

// Writes the offsets and the leader epoch into the header of a validated batch.
BatchToAppend stamp_batch(MutableBytesView batch, Offset base_offset, LeaderEpoch leader_epoch);

struct ReplicatedBatches {
  std::vector<BatchToAppend> batches;
  BytesView bytes;             // of `batches`
  bool is_valid = true;        // false if a batch is corrupt or the offsets do not ascend
  std::optional<Error> error;  // of the corrupt batch

  // Drops the batches after the first `count`.
  void keep_first(std::size_t count);
};
// Splits and checks batches that already have offsets. An incomplete last batch is left out without an error. If the
// result is not valid, it has the leading batches that are beyond doubt.
ReplicatedBatches split_replicated_batches(BytesView bytes);

// How many of the leading `batches` can be written together: they have one leader epoch and need no roll between them.
// It is at least one. `active` is the segment that the first batch goes to, unless that batch rolls.
std::size_t count_replicated_run(RollCandidate active, std::span<const BatchToAppend> batches, const LogConfig& config,
                                 TimestampMs now);

// Why the rules for idempotent and transactional producers do not let an append be written.
struct ProducerRejection {
  AppendFault fault = AppendFault::none;
  std::optional<CachedBatch> duplicate_of;  // If set, there is no fault: the batch is in the log already.
};
std::optional<ProducerRejection> check_producers(const ProducerState& producers, std::span<const BatchToAppend> batches,
                                                 AppendOrigin origin, const TransactionRules& rules);
// check_producers() for a leader's batch to which `verifications` applies.
std::optional<ProducerRejection> check_verified_producer(const ProducerState& producers,
                                                         const PendingVerifications& verifications,
                                                         const BatchToAppend& batch, AppendOrigin origin,
                                                         const TransactionRules& rules);

// How many entries the batches may add to the transaction index: one for each marker that aborts an open transaction.
std::int64_t count_aborts(const ProducerState& producers, std::span<const BatchToAppend> batches);

// Collects a leader's batches for a single write.
//
// Each batch is checked against the log as the batches before it will leave it. A batch that would roll, is rejected,
// is a duplicate or is a marker ends the run and is appended alone. So every batch gets the result that it would get
// without the others. The references must stay valid and unchanged while this object is used.
class GatheredRun {
 public:
  GatheredRun(const RollCandidate& active, Offset log_end, const LogConfig& config, const ProducerState& producers,
              TimestampMs now);

  // Makes space for `count` batches, or for as many as one run can hold.
  void reserve(std::size_t count);
  // Stamps the batch. Returns false if it cannot join the run, which must not be extended after that.
  bool add(MutableBytesView batch, LeaderEpoch leader_epoch, AppendOrigin origin);
  // Pass the result to keep_spare() when done.
  std::vector<BatchToAppend> take() && { return std::move(batches_); }

 private:
  bool is_accepted_from_producer(const BatchToAppend& batch, AppendOrigin origin) const;

  RollCandidate active_;
  Offset next_offset_;
  const LogConfig& config_;
  const ProducerState& producers_;
  const TimestampMs now_;
  std::vector<BatchToAppend> batches_;
};

}  // namespace cordwood::storage
