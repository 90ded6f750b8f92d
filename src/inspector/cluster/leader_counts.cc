#include "inspector/cluster/leader_counts.h"

#include <cstddef>
#include <cstdint>
#include <vector>

#include "inspector/reading/leader_offsets.h"

namespace cordwood::inspector {
namespace {

std::int64_t records_in_replica(Source& source, const TopicPartition& partition) {
  const auto log = source.log(partition);
  return log == nullptr ? 0 : (log->log_end_offset() - log->log_start_offset()).value;
}

}  // namespace

void add_leader_counts(Source& source, const Clock& clock, TopicTable& table) {
  const Placement placement = source.placement();
  if (!placement.in_cluster) return;
  std::vector<TopicPartition> asked;
  std::vector<TopicFacts*> owners;  // of `asked`
  for (TopicFacts& facts : table.topics) {
    const auto topic = placement.image->topic(facts.name);
    if (topic == nullptr) continue;
    facts.records = 0;
    facts.uncounted_partitions = 0;
    for (const auto& [id, state] : topic->partitions) {
      const TopicPartition name{facts.name, id};
      if (source.standing(name) == ReplicaStanding::behind) {
        asked.push_back(name);
        owners.push_back(&facts);
      } else {
        facts.records += records_in_replica(source, name);
      }
    }
  }
  if (asked.empty()) return;
  const auto found = bounds_at_leaders(*source.broker_requests(), placement, asked, clock);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    owners[i]->records +=
        found[i] ? (found[i]->log_end - found[i]->log_start).value : records_in_replica(source, asked[i]);
    if (!found[i]) ++*owners[i]->uncounted_partitions;
  }
}

void add_leader_offsets(Source& source, const Clock& clock, api::Topic& topic) {
  std::vector<TopicPartition> asked;
  std::vector<api::PartitionRow*> rows;  // of `asked`
  for (api::PartitionRow& row : topic.partitions) {
    const TopicPartition name{topic.name, PartitionId{static_cast<std::int32_t>(row.partition)}};
    if (source.standing(name) != ReplicaStanding::behind) continue;
    asked.push_back(name);
    rows.push_back(&row);
  }
  if (asked.empty()) return;
  const auto found = bounds_at_leaders(*source.broker_requests(), source.placement(), asked, clock);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    api::PartitionRow& row = *rows[i];
    if (!found[i]) {
      row.offsets_problem = found[i].error().message();
      continue;
    }
    row.offsets_from = row.leader;
    row.log_start = found[i]->log_start.value;
    row.high_watermark = found[i]->high_watermark.value;
    row.log_end = found[i]->log_end.value;
  }
}

}  // namespace cordwood::inspector
