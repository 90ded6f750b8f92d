#include "broker/preflight/voter_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <tuple>
#include <variant>
#include <vector>

#include "broker/metadata/log/log_walk.h"
#include "broker/metadata/log/metadata_batch.h"
#include "broker/metadata/log/metadata_log.h"
#include "broker/metadata/observer/copy_mark.h"

namespace cordwood::broker::preflight {
namespace {

// The latest voters in the files of a metadata log.
struct StoredVoters {
  std::vector<metadata::Voter> dynamic_quorum;
  std::vector<NodeId> static_quorum;  // counts only if there is no dynamic one

  void apply(const metadata::ControlRecord& record) {
    if (const auto* voters = std::get_if<metadata::VotersRecord>(&record)) {
      dynamic_quorum = metadata::from_record(*voters);
    } else if (const auto* change = std::get_if<metadata::LeaderChangeMessage>(&record)) {
      static_quorum.clear();
      for (const auto& voter : change->voters) static_quorum.push_back(NodeId{voter.voter_id});
    }
  }

  bool include(const storage::MetaProperties& node) const {
    if (dynamic_quorum.empty()) return std::ranges::count(static_quorum, node.node_id) > 0;
    return std::ranges::any_of(dynamic_quorum, [&](const metadata::Voter& voter) {
      return voter.id == node.node_id && voter.directory_id == node.directory_id.value_or(voter.directory_id);
    });
  }
};

// A corrupt log is still its voter's, so this keeps what it has read before an error. read_metadata() reports errors.
StoredVoters read_stored_voters(io::FileSystem& fs, const io::Path& log) {
  StoredVoters voters;
  const metadata::BatchVisitor visitor{.control = [&](const metadata::ControlRecord& record, Offset) {
    voters.apply(record);
    return Result<void>();
  }};
  Offset from{0};
  const auto visit = [&](const record::BatchView& batch, const std::string& where) {
    const bool is_relevant = batch.header().is_control() && batch.base_offset() >= from;
    return is_relevant ? metadata::decode_batch(batch, where, visitor) : Result<void>();
  };
  std::vector<metadata::SnapshotId> snapshots(1);  // The first one is written by the format tool.
  if (const auto later = metadata::list_snapshots(fs, log))
    snapshots.insert(snapshots.end(), later->begin(), later->end());
  Offset covered{0};
  for (const metadata::SnapshotId snapshot : snapshots) {
    if (metadata::walk_batch_file(fs, io::join(log, metadata::snapshot_file_name(snapshot)), visit)) {
      covered = snapshot.end_offset;
    }
  }
  // A snapshot does not store the voters of a static quorum.
  if (!voters.dynamic_quorum.empty()) from = covered;
  std::ignore = metadata::walk_metadata_log(fs, log, visit, covered);
  return voters;
}

}  // namespace

void reject_voters_log(io::FileSystem& fs, const io::Path& metadata_dir, const storage::MetaProperties& meta,
                       Findings& findings) {
  const io::Path log = io::join(metadata_dir, kMetadataPartition);
  if (metadata::is_marked_as_copy(fs, log)) return;
  StoredVoters voters = read_stored_voters(fs, log);
  if (const auto state = metadata::read_quorum_state(fs, log); state && *state) {
    voters.static_quorum.insert(voters.static_quorum.end(), (*state)->voters.begin(), (*state)->voters.end());
  }
  if (!voters.include(meta)) return;
  findings.push_back(
      {Impact::stops_broker, "voter_log", log,
       fmt::format("{} is the log of voter {} of the controller quorum, and Cordwood cannot vote in its place", log,
                   meta.node_id),
       fmt::format("Move it to a new directory, copy meta.properties there, and run Kafka on that directory with "
                   "process.roles=controller: see \"Splitting a combined node\" in docs/guide/migrating.md. If node {} "
                   "has left the quorum, or its controller has another log, just move this log out of {}.",
                   meta.node_id, metadata_dir),
       Errc::invalid});
}

}  // namespace cordwood::broker::preflight
