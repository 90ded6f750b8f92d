#include "storage/manager/log_registry.h"

#include <mutex>
#include <utility>

#include "base/check.h"

namespace cordwood::storage {

std::shared_ptr<PartitionLog> LogRegistry::find(const TopicPartition& partition) const {
  const std::shared_lock lock(mu_);
  const auto it = logs_.find(partition);
  return it == logs_.end() ? nullptr : it->second.log;
}

std::optional<RegisteredLog> LogRegistry::find_entry(const TopicPartition& partition) const {
  const std::shared_lock lock(mu_);
  const auto it = logs_.find(partition);
  if (it == logs_.end()) return std::nullopt;
  return it->second;
}

std::optional<std::size_t> LogRegistry::directory_of(const TopicPartition& partition) const {
  const std::shared_lock lock(mu_);
  const auto it = logs_.find(partition);
  if (it == logs_.end()) return std::nullopt;
  return it->second.directory;
}

std::vector<RegisteredLog> LogRegistry::entries() const {
  const std::shared_lock lock(mu_);
  std::vector<RegisteredLog> all;
  all.reserve(logs_.size());
  for (const auto& [partition, entry] : logs_) all.push_back(entry);
  return all;
}

std::size_t LogRegistry::count_in(std::size_t directory) const {
  const std::shared_lock lock(mu_);
  return directories_[directory].log_count;
}

bool LogRegistry::add(const RegisteredLog& entry) {
  const std::unique_lock lock(mu_);
  DirectoryState& directory = directories_[entry.directory];
  if (directory.is_evicted) return false;
  const bool is_new = logs_.emplace(entry.log->partition(), entry).second;
  CHECK(is_new, "{} has two logs", entry.log->partition().to_string());
  ++directory.log_count;
  return true;
}

std::optional<RegisteredLog> LogRegistry::take(const TopicPartition& partition) {
  const std::unique_lock lock(mu_);
  auto node = logs_.extract(partition);
  if (node.empty()) return std::nullopt;
  --directories_[node.mapped().directory].log_count;
  return std::move(node.mapped());
}

void LogRegistry::set_directory(const TopicPartition& partition, std::size_t directory) {
  std::shared_ptr<PartitionLog> evicted;
  {
    const std::unique_lock lock(mu_);
    const auto it = logs_.find(partition);
    if (it == logs_.end()) return;
    --directories_[it->second.directory].log_count;
    if (!directories_[directory].is_evicted) {
      ++directories_[directory].log_count;
      it->second.directory = directory;
      return;
    }
    evicted = std::move(it->second.log);
    logs_.erase(it);
  }
  evicted->close_abruptly();
}

void LogRegistry::evict(std::size_t directory) {
  std::vector<std::shared_ptr<PartitionLog>> evicted;
  {
    const std::unique_lock lock(mu_);
    std::erase_if(logs_, [&](const auto& item) {
      if (item.second.directory != directory) return false;
      evicted.push_back(item.second.log);
      return true;
    });
    directories_[directory] = {.log_count = 0, .is_evicted = true};
  }
  for (const auto& log : evicted) log->close_abruptly();
}

void LogRegistry::close_all() {
  for (const RegisteredLog& entry : entries()) entry.log->close_abruptly();
  std::unordered_map<TopicPartition, RegisteredLog> closed;  // destroyed after the lock is released
  const std::unique_lock lock(mu_);
  closed.swap(logs_);
  for (DirectoryState& directory : directories_) directory.log_count = 0;
}

}  // namespace cordwood::storage
