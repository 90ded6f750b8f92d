#include "broker/pipeline/faults/fault_rules.h"

#include <fmt/format.h>

#include <algorithm>

namespace cordwood::broker {

FaultRule::State FaultRule::state() const {
  const MutexLock lock(mu_);
  return state_;
}

std::optional<std::int64_t> FaultRule::try_hit() {
  const MutexLock lock(mu_);
  if (!state_.is_active) return std::nullopt;
  ++state_.hits;
  if (state_.hits == spec_.count) state_.is_active = false;
  return state_.hits;
}

void FaultRule::remove() {
  const MutexLock lock(mu_);
  state_.is_active = false;
  state_.is_removed = true;
}

Result<std::shared_ptr<FaultRule>> FaultRules::add(FaultSpec spec) {
  TRY(check_fault_spec(spec));
  const MutexLock lock(mu_);
  drop_ended_from_active();
  if (active_.size() >= kMaxActiveRules) {
    return Error{Errc::limit, fmt::format("at most {} rules can be active; remove some first", kMaxActiveRules)};
  }
  if (by_id_.size() >= kMaxKeptRules) {
    static_assert(kMaxKeptRules > kMaxActiveRules);
    by_id_.erase(std::ranges::find_if(by_id_, [](const auto& entry) { return !entry.second->state().is_active; }));
  }
  auto rule = std::make_shared<FaultRule>(++last_id_, std::move(spec));
  by_id_.emplace(rule->id(), rule);
  active_.push_back(rule);
  return rule;
}

std::shared_ptr<FaultRule> FaultRules::find(std::int64_t id) const {
  const MutexLock lock(mu_);
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

FaultRules::RuleList FaultRules::all() const {
  const MutexLock lock(mu_);
  RuleList rules;
  for (const auto& [id, rule] : by_id_) rules.push_back(rule);
  return rules;
}

FaultRules::RuleList FaultRules::active() {
  const MutexLock lock(mu_);
  drop_ended_from_active();
  return active_;
}

void FaultRules::drop_ended_from_active() {
  std::erase_if(active_, [](const auto& rule) { return !rule->state().is_active; });
}

}  // namespace cordwood::broker
