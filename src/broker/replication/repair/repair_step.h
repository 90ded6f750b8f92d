// One attempt to improve a held log with what the other replicas have. The functions run on the repair loop.
//
// Each attempt changes the log once or not at all. `done` runs once, perhaps before the function returns. It gets an
// error if the log's own disk has failed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/replication/repair/peer_client.h"
#include "storage/repair/held_log.h"

namespace cordwood::broker {

struct RepairOutcome {
  enum class Kind : std::uint8_t {
    repaired,
    lost,            // The log has changed, and lacks records that it once had.
    must_wait,       // for a replica that does not respond
    needs_operator,  // All have responded.
  };
  Kind kind = Kind::repaired;
  std::string text;           // what was done, or why nothing was; empty if there is nothing to report
  ByteCount bytes;            // that were copied
  bool names_remedy = false;  // the text says what to do, and the operator's command would not help
};

struct RepairStep {
  io::FileSystem& fs;
  PeerClient& client;
  std::shared_ptr<storage::HeldLog> log;
  PeerSurvey peers;
  bool has_leader = false;  // other than this broker, whether it responded or not
  bool is_compacted = false;
  bool accepts_loss = false;                           // the replicas that did not respond count as having nothing
  bool is_impatient = false;                           // they also do for a log that is only unproven
  bool counts_as_complete = false;                     // for the controller
  bool has_diverged = false;                           // see mark_diverged_logs()
  std::optional<remote_log::TopicIdPartition> tiered;  // set if the partition is
  std::function<void(Result<RepairOutcome>)> done;

  bool has_heard_all() const { return peers.silence.empty() || accepts_loss; }
};

// Fills a hole whose `to` is set. It cuts the log there instead if the rest was never committed.
void fill_hole(RepairStep step, const storage::Hole& hole);
// The same for a hole before the first segment, with the producer snapshot at its start.
void fill_head(RepairStep step, const storage::Hole& hole, ByteVector producer_snapshot);
// Deals with a hole before the first segment of a tiered log. Only the part that is not in remote storage is a fault.
void repair_tiered_head(RepairStep step, const storage::Hole& hole);
// Accepts the leader epochs of a hole that has `whole_until`, or calls `otherwise` if they are corrupt.
void confirm_epochs(RepairStep step, const storage::Hole& hole, std::function<void(RepairStep)> otherwise);
// Removes the hole and all that follows it. It needs no peer.
Result<RepairOutcome> cut_at_hole(io::FileSystem& fs, storage::HeldLog& log, const storage::Hole& hole);
// Marks the logs, ours among them, that are known to end with records which were never committed. The leader epoch of
// the last batch does not show that: a later leader may have committed older records without writing one of its own.
void mark_diverged_logs(RepairStep step, std::function<void(RepairStep)> then);
// Replaces the whole log by that of the leader or, without one, of another replica. If that one is shorter, our
// last batches are kept. It calls `otherwise` if there is none that can be read to its end.
void refill_log(RepairStep step, const std::function<void(const RepairStep&)>& otherwise);
// Makes a short log as good as the best one of all replicas, and then declares it complete.
void complete_log(RepairStep step);

}  // namespace cordwood::broker
