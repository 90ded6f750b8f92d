// The randomized simulation; see tests/simulation/README.md.
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

#include "../../seeds.h"
#include "run.h"

namespace cordwood::broker::simulation::randomized::simulation_test {
namespace {

constexpr std::uint64_t kParts = 4;
constexpr std::uint64_t kShortSeedsPerPart = 50;
constexpr std::uint64_t kShortDiskSeedsPerPart = 10;
constexpr std::uint64_t kShortTieredSeedsPerPart = 8;
constexpr int kMaxReportedFailures = 5;
// Each kind of run has kSeedsPerKind seeds, of which all but the first kFirstLongSeed are long.
constexpr std::uint64_t kSeedsPerKind = kFirstDiskSeed;
constexpr std::uint64_t kLongSeedsPerKind = kSeedsPerKind - kFirstLongSeed;
constexpr int kMaxSeedsForRareEvents = 5'000;

bool passes(std::uint64_t seed, Coverage& coverage) {
  // Before the run, because a failed CHECK ends the process.
  std::cerr << "seed " << seed << '\r';
  const RunResult result = run_seed(seed);
  for (const auto& [event, count] : result.coverage) coverage[event] += count;
  if (result.violation) ADD_FAILURE() << result.report;
  return !result.violation;
}

// Runs the seeds from `first` to `last` inclusive.
void run_seeds(std::uint64_t first, std::uint64_t last, Coverage& coverage) {
  int failures = 0;
  for (std::uint64_t seed = first; seed <= last && failures < kMaxReportedFailures; ++seed) {
    if (!passes(seed, coverage)) ++failures;
  }
  std::cerr << fmt::format("seeds {} to {}: {}\n", first, last, coverage);
}

// Maps any number to a long seed of the kind that begins at `first_of_kind`. Such a seed maps to itself.
constexpr std::uint64_t long_seed(std::uint64_t first_of_kind, std::uint64_t number) {
  const std::uint64_t first = first_of_kind + kFirstLongSeed;
  return first + (number + kLongSeedsPerKind - first % kLongSeedsPerKind) % kLongSeedsPerKind;
}
static_assert(long_seed(0, 7'241) == 7'241 && long_seed(kFirstDiskSeed, 199'999) == 199'999);
static_assert(long_seed(kFirstDiskSeed, 200'000) == 101'000);

// Runs the seeds that tests/seeds.h chooses, of which none is fixed. Each kind uses another part, and so another shard.
void run_new_seeds(std::string_view name, std::uint64_t first_of_kind, std::uint64_t part,
                   const std::vector<std::string>& expected_events) {
  if (part != first_of_kind / kSeedsPerKind) return;
  Coverage coverage;
  int count = 0;
  Seeds seeds(name);
  for (; seeds.next(); ++count) {
    if (!passes(long_seed(first_of_kind, seeds.current()), coverage)) return;
  }
  if (!Seeds::has_budget() || testing::Test::HasFailure()) return;
  // A slow machine may spend its budget before a rare event has occurred.
  std::uint64_t number = seeds.current();
  for (const std::string& event : expected_events) {
    for (; coverage[event] == 0 && count < kMaxSeedsForRareEvents; ++count) {
      if (!passes(long_seed(first_of_kind, ++number), coverage)) return;
    }
    EXPECT_GT(coverage[event], 0) << event;
  }
  std::cerr << fmt::format("{} long seeds: {}\n", count, coverage);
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
  run_new_seeds("simulation.network", 0, GetParam(), {});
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
  run_new_seeds("simulation.disks", kFirstDiskSeed, GetParam(),
                {"zeroed blocks", "missing directories", "unreadable blocks", "damaged checkpoints",
                 "damaged indexes and snapshots", "faults in a second replica", "stale backups", "full disks",
                 "read errors", "write errors", "copied logs", "offline tools", "operator commands"});
}

TEST_P(RandomDiskFaults, CostASingleNodeOnlyWhatTheyDestroy) {
  Coverage coverage;
  const std::uint64_t first = kFirstSingleNodeSeed + GetParam() * kShortDiskSeedsPerPart;
  run_seeds(first, first + kShortDiskSeedsPerPart - 1, coverage);
  for (const char* event : {"acknowledged batches", "committed transactions", "damaged indexes and snapshots"}) {
    EXPECT_GT(coverage[event], 0) << event;
  }
  run_new_seeds("simulation.single_node", kFirstSingleNodeSeed, GetParam(),
                {"flipped bits", "zeroed blocks", "shortened segments", "missing segments", "power cuts", "full disks",
                 "read errors", "write errors", "offline tools", "reports of the scrubber"});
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
  run_new_seeds("simulation.tiered", kFirstTieredSeed, GetParam(),
                {"remote reads", "failed remote reads", "deleted attempts", "periods of remote retention",
                 "periods of store errors", "corrupt store reads", "store outages", "stalled store calls", "kills",
                 "power cuts", "wiped disks", "removed replicas", "record deletions", "missing segments",
                 "copied ranges", "ranges copied from the store"});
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
