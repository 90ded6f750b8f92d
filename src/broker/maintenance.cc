#include "broker/maintenance.h"

#include <fmt/format.h>

#include <type_traits>
#include <utility>

#include "broker/broker.h"
#include "broker/role/cluster_role.h"
#include "storage/repair/segment_scrub.h"

namespace cordwood::broker {
namespace {

template <class Work>
std::invoke_result_t<Work, storage::PartitionLog&> maintain_log(Broker& broker, const TopicPartition& name, Work work) {
  const auto partition = broker.partitions().find(name);
  if (partition == nullptr) {
    if (broker.partitions().is_loading(name.topic, name.partition)) {
      return Error{Errc::closed, "its log is still being recovered"};
    }
    const auto image = broker.image();
    const metadata::PartitionState* state = image->partition(name);
    if (state != nullptr && !broker.cluster_role().expects_replica(*state)) {
      return Error{Errc::not_found, fmt::format("this broker has no replica of {}", name.to_string())};
    }
    return Error{Errc::not_found, fmt::format("partition {} does not exist", name.to_string())};
  }
  const auto log = partition->log();
  auto done = work(*log);
  if (!done && done.error().code == Errc::io) broker.log_failed(*log, done.error());
  return done;
}

}  // namespace

Result<std::optional<Offset>> Maintenance::roll(const TopicPartition& partition) const {
  return maintain_log(broker_, partition, [](storage::PartitionLog& log) -> Result<std::optional<Offset>> {
    const std::size_t segments_before = log.segments().size();
    TRY(log.roll());
    return log.segments().size() > segments_before ? std::optional(log.log_end_offset()) : std::nullopt;
  });
}

Result<Maintenance::Retained> Maintenance::apply_retention(const TopicPartition& partition) const {
  return maintain_log(broker_, partition, [&](storage::PartitionLog& log) -> Result<Retained> {
    const TimestampMs now = broker_.clock().now();
    // As in the periodic check, a timestamp that may be corrupt must not delete a segment.
    if (TRY(log.retention_due(now)) && storage::check_suspect_segments(*broker_.environment().fs, log)) {
      return Error{Errc::closed, "its log is being repaired"};
    }
    // Segments must not be deleted while the cleaner reads them.
    storage::LogCleaner& cleaner = broker_.logs().cleaner();
    cleaner.abort_and_pause(partition);
    auto deleted = log.apply_retention(now);
    cleaner.resume(partition);
    if (!deleted) return deleted.error();
    // Followers learn the new start from their waiting fetches.
    if (const auto replica = broker_.partitions().find(partition)) replica->wake_all();
    return Retained{*std::move(deleted), log.log_start_offset()};
  });
}

Result<std::optional<storage::CleanerStatus::Run>> Maintenance::compact(const TopicPartition& partition) const {
  return maintain_log(broker_, partition,
                      [&](storage::PartitionLog&) { return broker_.logs().cleaner().clean_now(partition); });
}

Result<void> Maintenance::compact_fully(const TopicPartition& partition,
                                        const std::function<bool()>& is_cancelled) const {
  return maintain_log(broker_, partition, [&](storage::PartitionLog&) {
    return broker_.logs().cleaner().clean_fully(partition, is_cancelled);
  });
}

Result<std::size_t> Maintenance::rebuild_indexes(const TopicPartition& partition) const {
  return maintain_log(broker_, partition, [](storage::PartitionLog& log) { return log.rebuild_indexes(); });
}

}  // namespace cordwood::broker
