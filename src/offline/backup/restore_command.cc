// restore BACKUP DIR [TOPIC…]: copies a backup, or some of its topics, into empty log directories.
//
// This file reads the arguments, chooses the kind of restore and prints the result. restore.h and node_restore.h copy
// the files.
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/topic_name.h"
#include "command/command.h"
#include "command/help.h"
#include "datadir/named_paths.h"
#include "datadir/rendering.h"
#include "offline/backup/backup_manifest.h"
#include "offline/backup/cluster_backup.h"
#include "offline/backup/node_restore.h"
#include "offline/backup/restore.h"
#include "offline/backup/restored_replicas.h"
#include "offline/backup/topic_origin.h"
#include "offline/file_copy.h"
#include "offline/remote/tiered_copies.h"
#include "offline/replica/membership.h"
#include "storage/directory_files.h"

namespace cordwood::offline {
namespace {

constexpr cli::OptionSpec kRestoreOptions[] = {
    {.name = "with-groups", .help = "with TOPIC: also restore all groups, with their offsets and configs"},
    {.name = "keep-all",
     .help = "with TOPIC: discard the topics' own retention settings and cleanup.policy, so that no record is deleted"},
    {.name = "json", .help = "print one JSON object per line"},
    {.name = "help", .help = "show this help", .letter = 'h'},
};
constexpr cli::Positional kRestorePositionals[] = {
    {.name = "BACKUP", .help = "directory created by 'cordwood backup'"},
    {.name = "DIR",
     .help = "log directory to restore into; it must be empty or not exist. For a backup of several "
             "directories, give the same number, separated by commas. With TOPIC, it may also be the "
             "directories of a stopped cluster member"},
    {.name = "TOPIC", .help = "restore only these topics", .required = false, .repeatable = true},
};
constexpr cli::Grammar kRestoreGrammar{
    .habit = cli::Habit::own, .options = kRestoreOptions, .positionals = kRestorePositionals};

// `owner` ends the line.
void print_restored(const cli::Options& options, cli::Session& session, std::int64_t files, ByteCount bytes,
                    std::string_view owner) {
  const std::string& target = options.words()[1];
  if (!options.has("json")) {
    session.out.print("Restored {} ({}) to {}{}\n", counted(files, "file"), human_size(bytes), target, owner);
    return;
  }
  std::string out;
  JsonLine line(out);
  line.text("restored", target).number("files", files).number("bytes", bytes.value);
  line.end();
  session.out.write(out);
}

Result<std::set<TopicPartition>> partitions_to_restore(const cli::Options& options, const Restore& restore) {
  std::set<TopicPartition> partitions =
      TRY(restore.choose_partitions({options.words().begin() + 2, options.words().end()}));
  if (!options.has("with-groups")) return partitions;
  for (const TopicPartition& partition : restore.all_partitions()) {
    // Share groups keep their progress in a topic of its own, and cannot fetch without it.
    if (partition.topic == broker::metadata::kConsumerOffsets ||
        partition.topic == broker::metadata::kShareGroupState) {
      partitions.insert(partition);
    }
  }
  return partitions;
}

Result<int> restore_cluster(const cli::Options& options, cli::Session& session, const ClusterManifest& cluster,
                            const std::vector<io::Path>& roots) {
  const io::Path& backup = options.words()[0];
  if (options.words().size() > 2) {
    return Error{Errc::invalid, fmt::format("{} is the backup of a cluster. To restore topics, pass the folder of a "
                                            "broker, such as {}",
                                            backup, io::join(backup, cluster.nodes.front().name))};
  }
  const RestoredTotals totals = TRY(restore_nodes(session, backup, cluster, roots, nullptr));
  print_restored(options, session, totals.files, totals.bytes,
                 fmt::format(", for a cluster of {}", counted(std::ssize(cluster.nodes) - 1, "broker")));
  print_restore_note(session,
                     "at the next start the replicas of each partition compare their logs and keep the best "
                     "one. Leader epochs and producer ids have skipped ahead");
  return 0;
}

Result<int> restore_topics_into_member(const cli::Options& options, cli::Session& session,
                                       const BackupManifest& manifest, const Membership& member,
                                       const std::vector<io::Path>& log_dirs) {
  if (options.has("keep-all")) {
    return Error{Errc::invalid, "--keep-all cannot be used on a cluster member, whose controller has the settings"};
  }
  // The files go to the directories that the member's metadata names.
  Restore restore(session, options.words()[0], manifest,
                  std::vector<io::Path>(static_cast<std::size_t>(manifest.log_dirs)));
  const std::set<TopicPartition> partitions = TRY(partitions_to_restore(options, restore));
  const ReplicaCopies copies = TRY(restore.restore_replicas(partitions, member, log_dirs));
  for (const std::string& skipped : copies.skipped) print_restore_note(session, skipped);
  if (copies.restored.empty()) return Error{Errc::invalid, "no partition was restored"};
  print_restored(options, session, restore.copied_files(), restore.copied_bytes(),
                 fmt::format(", for a broker with node.id={}", member.node_id));
  print_restore_note(session, fmt::format("marked {} as short. At its next start the broker catches up with the other "
                                          "replicas, and it leads only if none of them has a better log",
                                          counted(std::ssize(copies.restored), "replica")));
  return 0;
}

Result<int> restore_backup(const cli::Options& options, cli::Session& session) {
  const std::vector<std::string>& words = options.words();
  if (words.size() < 2)
    return Error{Errc::invalid, "expected two arguments: the backup directory and the directory to restore into"};
  const bool is_whole = words.size() == 2;
  if (is_whole && options.has("keep-all")) {
    return Error{
        Errc::invalid,
        "--keep-all requires topic names, because a full restore does not change settings. Use '*' for all topics."};
  }
  const std::vector<io::Path> targets = named_paths(session.files, words[1]);
  if (const std::optional<ClusterManifest> cluster = TRY(read_cluster_manifest(session.files, words[0]))) {
    return restore_cluster(options, session, *cluster, targets);
  }
  const BackupManifest manifest = TRY(read_manifest(session.files, words[0]));
  if (const Membership owner = Membership::of(session.files, targets); !is_whole && owner.is_member()) {
    return restore_topics_into_member(options, session, manifest, owner, targets);
  }
  TRY(require_directory_count(static_cast<std::size_t>(manifest.log_dirs), targets.size()));
  Restore restore(session, words[0], manifest, targets);
  std::set<TopicPartition> partitions = TRY(partitions_to_restore(options, restore));
  for (const io::Path& target : targets) TRY(expect_nothing_at(session.files, target));
  if (!is_whole) {
    TRY(choose_local_partitions(session.files, restore.sources(), partitions));
    restore.warn_of_replicas(restore.membership_of_backup(), partitions);
  }

  const OwnRetention retention = options.has("keep-all") ? OwnRetention::drop : OwnRetention::carry_over;
  Result<void> restored =
      is_whole ? restore_node(session, restore, targets) : restore.restore_partitions(partitions, retention);
  if (restored) restored = mark_complete_copies(session.files, targets);
  if (!restored) return restore.remove_partial_copy(restored.error());

  const auto meta = storage::read_meta_properties(session.files, targets.front());
  print_restored(options, session, restore.copied_files(), restore.copied_bytes(),
                 meta && *meta ? fmt::format(", for a broker with node.id={}", (*meta)->node_id) : std::string());
  return 0;
}

int run_restore(const cli::Command& self, const cli::Words& words, cli::Session& session) {
  return cli::run_own(self, words, session, restore_backup);
}

}  // namespace

extern const cli::Command restore_command{
    .name = "restore",
    .summary = "restore a whole backup or selected topics",
    .details =
        "Every file is checked against the manifest while it is copied, and keeps its permissions. Leader epochs and "
        "producer ids skip ahead, so that running clients notice the restore. The replicas of a cluster member are "
        "marked instead, so that they catch up before they lead. The backup of a whole 'cordwood --brokers N' "
        "directory brings back every node. A restored broker deletes no remote object of the original.\n"
        "If you name topics, they keep their ids. If the backup has a metadata log, they also keep their partition "
        "count and their own settings. The broker's defaults never delete their records: a topic without its own "
        "values gets retention.ms=-1, retention.bytes=-1 and cleanup.policy=delete.",
    .grammar = &kRestoreGrammar,
    .run = run_restore,
};

}  // namespace cordwood::offline
