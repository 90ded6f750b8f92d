#include "offline/backup/topic_takeover.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <iterator>
#include <variant>

#include "broker/metadata/controller/adoption.h"
#include "broker/metadata/controller/adoption_survey.h"
#include "broker/metadata/topic_name.h"
#include "offline/backup/producer_renumbering.h"
#include "storage/directory_files.h"

namespace cordwood::offline {
namespace {

// The state of a share group holds the epoch of the partition's last leader, and rejects a leader with a lower one.
// The files of a partition can end at a lower epoch, because a follower learns epochs only from records.
void keep_origin_leader_epochs(const broker::metadata::Image& origin,
                               std::span<broker::metadata::MetadataRecord> records) {
  for (broker::metadata::MetadataRecord& record : records) {
    auto* partition = std::get_if<broker::metadata::PartitionRecord>(&record.body);
    if (partition == nullptr) continue;
    const auto topic = origin.topic(partition->topic_id);
    if (!topic) continue;
    const auto original = topic->partitions.find(PartitionId{partition->partition_id});
    if (original == topic->partitions.end()) continue;
    partition->leader_epoch = std::max(partition->leader_epoch, original->second.leader_epoch);
  }
}

// Without its configs, a share group would deliver aborted records, for example. A group that already has configs in
// `target` keeps those.
void carry_over_group_configs(const broker::metadata::Image& origin, const broker::metadata::Image& target,
                              std::vector<broker::metadata::MetadataRecord>& records) {
  for (const auto& [resource, values] : origin.configs) {
    if (resource.type != broker::metadata::ResourceType::group || !target.config(resource).empty()) continue;
    for (const auto& [key, value] : values) {
      const broker::metadata::ConfigRecord config{static_cast<std::int8_t>(resource.type), resource.name, key, value};
      records.push_back(broker::metadata::record_for(target.metadata_version(), config));
    }
  }
}

}  // namespace

Result<std::vector<std::string>> write_missing_topic_ids(io::FileSystem& fs,
                                                         const std::map<TopicPartition, io::Path>& directories,
                                                         const broker::metadata::Image* origin, Random& random) {
  std::map<std::string, Uuid> ids;
  std::vector<TopicPartition> without_id;
  std::vector<std::string> warnings;
  for (const auto& [partition, directory] : directories) {
    const Result<std::optional<Uuid>> id = storage::read_partition_metadata(fs, directory);
    if (!id && id.error().code != Errc::corrupt) return id.error();
    if (!id) warnings.push_back(fmt::format("{}; the file is written again", id.error().message()));
    if (id && *id) {
      ids.emplace(partition.topic, **id);
    } else {
      without_id.push_back(partition);
    }
  }
  for (const TopicPartition& partition : without_id) {
    if (!ids.contains(partition.topic)) {
      const auto original = origin == nullptr ? nullptr : origin->topic(partition.topic);
      ids.emplace(partition.topic, original ? original->id : Uuid::random(random));
      if (!original) {
        warnings.push_back(fmt::format("{}: no {} has its topic id, so it gets the new id {}.", partition.topic,
                                       storage::kPartitionMetadata, ids.at(partition.topic).to_string()));
      }
    }
    TRY(storage::write_partition_metadata(fs, directories.at(partition), ids.at(partition.topic)));
  }
  return warnings;
}

Result<TopicTakeover> TopicTakeover::open(const storage::LogEnvironment& environment, storage::LogManager& logs,
                                          NodeId node_id, const io::Path& metadata_dir) {
  broker::metadata::ControllerOptions options;
  options.node_id = node_id;
  options.metadata_dir = metadata_dir;
  auto controller = TRY(broker::metadata::Controller::open(environment, logs, std::move(options)));
  return TopicTakeover(*environment.fs, logs, std::move(controller));
}

Result<std::vector<std::string>> TopicTakeover::prepare(
    const std::set<std::string>& topics, std::span<const std::shared_ptr<const broker::metadata::Image>> origins,
    OwnRetention retention) {
  using broker::metadata::AdoptedTopic;
  const std::shared_ptr<const broker::metadata::Image> image = controller_->image();
  const auto is_wanted = [&](const std::string& name) { return topics.contains(name); };
  std::vector<AdoptedTopic> adopted = TRY(broker::metadata::find_topics_to_adopt(*fs_, *logs_, is_wanted));

  std::vector<std::string> notes;
  std::set<Uuid> ids;
  std::int64_t first_free_id = image->next_producer_id;
  for (AdoptedTopic& topic : adopted) {
    if (image->topic(topic.name) || image->topic(topic.id) || !ids.insert(topic.id).second) {
      return Error{Errc::exists, fmt::format("another topic already has the name {} or its id {}. Rename the partition "
                                             "directories, or delete their partition.metadata to get a new id.",
                                             topic.name, topic.id.to_string())};
    }
    const auto origin =
        std::ranges::find_if(origins, [&](const auto& known) { return known->topic(topic.id) != nullptr; });
    if (origin == origins.end()) {
      notes.push_back(describe_unknown_origin(topic.name));
    } else {
      std::vector<std::string> more = TRY(apply_origin(*fs_, **origin, retention, topic));
      std::ranges::move(more, std::back_inserter(notes));
      if (topic.name == broker::metadata::kConsumerOffsets) carry_over_group_configs(**origin, *image, records_);
    }
    first_free_id = std::max(first_free_id, broker::metadata::producer_id_block_start(topic.next_producer_id));
  }

  ProducerRenumbering renumbering(image->next_producer_id, first_free_id);
  const NodeId node_id = controller_->node_id();
  for (const AdoptedTopic& topic : adopted) {
    for (const auto& [index, partition] : topic.partitions) TRY(renumbering.renumber(*fs_, partition.path));
    std::ranges::move(broker::metadata::records_of_adopted_topic(topic, node_id, image->metadata_version()),
                      std::back_inserter(records_));
  }
  if (topics.contains(std::string(broker::metadata::kShareGroupState))) {
    for (const auto& origin : origins) keep_origin_leader_epochs(*origin, records_);
  }
  if (renumbering.next_free_id() > image->next_producer_id) {
    const std::int64_t next = broker::metadata::producer_id_block_start(renumbering.next_free_id());
    records_.push_back(broker::metadata::next_producer_id_record(next, node_id, image->metadata_version()));
  }
  return notes;
}

Result<void> TopicTakeover::commit() {
  using broker::metadata::Image;
  std::promise<Result<void>> committed;
  controller_->submit([&](const Image&) {
    broker::metadata::Controller::Decision decision;
    decision.records = std::move(records_);
    decision.done = [&](const Result<std::shared_ptr<const Image>>& outcome) {
      committed.set_value(outcome ? Result<void>() : Result<void>(outcome.error()));
    };
    return decision;
  });
  const Result<void> outcome = committed.get_future().get();
  // This also waits until the controller's thread has left the callback that refers to `committed`.
  const Result<std::int64_t> closed = controller_->shut_down();
  if (!outcome) return outcome.error();
  if (!closed) return closed.error();
  return {};
}

}  // namespace cordwood::offline
