// Sets of Kafka Streams tasks. A task processes one partition number of all input topics of one subtopology.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace cordwood::broker::groups::streams {

// It does not own the subtopology id.
struct TaskId {
  std::string_view subtopology;
  std::int32_t partition = 0;

  auto operator<=>(const TaskId&) const = default;
};

// A sorted map from tasks to values. Each subtopology id is stored once, and never without a task.
template <class Value>
class TaskMap {
 public:
  using BySubtopology = std::map<std::string, std::map<std::int32_t, Value>, std::less<>>;

  bool empty() const { return tasks_.empty(); }
  bool contains(TaskId task) const { return find(task) != nullptr; }
  // Returns null if the task is not in the map.
  const Value* find(TaskId task) const {
    const auto subtopology = tasks_.find(task.subtopology);
    if (subtopology == tasks_.end()) return nullptr;
    const auto found = subtopology->second.find(task.partition);
    return found == subtopology->second.end() ? nullptr : &found->second;
  }

  // Inserts the task with a default value unless it is there, and returns its value.
  Value& add(TaskId task) {
    auto subtopology = tasks_.find(task.subtopology);
    if (subtopology == tasks_.end()) subtopology = tasks_.try_emplace(std::string(task.subtopology)).first;
    return subtopology->second[task.partition];
  }
  void erase(TaskId task) {
    const auto subtopology = tasks_.find(task.subtopology);
    if (subtopology == tasks_.end()) return;
    subtopology->second.erase(task.partition);
    if (subtopology->second.empty()) tasks_.erase(subtopology);
  }

  // In ascending order. The ids are valid until the next erase().
  std::vector<TaskId> ids() const {
    std::vector<TaskId> ids;
    for (const auto& [subtopology, partitions] : tasks_) {
      for (const auto& entry : partitions) ids.push_back({subtopology, entry.first});
    }
    return ids;
  }
  const BySubtopology& by_subtopology() const { return tasks_; }

  bool operator==(const TaskMap&) const = default;

 private:
  BySubtopology tasks_;
};
using TaskSet = TaskMap<std::monostate>;

// The tasks of one member, by role.
struct Tasks {
  TaskSet active;
  TaskSet standby;  // keeps a copy of the task's state stores
  TaskSet warmup;   // a standby that is catching up in order to become active

  bool empty() const { return active.empty() && standby.empty() && warmup.empty(); }
  bool operator==(const Tasks&) const = default;
};
using Role = TaskSet Tasks::*;
inline constexpr Role kRoles[] = {&Tasks::active, &Tasks::standby, &Tasks::warmup};

// Messages and records list tasks as `Entry{subtopology_id, partitions}`. These two functions convert such lists.
template <class Entry>
TaskSet to_task_set(const std::vector<Entry>& entries) {
  TaskSet tasks;
  for (const Entry& entry : entries) {
    for (const std::int32_t partition : entry.partitions) tasks.add({entry.subtopology_id, partition});
  }
  return tasks;
}

template <class Entry>
std::vector<Entry> to_task_list(const TaskSet& tasks) {
  std::vector<Entry> entries;
  for (const auto& [subtopology, partitions] : tasks.by_subtopology()) {
    Entry& entry = entries.emplace_back();
    entry.subtopology_id = subtopology;
    for (const auto& partition : partitions) entry.partitions.push_back(partition.first);
  }
  return entries;
}

}  // namespace cordwood::broker::groups::streams
