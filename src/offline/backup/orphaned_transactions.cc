#include "offline/backup/orphaned_transactions.h"

#include <fmt/format.h>

#include "broker/metadata/topic_name.h"
#include "broker/totals.h"
#include "offline/check/start_forecast.h"

namespace cordwood::offline {

std::vector<std::string> describe_orphaned_transactions(const storage::PartitionLog& log) {
  const TopicPartition& partition = log.partition();
  const char* effect = partition.topic == broker::metadata::kConsumerOffsets
                           ? "Its offsets stay pending, which blocks consumers that request stable offsets"
                           : "Consumers with isolation.level=read_committed stop there";
  std::vector<std::string> warnings;
  for (const broker::OpenTransaction& open : broker::open_transactions_in(log)) {
    warnings.push_back(fmt::format(
        "{0}: producer {1} has an open transaction at offset {2}. {3}. No coordinator will end it; to abort it, start "
        "the broker and run `kafka-transactions --bootstrap-server HOST:PORT abort --topic {4} --partition {5} "
        "--start-offset {2}`.",
        partition.to_string(), open.producer_id, open.first_offset, effect, partition.topic, partition.partition));
  }
  return warnings;
}

std::vector<std::string> describe_orphaned_transactions(cli::Session& session, const io::Path& log_dir,
                                                        const TopicPartition& partition) {
  std::vector<std::string> warnings;
  with_trial_log(session, io::join(log_dir, partition.to_string()),
                 storage::context_at_next_start(session.files, log_dir, partition),
                 [&](const storage::PartitionLog& log) { warnings = describe_orphaned_transactions(log); });
  return warnings;
}

}  // namespace cordwood::offline
