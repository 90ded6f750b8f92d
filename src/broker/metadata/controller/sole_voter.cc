#include "broker/metadata/controller/sole_voter.h"

#include <map>
#include <string>
#include <utility>

#include "broker/metadata/features.h"

namespace cordwood::broker::metadata {
namespace {

// A VotersRecord stores no security protocol.
std::vector<Endpoint> voter_endpoints(const ControllerOptions& options) {
  std::vector<Endpoint> endpoints{options.controller_listener};
  endpoints.front().security_protocol = 0;
  return endpoints;
}

}  // namespace

ControllerOptions metadata_log_options(const Config& config) {
  ControllerOptions options;
  options.node_id = config.node_id;
  options.metadata_dir = config.metadata_log_dir.empty() ? config.log_dirs.front() : config.metadata_log_dir;
  options.cluster_id = config.cluster_id;
  options.broker_defaults = config.given;
  options.snapshot_after_bytes = config.metadata_log_max_record_bytes_between_snapshots;
  options.snapshot_after_ms = config.metadata_log_max_snapshot_interval_ms;
  options.log.segment_bytes = config.metadata_log_segment_bytes;
  options.log.segment_ms = config.metadata_log_segment_ms;
  options.log.retention = {config.metadata_max_retention_bytes, config.metadata_max_retention_ms};
  return options;
}

Result<std::vector<MetadataRecord>> first_log_records(const LoadedMetadata& loaded, std::vector<MetadataRecord> adopted,
                                                      const ControllerOptions& options) {
  std::map<std::string, std::int16_t> features = loaded.image.features;
  if (!loaded.has_records) {
    Image first = TRY(image_of(SnapshotContent{{}, {}, loaded.bootstrap}, {}));
    features = std::move(first.features);
  }
  if (loaded.image.kraft_version > 0) features[std::string(kKRaftVersion)] = loaded.image.kraft_version;
  TRY(check_finalized_features(features, loaded.directory));
  if (loaded.has_records) return std::vector<MetadataRecord>{};

  const std::int16_t metadata_version = features[std::string(kMetadataVersion)];
  std::vector<MetadataRecord> records = loaded.bootstrap;
  for (MetadataRecord& record : adopted) records.push_back(record_for(metadata_version, std::move(record.body)));
  if (features[std::string(kElrVersion)] >= 1) {
    // Eligible leader replicas need a cluster-wide value. It starts as the static one.
    const auto given = options.broker_defaults.find("min.insync.replicas");
    records.push_back({ConfigRecord{static_cast<std::int8_t>(ResourceType::broker), "", "min.insync.replicas",
                                    given == options.broker_defaults.end() ? "1" : given->second},
                       0});
  }
  if (metadata_version >= kMetadataTransactionsFrom) {
    records.insert(records.begin(), {BeginTransactionRecord{"Bootstrap records"}, 0});
    records.push_back({EndTransactionRecord{}, 0});
  }
  return records;
}

QuorumState sole_voter_state(const Image& image, NodeId us, std::int32_t epoch) {
  QuorumState state;
  state.version = image.kraft_version >= 1 ? 1 : 0;
  state.leader = us;
  state.leader_epoch = epoch;
  if (state.version == 0) state.voters = {us};
  return state;
}

std::vector<ControlRecord> epoch_start_records(const Image& image, const ControllerOptions& options,
                                               bool voters_in_log) {
  LeaderChangeMessage leader;
  leader.leader_id = options.node_id.value;
  leader.voters.push_back({options.node_id.value, {}});
  leader.granting_voters.push_back({options.node_id.value, {}});
  std::vector<ControlRecord> records;
  records.emplace_back(std::move(leader));
  if (image.kraft_version < 1) return records;

  std::vector<Voter> voters = image.voters;
  std::vector<Endpoint> endpoints = voter_endpoints(options);
  if (voters_in_log && voters.front().endpoints == endpoints) return records;
  voters.front().endpoints = std::move(endpoints);
  records.emplace_back(KRaftVersionRecord{0, image.kraft_version});
  records.emplace_back(to_record(voters));
  return records;
}

std::vector<ControlRecord> kraft_upgrade_records(const ControllerOptions& options, Uuid directory_id,
                                                 std::int16_t kraft_version) {
  const Voter us{options.node_id, directory_id, voter_endpoints(options)};
  return {KRaftVersionRecord{0, kraft_version}, to_record(std::vector{us})};
}

bool is_snapshot_due(const MetadataLog& log, const ControllerOptions& options, MonotonicNs now) {
  if (log.bytes_since_snapshot() >= options.snapshot_after_bytes) return true;
  return options.snapshot_after_ms > DurationMs{0} && log.bytes_since_snapshot() > ByteCount{0} &&
         now - log.last_snapshot_at() >= to_ns(options.snapshot_after_ms);
}

}  // namespace cordwood::broker::metadata
