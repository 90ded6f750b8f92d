#include "broker/coordinator/timer_table.h"

#include <limits>

namespace cordwood::broker::coordinator {

void TimerTable::set(const TimerName& name, MonotonicNs deadline, Action action) {
  if (const auto named = by_name_.find({name.key, name.kind, name.member}); named != by_name_.end()) {
    named->second->second.action = std::move(action);
    return move(named, deadline);
  }
  Timer timer{std::string(name.key), name.kind, std::string(name.member), std::move(action)};
  const auto added = by_deadline_.emplace(Position{deadline, ++last_sequence_}, std::move(timer)).first;
  by_name_.emplace(Name{added->second.key, name.kind, added->second.member}, added);
}

bool TimerTable::move(const TimerName& name, MonotonicNs deadline) {
  const auto named = by_name_.find({name.key, name.kind, name.member});
  if (named != by_name_.end()) move(named, deadline);
  return named != by_name_.end();
}

// Moving the node keeps the strings in place and allocates nothing.
void TimerTable::move(ByName::iterator named, MonotonicNs deadline) {
  auto node = by_deadline_.extract(named->second);
  node.key() = {deadline, ++last_sequence_};
  named->second = by_deadline_.insert(std::move(node)).position;
}

TimerTable::ByName::iterator TimerTable::erase(ByName::iterator named) {
  const ByDeadline::iterator timer = named->second;
  const auto next = by_name_.erase(named);
  by_deadline_.erase(timer);
  return next;
}

void TimerTable::cancel(const TimerName& name) {
  if (const auto named = by_name_.find({name.key, name.kind, name.member}); named != by_name_.end()) erase(named);
}

void TimerTable::cancel_all(std::string_view key) {
  auto named = by_name_.lower_bound({key, std::numeric_limits<int>::min(), {}});
  while (named != by_name_.end() && std::get<0>(named->first) == key) named = erase(named);
}

void TimerTable::clear() {
  by_name_.clear();
  by_deadline_.clear();
}

std::optional<MonotonicNs> TimerTable::deadline_of(const TimerName& name) const {
  const auto named = by_name_.find({name.key, name.kind, name.member});
  if (named == by_name_.end()) return std::nullopt;
  return named->second->first.first;
}

std::optional<MonotonicNs> TimerTable::earliest_deadline() const {
  if (by_deadline_.empty()) return std::nullopt;
  return by_deadline_.begin()->first.first;
}

std::optional<TimerTable::Timer> TimerTable::take_due(MonotonicNs now) {
  if (by_deadline_.empty() || now < by_deadline_.begin()->first.first) return std::nullopt;
  Timer& due = by_deadline_.begin()->second;
  by_name_.erase(Name{due.key, due.kind, due.member});
  std::optional<Timer> taken = std::move(due);
  by_deadline_.erase(by_deadline_.begin());
  return taken;
}

}  // namespace cordwood::broker::coordinator
