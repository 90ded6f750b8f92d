#include "storage/log/tiering/restart_point.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "storage/log/tiering/log_tiering.h"
#include "storage/recovery/remote_epoch_file.h"

namespace cordwood::storage {

Result<RestartPoint> decode_restart_point(const RemotePrefix& prefix) {
  const Offset next_offset = prefix.next_offset;
  if (prefix.log_start < Offset{0} || prefix.log_start > next_offset) {
    return Error{Errc::invalid,
                 fmt::format("a log that starts at offset {} cannot continue at {}", prefix.log_start, next_offset)};
  }
  const auto name_of = [&](const char* file) { return fmt::format("the remote {} for offset {}", file, next_offset); };
  const auto corrupt = [&](const char* file, const std::string& why) {
    return Error{Errc::corrupt, fmt::format("{}: {}", name_of(file), why)};
  };

  const std::vector<EpochEntry> listed =
      TRY(decode_epoch_checkpoint(prefix.leader_epochs, name_of(kLeaderEpochCheckpoint)));
  Result<std::vector<EpochEntry>> epochs = join_epochs(listed, {}, next_offset);
  if (!epochs) return corrupt(kLeaderEpochCheckpoint, epochs.error().what);
  if (epochs->empty()) return corrupt(kLeaderEpochCheckpoint, "it has no entries");

  Result<std::vector<ProducerEntry>> producers =
      decode_producer_snapshot(prefix.producer_snapshot, name_of("producer snapshot"));
  if (!producers) return Error{Errc::corrupt, producers.error().what};
  if (std::ranges::any_of(*producers, [&](const ProducerEntry& one) { return one.newest_offset() >= next_offset; })) {
    return corrupt("producer snapshot", "it refers to a later offset");
  }
  return RestartPoint{prefix.log_start, next_offset, *std::move(epochs), *std::move(producers)};
}

}  // namespace cordwood::storage
