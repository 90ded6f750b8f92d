// The randomized simulation; see tests/simulation/README.md.
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <iostream>
#include <string>

#include "run.h"

namespace cordwood::broker::simulation::randomized::simulation_test {
namespace {

constexpr std::uint64_t kParts = 4;
constexpr std::uint64_t kShortSeedsPerPart = 50;
constexpr std::uint64_t kLongSeedsPerPart = 2'500;
constexpr std::uint64_t kShortDiskSeedsPerPart = 10;
constexpr std::uint64_t kLongDiskSeedsPerPart = 1'250;
constexpr std::uint64_t kLongSingleNodeSeedsPerPart = 250;
constexpr std::uint64_t kShortTieredSeedsPerPart = 8;
constexpr std::uint64_t kLongTieredSeedsPerPart = 500;
constexpr int kMaxReportedFailures = 5;

// Runs the seeds from `first` to `last` inclusive.
void run_seeds(std::uint64_t first, std::uint64_t last, Coverage& coverage) {
  int failures = 0;
  for (std::uint64_t seed = first; seed <= last && failures < kMaxReportedFailures; ++seed) {
    // Before the run, because a failed CHECK ends the process.
    std::cerr << "seed " << seed << '\r';
    const RunResult result = run_seed(seed);
    for (const auto& [event, count] : result.coverage) coverage[event] += count;
    if (!result.violation) continue;
    ++failures;
    ADD_FAILURE() << result.report;
  }
  std::cerr << fmt::format("seeds {} to {}: {}\n", first, last, coverage);
}

class RandomFaults : public testing::TestWithParam<std::uint64_t> {};

TEST_P(RandomFaults, KeepEveryInvariant) {
  Coverage coverage;
  const std::uint64_t first = 1 + GetParam() * kShortSeedsPerPart;
  run_seeds(first, first + kShortSeedsPerPart - 1, coverage);
  for (const char* event : {"acknowledged batches",
                            "committed transactions",
                            "aborted transactions",
                            "offset commits",
                            "reads from followers",
                            "truncations",
                            "elections",
                            "elections from the ELR",
                            "ISR shrinks",
                            "ISR expansions",
                            "removed replicas",
                            "record deletions",
                            "kills",
                            "power cuts",
                            "wiped disks",
                            "crashes at a disk write",
                            "controlled restarts",
                            "controller restarts",
                            "freezes",
                            "isolated brokers",
                            "slow links"}) {
    EXPECT_GT(coverage[event], 0) << event;
  }
  if (std::getenv("CORDWOOD_LONG") == nullptr) return;
  const std::uint64_t first_long = kFirstLongSeed + GetParam() * kLongSeedsPerPart;
  run_seeds(first_long, first_long + kLongSeedsPerPart - 1, coverage);
}

INSTANTIATE_TEST_SUITE_P(Part, RandomFaults, testing::Range<std::uint64_t>(0, kParts));

class RandomDiskFaults : public testing::TestWithParam<std::uint64_t> {};

TEST_P(RandomDiskFaults, LoseNoRecord) {
  Coverage coverage;
  const std::uint64_t first = kFirstDiskSeed + GetParam() * kShortDiskSeedsPerPart;
  run_seeds(first, first + kShortDiskSeedsPerPart - 1, coverage);
  for (const char* event : {"flipped bits", "shortened segments", "missing segments", "copied ranges", "tombstones"}) {
    EXPECT_GT(coverage[event], 0) << event;
  }
  if (std::getenv("CORDWOOD_LONG") == nullptr) return;
  const std::uint64_t first_long = kFirstDiskSeed + kFirstLongSeed + GetParam() * kLongDiskSeedsPerPart;
  run_seeds(first_long, first_long + kLongDiskSeedsPerPart - 1, coverage);
  for (const char* event :
       {"zeroed blocks", "missing directories", "unreadable blocks", "damaged checkpoints",
        "damaged indexes and snapshots", "faults in a second replica", "stale backups", "full disks", "read errors",
        "write errors", "copied logs", "offline tools", "operator commands"}) {
    EXPECT_GT(coverage[event], 0) << event;
  }
}

TEST_P(RandomDiskFaults, CostASingleNodeOnlyWhatTheyDestroy) {
  Coverage coverage;
  const std::uint64_t first = kFirstSingleNodeSeed + GetParam() * kShortDiskSeedsPerPart;
  run_seeds(first, first + kShortDiskSeedsPerPart - 1, coverage);
  for (const char* event : {"acknowledged batches", "committed transactions", "damaged indexes and snapshots"}) {
    EXPECT_GT(coverage[event], 0) << event;
  }
  if (std::getenv("CORDWOOD_LONG") == nullptr) return;
  const std::uint64_t first_long = kFirstSingleNodeSeed + kFirstLongSeed + GetParam() * kLongSingleNodeSeedsPerPart;
  run_seeds(first_long, first_long + kLongSingleNodeSeedsPerPart - 1, coverage);
  for (const char* event : {"flipped bits", "zeroed blocks", "shortened segments", "missing segments", "power cuts",
                            "full disks", "read errors", "write errors", "offline tools", "reports of the scrubber"}) {
    EXPECT_GT(coverage[event], 0) << event;
  }
}

INSTANTIATE_TEST_SUITE_P(Part, RandomDiskFaults, testing::Range<std::uint64_t>(0, kParts));

class RandomTieringFaults : public testing::TestWithParam<std::uint64_t> {};

TEST_P(RandomTieringFaults, KeepEveryRecordInSomeTier) {
  Coverage coverage;
  const std::uint64_t first = kFirstTieredSeed + GetParam() * kShortTieredSeedsPerPart;
  run_seeds(first, first + kShortTieredSeedsPerPart - 1, coverage);
  for (const char* event : {"uploads", "inspections of a tiered replica", "committed remote reads", "remote starts",
                            "deleted remote segments", "store faults", "elections", "aborted transactions"}) {
    EXPECT_GT(coverage[event], 0) << event;
  }
  if (std::getenv("CORDWOOD_LONG") == nullptr) return;
  const std::uint64_t first_long = kFirstTieredSeed + kFirstLongSeed + GetParam() * kLongTieredSeedsPerPart;
  run_seeds(first_long, first_long + kLongTieredSeedsPerPart - 1, coverage);
  for (const char* event : {"remote reads", "failed remote reads", "deleted attempts", "periods of remote retention",
                            "periods of store errors", "corrupt store reads", "store outages", "stalled store calls",
                            "kills", "power cuts", "wiped disks", "removed replicas", "record deletions",
                            "missing segments", "copied ranges", "ranges copied from the store"}) {
    EXPECT_GT(coverage[event], 0) << event;
  }
}

INSTANTIATE_TEST_SUITE_P(Part, RandomTieringFaults, testing::Range<std::uint64_t>(0, kParts));

TEST(Simulation, ChosenSeeds) {
  const char* chosen = std::getenv("CORDWOOD_SIMULATION_SEEDS");
  if (chosen == nullptr) GTEST_SKIP() << "set CORDWOOD_SIMULATION_SEEDS to a seed, or to a range such as 1000-1999";
  const std::string range = chosen;
  Coverage coverage;
  run_seeds(std::stoull(range), std::stoull(range.substr(range.find('-') + 1)), coverage);
}

TEST(Simulation, TheSameSeedGivesTheSameHistory) {
  const std::uint64_t first = run_seed(3).digest;
  EXPECT_NE(run_seed(4).digest, first);
  EXPECT_EQ(run_seed(3).digest, first);
  EXPECT_EQ(run_seed(kFirstDiskSeed + 1).digest, run_seed(kFirstDiskSeed + 1).digest);
  EXPECT_EQ(run_seed(kFirstSingleNodeSeed).digest, run_seed(kFirstSingleNodeSeed).digest);
  EXPECT_EQ(run_seed(kFirstTieredSeed).digest, run_seed(kFirstTieredSeed).digest);
}

// The first violation among the seeds that RandomFaults passes without the bug. A cluster that merely fails to recover
// does not count, so the search goes on.
std::optional<Invariant> first_violation(PlantedBug bug) {
  for (std::uint64_t seed = 1; seed <= kParts * kShortSeedsPerPart; ++seed) {
    const RunResult result = run_seed(seed, bug);
    if (!result.violation) continue;
    std::cerr << result.report.substr(0, result.report.find('\n') + 1);
    if (result.violation->invariant != Invariant::cluster_recovers) return result.violation->invariant;
  }
  return std::nullopt;
}

// Any invariant that means lost or changed records.
auto finds_damage() {
  return testing::Optional(testing::AnyOf(Invariant::acknowledged_is_kept, Invariant::visible_is_final,
                                          Invariant::candidates_are_complete, Invariant::replicas_are_identical));
}

TEST(PlantedBugs, TruncationThatIgnoresEpochsIsFound) {
  EXPECT_THAT(first_violation(PlantedBug::truncation_ignores_epochs), finds_damage());
}

TEST(PlantedBugs, TruncationThatGoesTooFarIsFound) {
  EXPECT_THAT(first_violation(PlantedBug::truncation_goes_too_far), finds_damage());
}

TEST(PlantedBugs, AHighWatermarkThatIgnoresAFollowerIsFound) {
  EXPECT_THAT(first_violation(PlantedBug::high_watermark_ignores_a_follower), finds_damage());
}

TEST(PlantedBugs, AHighWatermarkThatIgnoresMinIsrIsFound) {
  EXPECT_THAT(first_violation(PlantedBug::high_watermark_ignores_min_isr), finds_damage());
}

}  // namespace
}  // namespace cordwood::broker::simulation::randomized::simulation_test
