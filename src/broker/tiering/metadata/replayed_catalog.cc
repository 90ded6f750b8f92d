#include "broker/tiering/metadata/replayed_catalog.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace cordwood::broker::tiering {
namespace {

// Event loops wait for the lock, so a replay releases it often.
constexpr std::size_t kMaxRecordsPerLock = 64;

}  // namespace

PartitionId ReplayedCatalog::shard_of(const remote_log::TopicIdPartition& partition) const {
  return remote_log::metadata_partition_of(partition, shard_count_);
}

CatalogState ReplayedCatalog::state_of(PartitionId shard) const {
  if (topic_problem_) return CatalogState::unavailable;
  if (loaded_.contains(shard)) return CatalogState::ready;
  const auto problem = problems_.find(shard);
  return problem != problems_.end() && problem->second.needs_operator ? CatalogState::unavailable
                                                                      : CatalogState::loading;
}

CatalogState ReplayedCatalog::query(const remote_log::TopicIdPartition& partition,
                                    const remote_log::CatalogQuery& query) const {
  const MutexLock lock(mu_);
  const CatalogState state = state_of(shard_of(partition));
  if (state != CatalogState::ready) return state;
  if (const remote_log::PartitionCatalog* found = catalog_.find(partition)) {
    query(*found);
  } else {
    query(remote_log::PartitionCatalog(partition));
  }
  return state;
}

void ReplayedCatalog::for_each_loaded(const remote_log::CatalogQuery& visit) const {
  const MutexLock lock(mu_);
  for (const auto& [partition, catalog] : catalog_.partitions()) {
    if (state_of(shard_of(partition)) == CatalogState::ready) visit(catalog);
  }
}

std::optional<TaskFailure> ReplayedCatalog::problem_of(const remote_log::TopicIdPartition& partition) const {
  const MutexLock lock(mu_);
  const auto problem = problems_.find(shard_of(partition));
  if (topic_problem_ || problem == problems_.end()) return topic_problem_;
  return problem->second.failure;
}

void ReplayedCatalog::apply(std::span<const remote_log::MetadataRecord> records) {
  while (!records.empty()) {
    const std::size_t count = std::min(records.size(), kMaxRecordsPerLock);
    const MutexLock lock(mu_);
    for (const remote_log::MetadataRecord& record : records.first(count)) catalog_.apply(record);
    records = records.subspan(count);
  }
}

void ReplayedCatalog::forget_if_empty(const remote_log::TopicIdPartition& partition) {
  const MutexLock lock(mu_);
  const remote_log::PartitionCatalog* found = catalog_.find(partition);
  if (found != nullptr && found->empty()) catalog_.forget(partition);
}

void ReplayedCatalog::set_loaded(PartitionId shard) {
  const MutexLock lock(mu_);
  loaded_.insert(shard);
}

void ReplayedCatalog::set_problem(PartitionId shard, std::optional<Problem> problem) {
  const MutexLock lock(mu_);
  if (problem) {
    problems_[shard] = std::move(*problem);
  } else {
    problems_.erase(shard);
  }
}

void ReplayedCatalog::set_topic_problem(std::optional<TaskFailure> problem) {
  const MutexLock lock(mu_);
  topic_problem_ = std::move(problem);
}

}  // namespace cordwood::broker::tiering
