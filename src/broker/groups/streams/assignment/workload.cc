#include "broker/groups/streams/assignment/workload.h"

#include <algorithm>
#include <map>
#include <numeric>

#include "base/text/java_order.h"

namespace cordwood::broker::groups::streams {

Workload::Workload(const std::vector<AssignorMember>& members)
    : member_order_(members.size()), members_(members.size()), targets_(members.size()) {
  const auto member_hash = [&](std::size_t member) { return java_hash_code(members[member].id); };
  std::iota(member_order_.begin(), member_order_.end(), 0);
  order_as_java(member_order_, member_hash);

  std::map<std::string_view, std::size_t> known;
  std::size_t known_before_last = 0;
  for (const std::size_t member : member_order_) {
    known_before_last = known.size();
    const auto [entry, is_new] = known.try_emplace(members[member].process_id, processes_.size());
    if (is_new) processes_.push_back({.id = entry->first});
    processes_[entry->second].members.push_back(member);
  }
  // Kafka collects the processes with HashMap.computeIfAbsent(), which prepends to a bucket and grows the table only on
  // its next call.
  const std::size_t buckets = java_table_size(known_before_last, members.size());
  std::ranges::reverse(processes_);
  std::ranges::stable_sort(
      processes_, {}, [&](const Process& process) { return java_table_place(java_hash_code(process.id), buckets); });
  for (std::size_t process = 0; process < processes_.size(); ++process) {
    order_as_java(processes_[process].members, member_hash);
    for (const std::size_t member : processes_[process].members) members_[member].process = process;
  }
}

void Workload::place(std::size_t member, Role role, TaskId task) {
  record(member, role, task);
  processes_[members_[member].process].by_load.clear();
  by_load_.clear();
}

std::optional<std::size_t> Workload::place_on_least_loaded(Role role, TaskId task) {
  // Kafka starts each role with a new queue, which changes the order of equal loads.
  if (std::exchange(queued_role_, role) != role) by_load_.clear();
  if (by_load_.empty()) {
    for (std::size_t process = 0; process < processes_.size(); ++process) {
      by_load_.push(process, processes_[process].load());
    }
  }
  std::optional<std::size_t> member;
  std::vector<std::size_t> taken;
  while (!member && !by_load_.empty()) {
    const std::size_t process = taken.emplace_back(by_load_.pop());
    if (!has_task(process, task)) member = place_in_process(processes_[process], role, task);
  }
  for (; !taken.empty(); taken.pop_back()) by_load_.push(taken.back(), processes_[taken.back()].load());
  return member;
}

bool Workload::has_task(std::size_t process, TaskId task) const {
  const auto* holders = holders_.find(task);
  return holders != nullptr && std::ranges::find(*holders, process) != holders->end();
}

void Workload::record(std::size_t member, Role role, TaskId task) {
  const std::size_t process = members_[member].process;
  (targets_[member].*role).add(task);
  holders_.add(task).push_back(process);
  ++members_[member].task_count;
  ++processes_[process].task_count;
}

std::size_t Workload::place_in_process(Process& process, Role role, TaskId task) {
  const auto enqueue = [&](std::size_t member) {
    process.by_load.push(member, static_cast<double>(task_count(member)));
  };
  if (process.by_load.empty()) std::ranges::for_each(process.members, enqueue);
  const std::size_t member = process.by_load.pop();
  record(member, role, task);
  enqueue(member);
  return member;
}

}  // namespace cordwood::broker::groups::streams
