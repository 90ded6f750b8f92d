#include "inspector/actions.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "broker/config.h"
#include "broker/metadata/topic_name.h"
#include "client/admin/configs.h"
#include "client/producer/producer.h"
#include "client/admin/topics.h"
#include "datadir/rendering.h"
#include "inspector/settings_preview.h"

namespace cordwood::inspector {
namespace {

constexpr DurationMs kRequestTimeout{5'000};
constexpr DurationMs kActionTimeout{10'000};
constexpr DurationMs kMetadataPoll{5};

Result<std::int32_t> checked_partition_count(std::int64_t partitions) {
  if (partitions < 1 || partitions > 100'000) return Error{Errc::invalid, "partitions: must be 1 to 100000"};
  return static_cast<std::int32_t>(partitions);
}

}  // namespace

void Actions::stop() {
  MutexLock lock(mu_);
  stopped_ = true;
  changed_.notify_all();
}

bool Actions::pause(DurationMs wait) {
  MutexLock lock(mu_);
  changed_.wait_for(mu_, std::chrono::milliseconds(wait.value), [&] {
    mu_.assert_held();
    return stopped_;
  });
  return !stopped_;
}

Result<client::ClusterOptions> Actions::cluster_options() {
  if (!route_) return Error{Errc::unsupported, "this inspector cannot send requests to its broker"};
  node::ClientRoute route = TRY(route_());
  client::ClusterOptions options;
  options.bootstrap.push_back({route.host, route.port});
  options.security = std::move(route.security);
  options.connect = std::move(route.connect);
  options.client_id = "cordwood-inspector";
  options.request_timeout = kRequestTimeout;
  options.api_timeout = kActionTimeout;
  options.pause = [this](DurationMs wait) { return pause(wait); };
  return options;
}

ActionContext Actions::context(Source& source) {
  return {source, clock_, [this] { return cluster_options(); }};
}

Result<api::Done> Actions::produce(const api::ProduceQuery& query, const api::ProduceBody& body) {
  // The broker would make a topic that is only mistyped.
  const auto topic = view_.image()->topic(query.topic);
  if (!topic) return Error{Errc::not_found, fmt::format("there is no topic '{}'", query.topic)};
  std::optional<PartitionId> partition;
  if (body.partition) {
    partition = PartitionId{static_cast<std::int32_t>(std::clamp<std::int64_t>(*body.partition, -1, INT32_MAX))};
    if (!topic->partitions.contains(*partition)) {
      return Error{Errc::invalid, fmt::format("partition: must be 0 to {}", topic->partitions.size() - 1)};
    }
  }
  client::RecordToSend record;
  record.timestamp = clock_.now();
  if (body.key) record.key = as_bytes(*body.key);
  if (body.value) record.value = as_bytes(*body.value);
  std::vector<record::HeaderToWrite> headers;
  for (const api::HeaderText& header : body.headers) {
    record::HeaderToWrite& written = headers.emplace_back();
    written.key = header.key;
    if (header.value) written.value = as_bytes(*header.value);
  }
  record.headers = headers;

  client::ProducerOptions options;
  options.linger = DurationMs{0};
  options.idempotence = false;  // a producer id for one record each would be used up
  options.request_timeout = kRequestTimeout;
  options.max_block = kActionTimeout;
  options.delivery_timeout = kActionTimeout;
  QuietListener listener;
  client::Producer producer(TRY(cluster_options()), options, clock_, random_, listener);
  std::optional<client::Delivery> delivered;
  producer.send(query.topic, partition, record, [&](const client::Delivery& delivery) { delivered = delivery; });
  producer.flush();
  if (!delivered) return Error{Errc::closed, "the broker is stopping"};
  if (delivered->failure) return error_of(*delivered->failure);
  api::Done done;
  done.offset = delivered->offset.value;
  done.partition = delivered->partition.value;
  done.says = fmt::format("The record was written to partition {} at offset {}.", delivered->partition, delivered->offset);
  return done;
}

Result<api::Done> Actions::add_partitions(const api::AddPartitionsQuery& query, const api::PartitionCount& body) {
  if (broker::metadata::is_internal_topic(query.topic)) TRY(check_not_internal(query.topic));
  const std::int32_t partitions = TRY(checked_partition_count(body.partitions));
  QuietListener listener;
  client::Cluster cluster(TRY(cluster_options()), clock_, listener);
  const auto made = client::create_partitions(cluster, {{query.topic, partitions, {}}});
  if (!made) return error_of(made.error());
  api::Done done;
  done.says = fmt::format("{} now has {} partitions. New records may go to a different partition than older records with the same key.",
                          query.topic, body.partitions);
  return done;
}

Result<api::Done> Actions::create_topic(const api::NewTopic& body) {
  TRY(check_not_internal(body.name));
  client::NewTopic topic{.name = body.name};
  if (body.partitions) topic.partitions = TRY(checked_partition_count(*body.partitions));
  if (body.replication_factor) {
    if (*body.replication_factor < 1 || *body.replication_factor > INT16_MAX) {
      return Error{Errc::invalid, "replication_factor: must be 1 to 32767"};
    }
    topic.replication_factor = static_cast<std::int16_t>(*body.replication_factor);
  }
  for (const api::SettingChange& setting : body.settings) {
    if (setting.value) topic.configs.emplace_back(setting.name, *setting.value);
  }
  QuietListener listener;
  client::Cluster cluster(TRY(cluster_options()), clock_, listener);
  if (const auto created = client::create_topic(cluster, topic); !created) return error_of(created.error());
  // A cluster member learns of the topic a moment after the controller has responded, and the page opens it at once.
  const MonotonicNs deadline = clock_.monotonic() + to_ns(kRequestTimeout);
  while (view_.image()->topic(body.name) == nullptr && clock_.monotonic() < deadline && pause(kMetadataPoll)) {}
  return api::Done{.says = fmt::format("Created the topic '{}'.", body.name)};
}

Result<api::Done> Actions::delete_topic(const api::DeleteTopicQuery& query, const api::TopicDeletion& body) {
  TRY(check_not_internal(query.topic));
  if (body.confirm != query.topic) return Error{Errc::invalid, "confirm: must repeat the name of the topic"};
  QuietListener listener;
  client::Cluster cluster(TRY(cluster_options()), clock_, listener);
  if (const auto deleted = client::delete_topics(cluster, {query.topic}); !deleted) return error_of(deleted.error());
  return api::Done{.says = fmt::format("Deleted the topic '{}'.", query.topic)};
}

Result<api::Done> Actions::change_settings(const api::ChangeSettingsQuery& query, const api::SettingChanges& body) {
  TRY(check_not_internal(query.topic));
  if (body.changes.empty()) return Error{Errc::invalid, "changes: must list at least one setting"};
  using Operation = client::ConfigChange::Operation;
  std::vector<client::ConfigChange> changes;
  for (const api::SettingChange& change : body.changes) {
    changes.push_back({change.name, change.value ? Operation::set : Operation::remove, change.value});
  }
  QuietListener listener;
  client::Cluster cluster(TRY(cluster_options()), clock_, listener);
  const auto altered = client::alter_configs(cluster, {client::ConfigResourceType::topic, query.topic}, changes);
  if (!altered) return error_of(altered.error());
  return api::Done{.says = fmt::format("Changed {} setting{} of '{}'.", changes.size(), changes.size() == 1 ? "" : "s", query.topic)};
}

Result<api::SettingsPreview> Actions::preview_settings(Source& source, const api::PreviewSettingsQuery& query, const api::SettingChanges& body) {
  TRY(check_not_internal(query.topic));
  return preview_topic_settings(view_, source, clock_, query.topic, body);
}

Result<api::Done> Actions::retain(const TopicPartition& partition) {
  const auto [gone, log_start_offset] = TRY(maintenance_.apply_retention(partition));
  const auto replica = view_.find(partition);
  const bool is_tiered = replica != nullptr && replica->log()->config().uploads_segments();
  api::Done done;
  if (gone.empty()) {
    done.says = is_tiered ? "No local segment was deleted: each is within the local limits, or has not been copied yet."
                          : "Nothing was deleted: all segments are within the retention limits.";
    return done;
  }
  std::int64_t bytes = 0;
  for (const storage::RetentionVerdict& verdict : gone) bytes += verdict.segment.size.value;
  done.says = fmt::format("Deleted {} {}segment{} ({} bytes). The log {} starts at offset {}. {}", gone.size(), is_tiered ? "local " : "",
                          gone.size() == 1 ? "" : "s", bytes, is_tiered ? "still" : "now", log_start_offset, storage::describe(gone.front()));
  return done;
}

Result<api::Done> Actions::compact(const TopicPartition& partition) {
  const auto run = TRY(maintenance_.compact(partition));
  api::Done done;
  if (!run) {
    done.says = "There is nothing to compact: all closed segments are clean, and the active segment is never compacted.";
    return done;
  }
  const storage::PassStatistics& s = run->statistics;
  done.says = fmt::format("Compacted offsets {} to {}: kept {} of {}, and reduced {} bytes to {}.", run->from, run->to, s.records_kept,
                          offline::counted(s.records_read, "record"), s.bytes_read, s.bytes_written);
  return done;
}

Result<api::Done> Actions::maintain(const api::MaintainQuery& query, const api::Maintenance& body) {
  if (query.partition < 0 || query.partition > INT32_MAX) return Error{Errc::invalid, "partition: must be 0 or more"};
  const TopicPartition name{query.topic, PartitionId{static_cast<std::int32_t>(query.partition)}};
  api::Done done = TRY(maintain_replica(name, body.kind));
  const auto partition = view_.find(name);
  if (partition != nullptr && partition->leadership().replica_count > 1) {
    done.says += fmt::format(" This applies only to the replica on broker {}.", view_.config().node_id.value);
  }
  return done;
}

Result<api::Done> Actions::maintain_replica(const TopicPartition& name, api::MaintenanceKind kind) {
  api::Done done;
  switch (kind) {
    case api::MaintenanceKind::roll: {
      const std::optional<Offset> base_offset = TRY(maintenance_.roll(name));
      done.says = base_offset ? fmt::format("Started a new active segment at offset {}.", *base_offset)
                              : std::string("The active segment is empty, so it was not rolled.");
      return done;
    }
    case api::MaintenanceKind::retain: return retain(name);
    case api::MaintenanceKind::compact: return compact(name);
    case api::MaintenanceKind::reindex: {
      const std::size_t segments = TRY(maintenance_.rebuild_indexes(name));
      done.says = fmt::format("Rebuilt the offset and time indexes of {} segment{}.", segments, segments == 1 ? "" : "s");
      return done;
    }
  }
  return Error{Errc::invalid, "kind: unknown value"};
}

}  // namespace cordwood::inspector
