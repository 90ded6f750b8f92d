#include "cli/console/cluster_schemas.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "cli/support/admin_client.h"
#include "cli/support/client_log.h"
#include "client/admin/groups.h"
#include "client/consumer/consumer.h"

namespace cordwood::cli {
namespace {

// The command sends no heartbeats while it waits for schemas, so this is well below the default session timeout.
constexpr DurationMs kSchemasTopicTimeout{10'000};
constexpr DurationMs kSchemasPollInterval{100};

}  // namespace

// A registry writes only to partition 0.
ClusterSchemas::ClusterSchemas(Session& session, client::ClusterOptions cluster, std::string topic)
    : session_(session), cluster_(std::move(cluster)), partition_{std::move(topic), PartitionId{0}} {
  cluster_.api_timeout = std::min(cluster_.api_timeout, kSchemasTopicTimeout);
  cluster_.request_timeout = std::min(cluster_.request_timeout, kSchemasTopicTimeout);
}

Result<void> ClusterSchemas::add_new_records(decoding::SchemaRecordSink& sink) {
  const auto error_of = [&](const client::Failure& failure) {
    if (failure.code == protocol::ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) {
      return Error{Errc::not_found, fmt::format("the cluster has no topic {}", partition_.topic)};
    }
    return Error{Errc::io, fmt::format("cannot read the topic {}: {}", partition_.topic, failure.message)};
  };
  const client::Outcome<TopicEnd> found = find_end();
  if (!found) return error_of(found.error());
  if (topic_id_ && topic_id_ != found->topic_id) {
    sink.clear();
    next_ = Offset{0};
  }
  topic_id_ = found->topic_id;
  if (const auto read = read_up_to(found->end, sink); !read) return error_of(read.error());
  return {};
}

client::Outcome<ClusterSchemas::TopicEnd> ClusterSchemas::find_end() const {
  AdminClient admin(session_, cluster_);
  const MonotonicNs deadline = admin.cluster.deadline();
  const auto metadata = TRY(admin.cluster.metadata(std::vector{partition_.topic}, "describeTopics", deadline));
  if (metadata.topics.size() != 1) return client::failure_of(protocol::ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
  const auto& topic = metadata.topics.front();
  if (topic.error_code != protocol::ErrorCode::NONE) return client::failure_of(topic.error_code);

  client::Groups offsets(admin.cluster, [](const std::string&) {});
  const client::GroupPartition key{partition_.topic, partition_.partition.value};
  auto ends = TRY(offsets.offsets_at({{key, client::kLatestTimestamp}}, deadline));
  return TopicEnd{topic.topic_id, Offset{ends[key].value_or(0)}};
}

client::Outcome<client::Nothing> ClusterSchemas::read_up_to(Offset end, decoding::SchemaRecordSink& sink) {
  if (next_ >= end) return client::Nothing{};
  ConsumerLog log(session_, cluster_.client_id, "null");
  const client::ConsumerOptions options{.reset = client::OffsetReset::earliest, .create_topics = false};
  client::Consumer consumer(cluster_, options, session_.clock, session_.random, log);
  consumer.assign({partition_});
  consumer.seek(partition_, next_);
  MonotonicNs last_progress = session_.clock.monotonic();
  while (next_ < end) {
    if (session_.interrupted || session_.clock.monotonic() - last_progress > to_ns(cluster_.api_timeout)) {
      return client::failure_of(protocol::ErrorCode::REQUEST_TIMED_OUT);
    }
    TRY(consumer.poll(kSchemasPollInterval, [&](const client::ConsumedRecord& consumed) {
      sink.add(consumed.record.key, consumed.record.value);
      return record::Walk::go_on;
    }));
    const Offset position = consumer.position(partition_).value_or(next_);
    if (std::exchange(next_, position) != position) last_progress = session_.clock.monotonic();
  }
  return client::Nothing{};
}

}  // namespace cordwood::cli
