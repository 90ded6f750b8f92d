// Chooses the seeds of a randomized test. e2e/seeds.py does the same for Python.
//
//   for (Seeds seeds("log.model", 1, 60); seeds.next();) check(seeds.current());
//
// By default a test runs its fixed seeds. With CORDWOOD_SEED=N it runs only that seed. With CORDWOOD_SEED_BUDGET=F as
// well, it runs the seeds that once failed, and then N, N + 1 and so on for F times its seconds in seeds.txt.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/source_path_testing.h"

namespace cordwood {

// Use it on the test's own thread. While it exists, each failure includes the command that repeats the current seed.
class Seeds {
 public:
  // `name` is a row of seeds.txt. The fixed seeds are the `fixed_count` from `first_fixed` on.
  explicit Seeds(std::string_view name, std::uint64_t first_fixed = 0, std::uint64_t fixed_count = 0) {
    read_row(name);
    if (!has_budget()) listed_.clear();
    if (const char* chosen = std::getenv("CORDWOOD_SEED")) {
      next_new_ = std::stoull(chosen);
    } else {
      for (std::uint64_t i = 0; i < fixed_count; ++i) listed_.push_back(first_fixed + i);
    }
  }

  static bool are_fixed() { return std::getenv("CORDWOOD_SEED") == nullptr; }
  static bool has_budget() { return !are_fixed() && budget_factor() > 0; }

  // Moves to the next seed. Returns false if there is none, or if the test has failed.
  bool next() {
    trace_.reset();
    if (testing::Test::HasFailure()) return false;
    if (!listed_.empty()) {
      current_ = listed_.front();
      listed_.pop_front();
    } else {
      const MonotonicNs now = SystemClock().monotonic();
      if (!next_new_ || (started_ && now - *started_ >= budget_)) return false;
      if (!started_) started_ = now;
      current_ = (*next_new_)++;
    }
    const testing::TestInfo& test = *testing::UnitTest::GetInstance()->current_test_info();
    trace_.emplace(__FILE__, __LINE__,
                   fmt::format("To repeat this seed: CORDWOOD_SEED={} {} --gtest_filter={}.{}", current_,
                               program_invocation_name, test.test_suite_name(), test.name()));
    return true;
  }

  std::uint64_t current() const { return current_; }

 private:
  static double budget_factor() {
    const char* factor = std::getenv("CORDWOOD_SEED_BUDGET");
    return factor == nullptr ? 0 : std::stod(factor);
  }

  void read_row(std::string_view name) {
    std::ifstream table(source_path("tests/seeds.txt"));
    for (std::string line; std::getline(table, line);) {
      std::istringstream row(line);
      std::string row_name;
      double seconds = 0;
      if (!(row >> row_name >> seconds) || row_name != name) continue;
      budget_ = to_ns(DurationMs{static_cast<std::int64_t>(1000 * seconds * budget_factor())});
      for (std::uint64_t seed = 0; row >> seed;) listed_.push_back(seed);
      return;
    }
    ADD_FAILURE() << "tests/seeds.txt has no row named " << name;
  }

  std::deque<std::uint64_t> listed_;  // the remaining fixed seeds, or those that once failed
  std::optional<std::uint64_t> next_new_;
  DurationNs budget_{0};
  std::optional<MonotonicNs> started_;  // at the first new seed
  std::uint64_t current_ = 0;
  std::optional<testing::ScopedTrace> trace_;
};

}  // namespace cordwood
