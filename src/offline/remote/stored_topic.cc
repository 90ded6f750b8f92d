#include "offline/remote/stored_topic.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "datadir/rendering.h"
#include "storage/log/retention.h"

namespace cordwood::offline {
namespace {

using remote_log::ListedSegment;

// A stray key must not make the import create millions of directories.
constexpr std::int32_t kMaxStoredPartitions = 100'000;

std::string describe_stored_topic(Uuid id, std::span<const ListedSegment> segments) {
  TimestampMs last_upload{0};
  for (const ListedSegment& segment : segments) {
    for (const remote_log::ObjectInfo& object : segment.objects) last_upload = std::max(last_upload, object.modified);
  }
  return fmt::format(" {} ({}, last uploaded {})", id.to_string(), counted(std::ssize(segments), "segment"),
                     storage::describe_time(last_upload));
}

}  // namespace

Result<StoredTopic> find_stored_topic(const ReadOnlyStore& store, const std::string& name,
                                      const StoredTopicChoice& choice) {
  std::map<Uuid, std::vector<ListedSegment>> by_id;
  for (ListedSegment& segment : TRY(store.segments().list(name, store.stop()))) {
    by_id[segment.partition.topic_id].push_back(std::move(segment));
  }
  if (by_id.empty()) {
    return Error{Errc::not_found, fmt::format("{} has no segment of a topic named {}. Check the name and the prefix, "
                                              "or pass the broker's settings with --config",
                                              store.segments().location(), name)};
  }
  std::string topics;
  for (const auto& [id, segments] : by_id) topics += describe_stored_topic(id, segments);
  if (!choice.topic_ids.empty()) {
    std::erase_if(by_id, [&](const auto& entry) { return std::ranges::count(choice.topic_ids, entry.first) == 0; });
  }
  if (by_id.size() != 1) {
    return Error{Errc::invalid, fmt::format("a topic gets a new id when it is deleted and created again. Choose one "
                                            "of the ids that the store has for {} with --topic-id:{}",
                                            name, topics)};
  }

  StoredTopic topic{.id = by_id.begin()->first};
  std::map<PartitionId, std::vector<ListedSegment>> by_partition;
  for (ListedSegment& segment : by_id.begin()->second) {
    by_partition[segment.partition.name.partition].push_back(std::move(segment));
  }
  const std::int64_t needed = std::int64_t{by_partition.rbegin()->first.value} + 1;
  const std::int64_t count = choice.partition_count ? *choice.partition_count : needed;
  if (count < needed) {
    return Error{Errc::invalid,
                 fmt::format("--partitions is {}, but the store has partition {} of {}", count, needed - 1, name)};
  }
  if (count > kMaxStoredPartitions) {
    return Error{Errc::limit, fmt::format("{} would have {} partitions, but at most {} can be imported", name, count,
                                          kMaxStoredPartitions)};
  }
  for (std::int32_t index = 0; index < count; ++index) {
    Uploads uploads = TRY(describe_uploads(store, by_partition[PartitionId{index}]));
    std::erase_if(uploads.complete, [&](const DescribedUpload& upload) {
      return choice.max_leader_epoch && upload.log_epochs.back().epoch.value > *choice.max_leader_epoch;
    });
    topic.partitions.emplace(PartitionId{index}, follow_newest_history(uploads));
  }
  return topic;
}

Result<ListedLog> find_stored_head(const ReadOnlyStore& store, const TieredLog& log) {
  std::vector<ListedSegment> listed = TRY(store.segments().list(log.partition.name.topic, store.stop()));
  std::erase_if(listed, [&](const ListedSegment& segment) {
    return segment.partition != log.partition || segment.base_offset >= log.local_start;
  });
  const Uploads uploads = TRY(describe_uploads(store, listed));
  return follow_history_of(log, uploads);
}

}  // namespace cordwood::offline
