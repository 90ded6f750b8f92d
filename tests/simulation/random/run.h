// One run of the randomized simulation: form a cluster, apply load and faults, heal, and check the history.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "planted_bugs.h"
#include "world.h"

namespace cordwood::broker::simulation::randomized {

// Seeds from this one on inject faults for four times as long.
inline constexpr std::uint64_t kFirstLongSeed = 1'000;
// Seeds from this one on also damage disks. The first kFirstLongSeed of them are short.
inline constexpr std::uint64_t kFirstDiskSeed = 100'000;
// The same for a single node.
inline constexpr std::uint64_t kFirstSingleNodeSeed = 200'000;
// Seeds from this one on have a tiered topic. Some of them have a single node, and some damage disks.
inline constexpr std::uint64_t kFirstTieredSeed = 300'000;

struct RunResult {
  std::optional<Violation> violation;
  std::string report;  // of a violation: the seed, the faults and elections, and the replicas' offsets
  Coverage coverage;
  std::uint64_t digest = 0;  // Scheduler::digest()
};

RunResult run_seed(std::uint64_t seed, PlantedBug bug = PlantedBug::none);

}  // namespace cordwood::broker::simulation::randomized
