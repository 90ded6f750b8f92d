// Decides what happens to a faulty log. The rules and the table are in docs/contributing/internals/recovery-plan.md.
//
// plan() returns one step. The caller carries it out, adds the result to the facts, and calls plan() again, until a
// step ends the attempt. Facts that cost a read are supplied on request. The function is pure.
#pragma once

#include <cstddef>
#include <cstdint>

#include "storage/plan/facts.h"

namespace cordwood::storage::recovery {

enum class Action : std::uint8_t {
  // --- requests for facts ---
  read,               // Add the Sample of `copy` at `offset`.
  find_transactions,  // Set Progress::hides_outcome.
  // --- steps that move the cursor ---
  copy,            // Take the next batch of `copy`.
  skip_deleted,    // The log start moves to `offset`.
  skip_compacted,  // Compaction has removed the records up to `offset`.
  accept_gap,      // The records up to `offset` are lost.
  // --- steps that end the attempt ---
  commit,   // Install what was copied. At the end of the log, records were committed up to `offset`.
  keep,     // The log stays as it is.
  replace,  // Copy all of `copy`. If it has a hole, set its is_incomplete and start again.
  cut,      // Save everything from the missing range on, and remove it.
  wait,
};

// The record that waiting protects.
enum class WaitReason : std::uint8_t {
  silent_peer,      // A replica that does not respond may have it.
  no_leader,        // Only a replica that must lead guesses or gives up. The partition does not wait for this one.
  corrupt_peer,     // `copy` has later records, and may be repairing those before them.
  remote_record,    // `copy` has it in remote storage, where it cannot be found.
  flushed_records,  // The records up to `offset` were on a disk, so a backup or the right volume may have them.
  rival_batches,    // The peers have different batches, and either may be the committed one.
  unknown_outcome,  // Without it, an aborted transaction could pass for committed.
};

// What a replacement does with our batches.
enum class OldLog : std::uint8_t {
  is_covered,
  is_obsolete,  // They are all deleted or remote, so the copy may also end at a hole.
  must_be_saved,
  goes_on,  // Those after the end of the copy stay.
};

struct Step {
  Action action = Action::wait;
  std::size_t copy = kOurs;
  Offset offset;
  WaitReason reason = WaitReason::silent_peer;
  OldLog old_log = OldLog::is_covered;
  bool is_identical = false;  // for a commit or a gap: the result is what a peer has
};

Step plan(const Facts& facts);

// Moves the cursor past a step that copies or skips. `bytes` is the size of the batch that was copied.
void advance(Facts& facts, const Step& step, ByteCount bytes = {});

}  // namespace cordwood::storage::recovery
