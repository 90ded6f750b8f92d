// Compares the copies of a partition for plan(), by the leader epochs of their batches.
//
// One leader writes each epoch, so two logs that have the same epoch at an offset agree up to there. Logs that differ
// have *forked*. At most one of them is the partition's history. The other was never committed, or was given up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "storage/plan/plan.h"

namespace cordwood::storage::recovery {

// One side of a fork.
struct Branch {
  std::size_t copy = kOurs;
  std::int32_t first_epoch = -1;  // Copies that have the same one are on the same side.
  std::int32_t last_epoch = -1;
  bool is_committed = false;  // Its high watermark has passed the fork.
};

class Histories {
 public:
  explicit Histories(const Facts& facts) : facts_(facts) {}

  // The first sample that was needed and is not among the facts. If there is one, no other result counts.
  const std::optional<Step>& request() const { return request_; }

  Sample sample(std::size_t copy, Offset offset);
  // Absent unless an intact batch holds the offset.
  std::optional<std::int32_t> epoch_at(std::size_t copy, Offset offset);

  // Whether the copy differs from our readable batches before `end`.
  bool forks(std::size_t copy, Offset end = kNoEnd);

  enum class Match : std::uint8_t { no, unknown, yes };
  // Whether our log had this epoch at the offset, according to its epoch file.
  Match matches_epoch_file(Offset offset, std::int32_t epoch) const;
  // The same beyond our last batch, where the file only binds a log that the controller counts on.
  Match continues_our_log(std::size_t copy, Offset offset, std::int32_t epoch) const;
  // Whether a copy that forks from our log is the partition's history.
  Match supersedes(std::size_t copy, bool is_committed, bool is_ours_committed) const;
  // The same for a fork among our readable batches.
  Match supersedes_readable_log(std::size_t copy);

  // Returns nothing if either of two branches may be the partition's history. `branches` is not empty.
  std::optional<std::size_t> choose(std::span<const Branch> branches) const;

 private:
  bool differs(std::size_t copy, Offset end);

  const Facts& facts_;
  std::optional<Step> request_;
};

}  // namespace cordwood::storage::recovery
