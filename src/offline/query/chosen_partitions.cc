#include "offline/query/chosen_partitions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "datadir/unserved_partitions.h"
#include "offline/backup/backup_manifest.h"
#include "offline/query/absent_partitions.h"
#include "offline/remote/store_option.h"
#include "offline/replica/replica_faults.h"

namespace cordwood::offline {

Result<DataDirectory> open_directory_or_backup(io::FileSystem& fs, const std::string& dirs) {
  Result<DataDirectory> data = open_data_directory(fs, dirs);
  if (data) return data;
  const Result<bool> is_backup = fs.exists(io::join(dirs, kManifest));
  if (!is_backup || !*is_backup) return data;
  const BackupManifest manifest = TRY(read_manifest(fs, dirs));
  std::vector<io::Path> log_dirs;
  for (int i = 0; i < manifest.log_dirs; ++i) {
    log_dirs.push_back(io::join(dirs, std::to_string(i)));
    TRY(fs.status(log_dirs.back()));
  }
  return open_data_directory(fs, fmt::format("{}", fmt::join(log_dirs, ",")));
}

Result<ChosenPartitions> open_chosen(cli::Session& session, std::string_view command, const cli::Options& options,
                                     OffsetRange wanted) {
  const std::vector<std::string>& words = options.words();
  ChosenPartitions chosen{TRY(open_directory_or_backup(session.files, words.front())), {}, {}};
  const std::vector<std::string> topics(words.begin() + 1, words.end());
  // This comes first, because it also explains why a topic that is only on other brokers is not found.
  for (const std::string& warning : describe_absent_partitions(chosen.data, topics)) {
    session.err.print("cordwood {}: {}\n", command, warning);
  }
  const ReadChoice choice = TRY(choose_to_read(chosen.data, topics));
  chosen.partitions = choice.partitions;
  for (const PartitionOnDisk* skipped : choice.skipped) {
    session.err.print("cordwood {}: {}\n", command, describe_skipped(*skipped));
  }
  for (const std::string& warning : chosen.data.warnings) session.err.print("cordwood {}: {}\n", command, warning);
  if (chosen.data.in_use())
    session.err.print("cordwood {}: a broker is using the directory, so the newest records may be missing\n", command);
  for (const PartitionOnDisk* partition : chosen.partitions) {
    const auto warning = describe_marked_replica(session.files, partition->directory);
    if (warning) session.err.print("cordwood {}: {}\n", command, *warning);
  }
  if (std::ranges::none_of(chosen.partitions, &PartitionOnDisk::is_tiered)) return chosen;
  chosen.tier = TRY(OfflineTier::open(options, session, command, chosen.data));
  chosen.tier.add_parts_to(chosen.data);
  for (const PartitionOnDisk* partition : chosen.partitions) {
    const TieredLog* log = chosen.tier.log_in(partition->directory);
    if (chosen.tier.store() != nullptr || log == nullptr || !log->has_remote_only_records()) continue;
    if (!wanted.touches(log->log_start, log->local_start - OffsetDelta{1})) continue;
    session.err.print("cordwood {}: {}: left out {}, which only remote storage has; {}\n", command,
                      partition->partition.to_string(), describe_offsets(log->log_start, log->local_start),
                      kStoreAdvice);
  }
  return chosen;
}

}  // namespace cordwood::offline
