// A short notation for tasks in tests: "a0_1 s0_2 w1_0" is an active, a standby and a warm-up task, each written as its
// subtopology and its partition.
#pragma once

#include <cstddef>
#include <ostream>
#include <sstream>
#include <string>
#include <string_view>

#include "broker/groups/streams/tasks.h"

namespace cordwood::broker::groups::streams {

inline constexpr std::string_view kRoleLetters = "asw";

inline Tasks parse_tasks(const std::string& text) {
  Tasks tasks;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    const std::size_t separator = word.find('_');
    (tasks.*kRoles[kRoleLetters.find(word[0])])
        .add({word.substr(1, separator - 1), std::stoi(word.substr(separator + 1))});
  }
  return tasks;
}

inline std::ostream& operator<<(std::ostream& out, const Tasks& tasks) {
  for (std::size_t role = 0; role < kRoleLetters.size(); ++role) {
    for (const TaskId task : (tasks.*kRoles[role]).ids()) {
      out << kRoleLetters[role] << task.subtopology << '_' << task.partition << ' ';
    }
  }
  return out;
}

}  // namespace cordwood::broker::groups::streams
