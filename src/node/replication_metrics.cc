#include "node/replication_metrics.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config.h"
#include "broker/replication/partition_table.h"
#include "broker/replication_health.h"
#include "broker/role/cluster_role.h"
#include "node/metrics.h"

namespace cordwood::node {
namespace {

// The values of Kafka's BrokerState.
constexpr int kBrokerRunning = 3;
constexpr int kBrokerPendingControlledShutdown = 6;

// A replica on this broker. As in Kafka, only a leader reports the state of its partition; a follower reports zeros.
struct ReplicaNumbers {
  TopicPartition name;
  bool is_leader = false;
  bool is_reassigning = false;
  std::size_t in_sync = 0;
  std::size_t replication_factor = 0;
  std::size_t min_isr = 0;

  bool is_under_replicated() const { return in_sync < replication_factor; }
  bool is_under_min_isr() const { return in_sync < min_isr; }
  bool is_at_min_isr() const { return is_leader && in_sync == min_isr; }
};

struct LocalReplicas {
  std::vector<ReplicaNumbers> replicas;  // by name
  std::size_t offline = 0;
};

LocalReplicas local_replicas(const broker::View& view, const broker::metadata::Image& image) {
  LocalReplicas local;
  for (const auto& partition : view.partitions()) {
    ReplicaNumbers& numbers = local.replicas.emplace_back(ReplicaNumbers{.name = partition->name()});
    if (partition->check_leader(-1) == protocol::ErrorCode::KAFKA_STORAGE_ERROR) ++local.offline;
    const broker::Partition::Leadership role = partition->leadership();
    const broker::metadata::PartitionState* state = image.partition(partition->name());
    if (!role.is_leader || state == nullptr) continue;
    numbers.is_leader = true;
    numbers.is_reassigning = broker::is_reassigning(*state);
    numbers.in_sync = role.isr_size;
    numbers.replication_factor = broker::replication_factor(*state);
    numbers.min_isr = broker::effective_min_isr(*state, partition->log()->config().min_insync_replicas);
  }
  std::ranges::sort(local.replicas, {}, &ReplicaNumbers::name);

  // A replica whose log directory is missing is not in the partition table.
  std::size_t assigned = 0;
  for (const auto& [name, topic] : image.topics) {
    for (const auto& [id, state] : topic->partitions) {
      if (view.role().expects_replica(state)) ++assigned;
    }
  }
  local.offline += assigned - std::min(assigned, local.replicas.size());
  return local;
}

template <class Number>
void write_gauge(metrics::TextWriter& text, std::string_view name, std::string_view help, Number value) {
  text.family(name, "gauge", help);
  text.sample("", value);
}

void write_counter(metrics::TextWriter& text, std::string_view name, std::string_view help, std::uint64_t value) {
  text.family(name, "counter", help);
  text.sample("", value);
}

void write_replica_counts(metrics::TextWriter& text, const LocalReplicas& local) {
  const auto count = [&](std::string_view name, std::string_view help, auto is_counted) {
    write_gauge(text, name, help, std::ranges::count_if(local.replicas, is_counted));
  };
  write_gauge(text, "kafka_server_replicamanager_partitioncount", "Partitions on this broker.", local.replicas.size());
  count("kafka_server_replicamanager_leadercount", "Partitions that this broker leads.", &ReplicaNumbers::is_leader);
  count("kafka_server_replicamanager_underreplicatedpartitions",
        "Leader partitions with a replica that is not in sync.", &ReplicaNumbers::is_under_replicated);
  count("kafka_server_replicamanager_underminisrpartitioncount",
        "Leader partitions with fewer in-sync replicas than min.insync.replicas.", &ReplicaNumbers::is_under_min_isr);
  count("kafka_server_replicamanager_atminisrpartitioncount",
        "Leader partitions with exactly min.insync.replicas in-sync replicas.", &ReplicaNumbers::is_at_min_isr);
  count("kafka_server_replicamanager_reassigningpartitions", "Leader partitions that are being reassigned.",
        &ReplicaNumbers::is_reassigning);
  write_gauge(text, "kafka_server_replicamanager_offlinereplicacount",
              "Replicas on this broker whose log is unavailable.", local.offline);
}

void write_partition_series(metrics::TextWriter& text, std::span<const ReplicaNumbers> replicas) {
  replicas = replicas.first(std::min(replicas.size(), kMostSeries));
  std::vector<std::string> labels;
  labels.reserve(replicas.size());
  for (const ReplicaNumbers& replica : replicas) {
    labels.push_back(
        fmt::format(R"(topic="{}",partition="{}")", metrics::escape_label(replica.name.topic), replica.name.partition));
  }
  const auto series = [&](std::string_view name, std::string_view help, auto value_of) {
    text.family(name, "gauge", help);
    for (std::size_t i = 0; i < replicas.size(); ++i) {
      text.sample(labels[i], static_cast<std::size_t>(std::invoke(value_of, replicas[i])));
    }
  };
  series("kafka_cluster_partition_underreplicated", "1 on the leader if a replica is not in sync, otherwise 0.",
         &ReplicaNumbers::is_under_replicated);
  series("kafka_cluster_partition_underminisr", "1 on the leader if acks=all is rejected, otherwise 0.",
         &ReplicaNumbers::is_under_min_isr);
  series("kafka_cluster_partition_atminisr", "1 on the leader if the ISR has exactly its minimum size, otherwise 0.",
         &ReplicaNumbers::is_at_min_isr);
  series("kafka_cluster_partition_insyncreplicascount", "In-sync replicas; 0 on a follower.", &ReplicaNumbers::in_sync);
  series("kafka_cluster_partition_replicascount", "The replication factor; 0 on a follower.",
         &ReplicaNumbers::replication_factor);
}

void write_replication_traffic(metrics::TextWriter& text, const broker::View& view) {
  const broker::IsrChanges isr = view.isr_changes();
  write_counter(text, "kafka_server_replicamanager_isrshrinks_total", "ISR shrinks.", isr.shrinks);
  write_counter(text, "kafka_server_replicamanager_isrexpands_total", "ISR expansions.", isr.expands);
  write_counter(text, "kafka_server_replicamanager_failedisrupdates_total",
                "ISR changes that the controller did not accept.", isr.failed);
  write_counter(text, "kafka_controller_controllerstats_uncleanleaderelections_total",
                "Unclean elections that made this broker a leader.", view.unclean_elections());

  const broker::FollowerTotals followers = view.follower_totals();
  write_counter(text, "kafka_server_brokertopicmetrics_replicationbytesin_total",
                "Bytes of record batches fetched from leaders.", followers.bytes_in);
  write_counter(text, "kafka_server_brokertopicmetrics_replicationbytesout_total",
                "Bytes of record batches sent to followers.", view.traffic().all.replication_bytes_out);
  constexpr std::string_view kFetchers = R"(clientId="Replica")";
  text.family("kafka_server_replicafetchermanager_maxlag", "gauge", "The largest lag of a follower, in offsets.");
  text.sample(kFetchers, followers.max_lag.value);
  text.family("kafka_server_replicafetchermanager_failedpartitionscount", "gauge",
              "Followers that cannot store what their leader sends.");
  text.sample(kFetchers, followers.failed_partitions);
  write_counter(text, "cordwood_follower_truncations_total", "Truncations of a follower's log.", followers.truncations);
  write_counter(text, "cordwood_follower_corrupt_fetches_total", "Fetches in which a leader sent a corrupt batch.",
                followers.corrupt_fetches);
}

void write_cluster_counts(metrics::TextWriter& text, const broker::metadata::Image& image) {
  std::size_t partitions = 0;
  std::size_t offline = 0;
  std::size_t not_preferred = 0;
  for (const auto& [name, topic] : image.topics) {
    for (const auto& [id, state] : topic->partitions) {
      ++partitions;
      if (!state.leader) ++offline;
      if (!state.replicas.empty() && state.leader != state.replicas.front()) ++not_preferred;
    }
  }
  const auto fenced = std::ranges::count_if(image.brokers, [](const auto& entry) { return entry.second.fenced; });
  write_gauge(text, "kafka_controller_kafkacontroller_globaltopiccount", "Topics in the cluster.", image.topics.size());
  write_gauge(text, "kafka_controller_kafkacontroller_globalpartitioncount", "Partitions in the cluster.", partitions);
  write_gauge(text, "kafka_controller_kafkacontroller_offlinepartitionscount", "Partitions without a leader.", offline);
  write_gauge(text, "kafka_controller_kafkacontroller_preferredreplicaimbalancecount",
              "Partitions that their preferred leader does not lead.", not_preferred);
  write_gauge(text, "kafka_controller_kafkacontroller_activebrokercount", "Registered brokers that are not fenced.",
              std::ssize(image.brokers) - fenced);
  write_gauge(text, "kafka_controller_kafkacontroller_fencedbrokercount", "Registered brokers that are fenced.",
              fenced);
}

bool reports_active_controller(const broker::View& view, const broker::metadata::Image& image,
                               ControllerLocation controller) {
  if (view.role().is_own_controller()) return true;
  const auto first = std::ranges::find_if(image.brokers, [](const auto& entry) { return !entry.second.fenced; });
  return controller == ControllerLocation::same_process && first != image.brokers.end() &&
         first->first == view.config().node_id;
}

void write_membership(metrics::TextWriter& text, const broker::View& view, const broker::metadata::Image& image,
                      TimestampMs now, ControllerLocation controller) {
  const bool can_be_fenced = !view.role().is_own_controller();
  const auto found = image.brokers.find(view.config().node_id);
  const bool is_registered = found != image.brokers.end();
  const bool is_leaving = can_be_fenced && is_registered && found->second.in_controlled_shutdown;
  write_gauge(text, "kafka_controller_kafkacontroller_activecontrollercount",
              "1 on a single node, and on one of the brokers that share a process with their controller.",
              reports_active_controller(view, image, controller) ? 1 : 0);
  write_gauge(text, "kafka_server_kafkaserver_brokerstate", "3 while running, 6 during a controlled shutdown.",
              is_leaving ? kBrokerPendingControlledShutdown : kBrokerRunning);
  write_gauge(text, "cordwood_broker_fenced", "1 if the controller has fenced this broker, otherwise 0.",
              can_be_fenced && (!is_registered || found->second.fenced) ? 1 : 0);

  const broker::QuorumStatus quorum = view.quorum();
  write_gauge(text, "cordwood_controller_reachable", "1 while the active controller responds, otherwise 0.",
              quorum.problem.empty() ? 1 : 0);
  // The second spelling is that of Strimzi's rules.
  for (const std::string_view prefix : {"kafka_server_broker_metadata_metrics", "kafka_server_brokermetadatametrics"}) {
    write_gauge(text, fmt::format("{}_last_applied_record_offset", prefix),
                "Offset of the last metadata record that this broker has applied.", quorum.applied_offset);
    write_gauge(text, fmt::format("{}_last_applied_record_lag_ms", prefix),
                "Age of that record, in milliseconds; 0 on a single node.",
                now.value - std::clamp(quorum.applied_timestamp.value_or(now), TimestampMs{0}, now).value);
  }
}

}  // namespace

void write_replication_metrics(metrics::TextWriter& text, const broker::View& view, TimestampMs now) {
  write_replication_metrics(text, view, now, ControllerLocation::elsewhere);
}

void write_replication_metrics(metrics::TextWriter& text, const broker::View& view, TimestampMs now,
                               ControllerLocation controller) {
  const auto image = view.image();
  const LocalReplicas local = local_replicas(view, *image);
  write_replica_counts(text, local);
  write_partition_series(text, local.replicas);
  write_replication_traffic(text, view);
  write_cluster_counts(text, *image);
  write_membership(text, view, *image, now, controller);
}

}  // namespace cordwood::node
