#include "offline/query/chosen_partitions.h"

#include "datadir/unserved_partitions.h"
#include "offline/replica/replica_faults.h"

namespace cordwood::offline {

Result<ChosenPartitions> open_chosen(cli::Session& session, std::string_view command,
                                     const std::vector<std::string>& words) {
  ChosenPartitions chosen{TRY(open_data_directory(session.files, words.front())), {}};
  const ReadChoice choice = TRY(choose_to_read(chosen.data, {words.begin() + 1, words.end()}));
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
  return chosen;
}

}  // namespace cordwood::offline
