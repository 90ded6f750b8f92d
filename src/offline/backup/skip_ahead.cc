#include "offline/backup/skip_ahead.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>
#include <variant>
#include <vector>

#include "base/log.h"
#include "broker/metadata/controller/adoption.h"
#include "broker/metadata/controller/adoption_survey.h"
#include "broker/metadata/controller/sole_voter.h"
#include "broker/metadata/log/metadata_log.h"
#include "datadir/session_clock.h"

namespace cordwood::offline {
namespace {

constexpr std::int64_t kMinEpochStep = 100'000;             // plus one for each second of the backup's age
constexpr std::int64_t kMinProducerIdStep = 1'000'000'000;  // plus 1,000 for each millisecond
// A clock that is far off must not use up the epochs.
constexpr std::int64_t kMaxBackupAgeMs = std::int64_t{10} * 365 * 24 * 3600 * 1000;

std::int32_t skipped_epoch(std::int32_t epoch, std::int64_t age_ms) {
  const std::int64_t half_of_the_rest = (std::int64_t{INT32_MAX} - epoch) / 2;
  return static_cast<std::int32_t>(epoch + std::min(kMinEpochStep + age_ms / 1000, half_of_the_rest));
}

// A PartitionChangeRecord can only add one to the epoch. A PartitionRecord replaces the partition, in Kafka too.
std::vector<broker::metadata::MetadataRecord> skipping_records(const broker::metadata::Image& image, NodeId node_id,
                                                               std::int64_t age_ms) {
  std::vector<broker::metadata::MetadataRecord> records;
  for (broker::metadata::MetadataRecord& record : broker::metadata::image_to_records(image)) {
    auto* partition = std::get_if<broker::metadata::PartitionRecord>(&record.body);
    if (partition == nullptr) continue;
    partition->leader_epoch = skipped_epoch(partition->leader_epoch, age_ms);
    partition->partition_epoch = skipped_epoch(partition->partition_epoch, age_ms);
    records.push_back(std::move(record));
  }
  const std::int64_t next_id =
      broker::metadata::producer_id_block_start(image.next_producer_id + kMinProducerIdStep + age_ms * 1000);
  records.push_back(broker::metadata::next_producer_id_record(next_id, node_id, image.metadata_version()));
  return records;
}

}  // namespace

Result<void> skip_counters_ahead(cli::Session& session, const io::Path& metadata_dir, NodeId node_id,
                                 TimestampMs backup_created) {
  SessionClock clock(session.clock);
  MemoryLogger quiet;
  const storage::LogEnvironment environment{
      .fs = &session.files, .clock = &clock, .random = &session.random, .logger = &quiet};
  const auto loaded = TRY(broker::metadata::load_metadata(session.files, metadata_dir, quiet));
  if (!loaded.has_records) return {};
  const std::int64_t now_ms = clock.now().value;
  const std::int64_t age_ms = now_ms - std::clamp(backup_created.value, now_ms - kMaxBackupAgeMs, now_ms);
  const std::int16_t version = loaded.image.metadata_version();

  // The original controller wrote other records at these offsets, so they need an epoch that it has not used.
  const std::int32_t epoch = skipped_epoch(loaded.epoch, age_ms);
  broker::metadata::ControllerOptions options;
  options.node_id = node_id;
  // The first record is the LEADER_CHANGE. The next start updates the voter's address.
  const auto epoch_start = broker::metadata::epoch_start_records(loaded.image, options, loaded.voters_in_log);
  const auto log = TRY(broker::metadata::MetadataLog::open(environment, loaded, {}));
  TRY(log->append(std::span(epoch_start).first(1), epoch));
  if (loaded.in_transaction) {
    const broker::metadata::MetadataRecord abort{broker::metadata::AbortTransactionRecord{"Restore"}, 0};
    TRY(log->append({abort}, epoch, version, broker::metadata::Atomic::no));
  }
  TRY(log->append(skipping_records(loaded.image, node_id, age_ms), epoch, version, broker::metadata::Atomic::no));
  TRY(log->flush());
  TRY(log->close_cleanly());
  return broker::metadata::write_quorum_state(session.files, loaded.directory,
                                              broker::metadata::sole_voter_state(loaded.image, node_id, epoch));
}

}  // namespace cordwood::offline
