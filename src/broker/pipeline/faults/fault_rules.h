// The rules of fault injection, with their hits. All brokers of a process share one table, which outlives them.
//
// A rule is active until it is used up or removed. It stays readable after that.
// Thread safety: both classes are safe for all threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "broker/pipeline/faults/fault_spec.h"

namespace cordwood::broker {

class FaultRule {
 public:
  struct State {
    std::int64_t hits = 0;
    bool is_active = true;
    bool is_removed = false;
  };

  FaultRule(std::int64_t id, FaultSpec spec) : id_(id), spec_(std::move(spec)) {}

  std::int64_t id() const { return id_; }
  const FaultSpec& spec() const { return spec_; }
  State state() const;

  // Counts a hit and returns its number, which starts at 1. Returns nullopt if the rule is not active.
  std::optional<std::int64_t> try_hit();
  // Idempotent. The hits do not change once this has returned.
  void remove();

 private:
  const std::int64_t id_;
  const FaultSpec spec_;
  mutable Mutex mu_;
  State state_ GUARDED_BY(mu_);
};

class FaultRules {
 public:
  using RuleList = std::vector<std::shared_ptr<FaultRule>>;

  static constexpr std::size_t kMaxActiveRules = 1'000;
  // Beyond this number, each new rule replaces the oldest one that is not active.
  static constexpr std::size_t kMaxKeptRules = 10'000;

  // Ids start at 1. Fails with the errors of check_fault_spec(), or with Errc::limit.
  Result<std::shared_ptr<FaultRule>> add(FaultSpec spec);
  // Returns null if there is no such rule.
  std::shared_ptr<FaultRule> find(std::int64_t id) const;
  // These two return the oldest rule first.
  RuleList all() const;
  RuleList active();

 private:
  void drop_ended_from_active() REQUIRES(mu_);

  mutable Mutex mu_;  // before the lock of a rule
  std::int64_t last_id_ GUARDED_BY(mu_) = 0;
  std::map<std::int64_t, std::shared_ptr<FaultRule>> by_id_ GUARDED_BY(mu_);
  RuleList active_ GUARDED_BY(mu_);  // and those that have ended since the last call of active() or add()
};

}  // namespace cordwood::broker
