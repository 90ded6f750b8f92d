// Matches the regular expressions of consumer groups against topic names, on the I/O pool.
//
// A client can build an expression to be slow, and that must not hold up other groups. Each expression first gets a
// short time budget. One that exceeds it is tried again on another lane, where slow expressions take turns and use at
// most half of one thread. Both queues are bounded.
// Thread safety: safe for all threads. Create it with std::make_shared.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/io_pool.h"
#include "base/mutex.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::groups::consumer {

// Whether a client may describe a topic. It is called on the I/O pool. An empty function allows every topic.
using TopicFilter = std::function<bool(std::string_view topic)>;

struct RegexMatches {
  std::string regex;
  // Sorted. Absent if the expression is invalid or exceeded the full budget.
  std::optional<std::vector<std::string>> topics;
};

class RegexResolver : public std::enable_shared_from_this<RegexResolver> {
 public:
  using Done = std::function<void(std::vector<RegexMatches>)>;

  static constexpr std::size_t kMaxJobs = 256;
  static constexpr DurationMs kQuickBudget{20};
  static constexpr DurationMs kSlowTurn{2'000};  // twice the full budget of an expression
  static constexpr DurationMs kMaxSlowWait{60'000};

  // `timers` must stop before `pool` does.
  RegexResolver(const Clock& clock, Executor& timers, IoPool& pool) : clock_(clock), timers_(timers), pool_(pool) {}

  // Calls `done` once, on any thread, unless the broker stops first. An expression for which a queue had no capacity is
  // missing from the result; the caller should try it again later.
  void resolve(std::vector<std::string> regexes, std::shared_ptr<const metadata::Image> image, TopicFilter may_describe,
               Done done);

  // The version of the metadata in which a topic was last created. An older result may lack that topic. It is absent
  // until the group coordinator calls note_new_topics().
  std::optional<std::int64_t> version_with_new_topics() const;
  void note_new_topics(const metadata::Image& image);

 private:
  struct Job;

  void continue_job(const std::shared_ptr<Job>& job);
  void try_quickly(const std::shared_ptr<Job>& job);
  void try_slowly(const std::shared_ptr<Job>& job);
  std::optional<MonotonicNs> reserve_slow_turn();

  const Clock& clock_;
  Executor& timers_;
  IoPool& pool_;
  std::atomic<std::size_t> job_count_ = 0;
  mutable Mutex mu_;
  std::optional<std::int64_t> version_with_new_topics_ GUARDED_BY(mu_);
  std::optional<MonotonicNs> next_slow_turn_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::groups::consumer
