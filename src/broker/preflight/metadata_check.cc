#include "broker/preflight/metadata_check.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/log.h"
#include "broker/metadata/features.h"

namespace cordwood::broker::preflight {
namespace {

constexpr const char* kUseMatchingKafka =
    "Cordwood supports the metadata of Apache Kafka 3.3 to 4.4. Run the Kafka version that wrote this directory, or "
    "copy topics out of it with `cordwood backup` and `cordwood restore BACKUP DIR TOPIC`.";
constexpr const char* kCopyTopicsOut =
    "Keep this directory in its Kafka cluster: a broker joins it with process.roles=broker and "
    "controller.quorum.bootstrap.servers. If the node is also a controller, first see \"Splitting a combined node\" in "
    "docs/guide/migrating.md. To serve its topics from a single node, copy them with "
    "`cordwood backup` and `cordwood restore BACKUP DIR TOPIC`.";

// Turns the warnings of the replay into notes. The start logs them when it replays the log itself.
class NoteCollector final : public Logger {
 public:
  NoteCollector(io::Path path, Findings& findings) : path_(std::move(path)), findings_(findings) {}

  void write(Severity severity, std::string_view line) override {
    if (severity >= Severity::warn) findings_.push_back({Impact::note, "metadata_file", path_, std::string(line)});
  }

 private:
  io::Path path_;
  Findings& findings_;
};

Finding unreadable_metadata(const io::Path& metadata_dir, const Error& error) {
  const io::Path log = io::join(metadata_dir, kMetadataPartition);
  Finding finding{Impact::stops_broker, "metadata_log", log, error.message(), {}, error.code};
  // Errors of the replay name their file. These three files hold nothing that a broker cannot do without.
  for (const io::Path& file :
       {io::join(log, metadata::kQuorumStateFile), io::join(log, metadata::snapshot_file_name({})),
        io::join(metadata_dir, metadata::kBootstrapCheckpoint)}) {
    if (error.what.contains(file)) finding.path = file;
  }
  if (error.code == Errc::unsupported) {
    finding.impact = Impact::stops_all;
    finding.kind = "unknown_record";
    finding.way_out = kUseMatchingKafka;
    if (io::file_name(finding.path) == metadata::kQuorumStateFile) {
      finding.way_out += " If no newer Kafka has run here, the file is corrupt: delete it.";
    }
  } else if (error.code != Errc::corrupt) {
    finding.way_out = "Check the disk and the permissions, then try again.";
  } else if (finding.path != log) {
    finding.way_out =
        "Restore this file from a backup or move it away. It only matters for the first start, which "
        "uses default feature levels without it.";
  } else {
    finding.way_out = fmt::format(
        "Restore {} from a backup, or move it out of {}. Without it, the broker adopts all partitions with their "
        "records, but topic settings, ACLs and users are lost.",
        log, metadata_dir);
  }
  return finding;
}

Result<std::optional<metadata::LoadedMetadata>> replay(io::FileSystem& fs, const SurveyedDirectory& directory,
                                                       Findings& findings) {
  if (directory.read_error) return *directory.read_error;
  NoteCollector notes(io::join(directory.path, kMetadataPartition), findings);
  metadata::LoadedMetadata loaded = TRY(metadata::load_metadata(fs, directory.path, notes));
  if (!loaded.has_records) {
    if (loaded.bootstrap.empty()) return std::optional<metadata::LoadedMetadata>();
    const metadata::SnapshotContent first{loaded.image.kraft_version, loaded.image.voters, loaded.bootstrap};
    loaded.image = TRY(metadata::image_of(first, {}));
  }
  return std::optional(std::move(loaded));
}

// A missing or unparsable file is rewritten by the start, but a valid file with another id is not.
void check_metadata_topic_id(io::FileSystem& fs, const io::Path& log, Findings& findings) {
  const Result<std::optional<Uuid>> id = storage::read_partition_metadata(fs, log);
  if (!id || !*id || **id == kMetadataTopicId) return;
  const io::Path file = io::join(log, storage::kPartitionMetadata);
  findings.push_back({Impact::stops_broker, "metadata_log", file,
                      fmt::format("{} has the topic id {}, but the id of every metadata log is {}", file,
                                  (*id)->to_string(), kMetadataTopicId.to_string()),
                      "Delete the file; the broker writes a new one at startup.", Errc::corrupt});
}

// Partitions that this node would take over from a leader on another broker. That leader may hold acknowledged
// records which were not replicated here yet; it would truncate them when it rejoins.
std::vector<std::string> partitions_led_elsewhere(const metadata::Image& image, NodeId us) {
  std::vector<std::string> names;
  for (const auto& [name, topic] : image.topics) {
    for (const auto& [id, partition] : topic->partitions) {
      if (partition.leader && partition.leader != us && std::ranges::count(partition.isr, us) > 0) {
        names.push_back(TopicPartition{name, id}.to_string());
      }
    }
  }
  return names;
}

std::size_t count_partitions_with_other_replicas(const metadata::Image& image, NodeId us) {
  std::size_t count = 0;
  for (const auto& [name, topic] : image.topics) {
    for (const auto& [id, partition] : topic->partitions) {
      if (std::ranges::any_of(partition.replicas, [&](NodeId replica) { return replica != us; })) ++count;
    }
  }
  return count;
}

}  // namespace

std::optional<metadata::LoadedMetadata> read_metadata(io::FileSystem& fs, const SurveyedDirectory& directory,
                                                      Findings& findings) {
  if (directory.has_metadata_log) check_metadata_topic_id(fs, io::join(directory.path, kMetadataPartition), findings);
  auto loaded = replay(fs, directory, findings);
  if (loaded) return *std::move(loaded);
  findings.push_back(unreadable_metadata(directory.path, loaded.error()));
  return std::nullopt;
}

void check_features(const metadata::LoadedMetadata& loaded, Findings& findings) {
  std::map<std::string, std::int16_t> features = loaded.image.features;
  if (loaded.image.kraft_version > 0) features[std::string(metadata::kKRaftVersion)] = loaded.image.kraft_version;
  const Result<void> checked = metadata::check_finalized_features(features, loaded.directory);
  if (checked) return;
  if (checked.error().code == Errc::unsupported) {
    findings.push_back({Impact::stops_all, "feature_level", loaded.directory, checked.error().what, kUseMatchingKafka});
  } else {
    findings.push_back(unreadable_metadata(io::Path(io::parent_of(loaded.directory)), checked.error()));
  }
}

void check_sole_node(const metadata::LoadedMetadata& loaded, const storage::MetaProperties& meta, Findings& findings) {
  const NodeId us = meta.node_id;
  const metadata::Image& image = loaded.image;
  if (const auto alone = metadata::check_sole_voter(loaded, us, meta.directory_id.value_or(kZeroUuid)); !alone) {
    Finding finding{Impact::stops_broker, "other_voters", loaded.directory,
                    alone.error().what,   kCopyTopicsOut, alone.error().code};
    if (image.voters.size() == 1 && image.voters.front().id == us) {
      finding.kind = "meta_properties";
      finding.path = io::join(io::parent_of(loaded.directory), storage::kMetaProperties);
      finding.way_out = fmt::format("If the metadata log belongs in this directory, set directory.id={} in {}.",
                                    image.voters.front().directory_id.to_string(), finding.path);
    } else if (image.kraft_version == 0 && loaded.leader_change_voters == std::vector{us}) {
      finding.path = io::join(loaded.directory, metadata::kQuorumStateFile);
      finding.way_out +=
          fmt::format(" Only {} names other voters: delete it if this node always ran alone.", finding.path);
    }
    findings.push_back(std::move(finding));
    return;
  }
  if (is_observers_copy(loaded, us)) {
    findings.push_back({Impact::stops_broker, "other_voters", loaded.directory,
                        fmt::format("{} belongs to a cluster with other controllers, so node {} cannot run it alone",
                                    loaded.directory, us),
                        kCopyTopicsOut, Errc::invalid});
    return;
  }
  if (const std::vector<std::string> led_elsewhere = partitions_led_elsewhere(image, us); !led_elsewhere.empty()) {
    findings.push_back(
        {Impact::stops_broker, "other_leaders", loaded.directory,
         fmt::format("{}: other brokers lead {} ({}) and may hold acknowledged records that node {} lacks; they would "
                     "discard those records if this node took over",
                     loaded.directory, count_of(led_elsewhere.size(), "partition"), list_of(led_elsewhere), us),
         "Start the cluster with Kafka and stop the other brokers before this one. To serve only the local records, "
         "copy the topics with `cordwood backup` and `cordwood restore BACKUP DIR TOPIC`."});
  } else if (const std::size_t count = count_partitions_with_other_replicas(image, us); count > 0) {
    findings.push_back({Impact::warning, "other_replicas", loaded.directory,
                        fmt::format("the metadata assigns replicas of {} to other brokers. A single node does not "
                                    "replicate, and serves only the partitions that are in sync on node {}",
                                    count_of(count, "partition"), us)});
  }
}

bool is_observers_copy(const metadata::LoadedMetadata& loaded, NodeId us) {
  if (loaded.quorum_state && loaded.quorum_state->is_brokers_copy) return true;
  std::vector<NodeId> controllers = loaded.leader_change_voters;
  if (!loaded.image.voters.empty()) {
    controllers.clear();
    for (const metadata::Voter& voter : loaded.image.voters) controllers.push_back(voter.id);
  }
  // A snapshot of a static quorum names its controllers only in their registrations.
  if (controllers.empty()) {
    for (const auto& [id, registration] : loaded.image.controllers) controllers.push_back(id);
  }
  return !controllers.empty() && std::ranges::count(controllers, us) == 0;
}

void check_controller_was_handed_over(const metadata::LoadedMetadata& loaded, const storage::MetaProperties& meta,
                                      Findings& findings) {
  const NodeId us = meta.node_id;
  const std::vector<metadata::Voter>& voters = loaded.image.voters;
  if (!loaded.has_records || voters.size() != 1 || is_observers_copy(loaded, us)) return;
  // A new disk may hold the beginning of a log in which this node was once the voter.
  if (voters.front().directory_id != meta.directory_id) return;
  findings.push_back(
      {Impact::stops_broker, "own_controller", loaded.directory,
       fmt::format("{}: node {} is the only controller of this metadata log, so no other controller knows its topics",
                   loaded.directory, us),
       "To run it as a single node, remove process.roles=broker. To grow it into a cluster, first hand the "
       "controller's role over as docs/guide/cluster.md describes. If Kafka already runs this controller on another "
       "log, do neither, and move this log out of the directory.",
       Errc::invalid});
}

void advise_fetching_metadata_again(io::FileSystem& fs, const io::Path& metadata_dir, NodeId us, Findings& findings) {
  const io::Path log = io::join(metadata_dir, kMetadataPartition);
  const Result<std::optional<metadata::QuorumState>> state = metadata::read_quorum_state(fs, log);
  // The log of the quorum's last known leader may be the only one.
  const bool is_a_copy = !state || !*state || (*state)->is_brokers_copy || (*state)->leader != us;
  for (Finding& finding : findings) {
    if (finding.kind != "metadata_log" || finding.code != Errc::corrupt || finding.path != log) continue;
    if (is_a_copy) {
      finding.impact = Impact::warning;
      finding.cause = fmt::format("{} is corrupt or incomplete, which a power cut can cause", log);
      finding.way_out = "The broker fetches the metadata from its controller again.";
    } else {
      finding.way_out = fmt::format("Move {} out of {}. The broker then fetches the metadata from its controller.", log,
                                    metadata_dir);
    }
  }
}

}  // namespace cordwood::broker::preflight
