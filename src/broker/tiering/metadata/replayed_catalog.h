// This broker's copy of the catalog, and how far each partition of __remote_log_metadata can be trusted.
//
// It holds the segments of all partitions of the cluster, so a newly assigned replica needs no replay of its own, and
// any broker can finish the deletion of a topic.
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "base/mutex.h"
#include "broker/tiering/catalog_source.h"
#include "broker/tiering/tiering_status.h"
#include "remote_log/catalog/catalog.h"

namespace cordwood::broker::tiering {

class ReplayedCatalog final : public CatalogSource {
 public:
  // Why a partition of the metadata topic cannot be read.
  struct Problem {
    TaskFailure failure;
    bool needs_operator = false;
  };

  explicit ReplayedCatalog(std::int32_t shard_count) : shard_count_(shard_count) {}

  // The partition of __remote_log_metadata that has the records of `partition`.
  PartitionId shard_of(const remote_log::TopicIdPartition& partition) const;

  CatalogState query(const remote_log::TopicIdPartition& partition,
                     const remote_log::CatalogQuery& query) const override;
  // Visits the partitions of all loaded shards. The limits of query() apply.
  void for_each_loaded(const remote_log::CatalogQuery& visit) const;
  std::optional<TaskFailure> problem_of(const remote_log::TopicIdPartition& partition) const;

  void apply(std::span<const remote_log::MetadataRecord> records);
  // Frees what is left of a partition, unless it has segments.
  void forget_if_empty(const remote_log::TopicIdPartition& partition);
  // A shard that has caught up once stays ready: it then has every segment that a local log may depend on.
  void set_loaded(PartitionId shard);
  void set_problem(PartitionId shard, std::optional<Problem> problem);
  // While it is set, every partition is unavailable.
  void set_topic_problem(std::optional<TaskFailure> problem);

 private:
  CatalogState state_of(PartitionId shard) const REQUIRES(mu_);

  const std::int32_t shard_count_;
  mutable Mutex mu_;
  remote_log::Catalog catalog_ GUARDED_BY(mu_);
  std::set<PartitionId> loaded_ GUARDED_BY(mu_);
  std::map<PartitionId, Problem> problems_ GUARDED_BY(mu_);
  std::optional<TaskFailure> topic_problem_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::tiering
