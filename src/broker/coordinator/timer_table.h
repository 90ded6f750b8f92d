// The timers of one shard, by name and by deadline. Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/clock.h"

namespace cordwood::broker::coordinator {

class Operation;
using Action = std::function<void(Operation&)>;

// The table copies the strings.
struct TimerName {
  std::string_view key;  // the group id or transactional id
  int kind = 0;          // chosen by the state machine
  std::string_view member = {};
};

class TimerTable {
 public:
  struct Timer {
    std::string key;
    int kind = 0;
    std::string member;
    Action action;

    TimerName name() const { return {key, kind, member}; }
  };

  // Replaces the timer of the same name.
  void set(const TimerName& name, MonotonicNs deadline, Action action);
  // Returns false if the timer is not set.
  bool move(const TimerName& name, MonotonicNs deadline);
  void cancel(const TimerName& name);
  void cancel_all(std::string_view key);
  void clear();

  std::optional<MonotonicNs> deadline_of(const TimerName& name) const;
  std::optional<MonotonicNs> earliest_deadline() const;
  std::size_t size() const { return by_name_.size(); }

  // Removes and returns the earliest timer that is due. Timers with equal deadlines come in the order of set().
  std::optional<Timer> take_due(MonotonicNs now);

 private:
  using Position = std::pair<MonotonicNs, std::uint64_t>;
  using Name = std::tuple<std::string_view, int, std::string_view>;
  using ByDeadline = std::map<Position, Timer>;
  using ByName = std::map<Name, ByDeadline::iterator>;  // the views point into the timers

  void move(ByName::iterator named, MonotonicNs deadline);
  ByName::iterator erase(ByName::iterator named);

  ByDeadline by_deadline_;
  ByName by_name_;
  std::uint64_t last_sequence_ = 0;
};

}  // namespace cordwood::broker::coordinator
