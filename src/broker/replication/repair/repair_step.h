// One attempt to improve a held log: it gathers the facts, and applies what storage::recovery::plan() decides.
//
// An attempt changes the log once or not at all. The functions run on the repair loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/replication/repair/peer_client.h"
#include "storage/plan/plan.h"
#include "storage/repair/held_log.h"

namespace cordwood::broker {

struct RepairOutcome {
  enum class Kind : std::uint8_t {
    repaired,
    lost,            // The log has changed, and lacks records that it once had.
    must_wait,       // for another replica
    needs_operator,  // All have responded.
  };
  Kind kind = Kind::repaired;
  std::string text;              // what was done, or why nothing was; empty if there is nothing to report
  ByteCount bytes;               // that were copied
  bool names_remedy = false;     // the text says what to do, and `recover-partition` would not help
  bool has_failed_read = false;  // a peer stopped responding during the attempt
};

struct RepairStep {
  PeerClient& client;
  std::shared_ptr<storage::HeldLog> log;
  PeerSurvey peers;
  storage::recovery::Facts facts;  // Only those about the partition are set.
  // Without a hole, the log is stale or short.
  std::optional<storage::Hole> hole;
  std::optional<remote_log::TopicIdPartition> tiered;  // set if the partition is
  std::optional<ByteVector> producer_snapshot;         // at the start of a hole before the first segment
  bool follows_failed_read = false;                    // in the previous attempt
  // It runs once, perhaps before the function returns. It gets an error if the log's own disk has failed.
  std::function<void(Result<RepairOutcome>)> done;
};

void attempt_repair(RepairStep step);

// Narrows a hole before the first segment of a tiered log to the part that is not in remote storage, and repairs that.
void repair_tiered_head(RepairStep step);

// How the copy of a whole log has ended. The log is unchanged unless `outcome` is set.
struct Replacement {
  std::optional<RepairOutcome> outcome;
  std::optional<Error> peer_failure;  // Without it, the copy has met a hole.
};
// `step` and `peer` must stay valid until `done` has run.
void replace_log(const RepairStep& step, const PeerReplica& peer, storage::recovery::OldLog old_log,
                 std::function<void(Result<Replacement>)> done);

}  // namespace cordwood::broker
