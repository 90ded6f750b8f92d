#include "storage/log/tiering/remote_epochs.h"

#include <algorithm>
#include <optional>

namespace cordwood::storage {

Result<void> update_remote_epoch_file(io::FileSystem& fs, const io::Path& partition_directory,
                                      const LogSegments& segments, const LogEpochs& epochs, Offset first_base) {
  if (segments.log_start() >= first_base) return remove_remote_epoch_file(fs, partition_directory);
  if (are_remote_epochs_lost(segments, epochs)) return write_remote_epoch_file(fs, partition_directory, {});
  return write_remote_epoch_file(fs, partition_directory, epochs_before(epochs.entries(), first_base));
}

bool are_remote_epochs_lost(const LogSegments& segments, const LogEpochs& epochs) {
  if (!segments.has_lost_remote_epochs()) return false;
  // The loss stops mattering once the log start has passed it.
  const std::optional<EpochEntry> earliest = epochs.earliest();
  return segments.log_start() < std::min(earliest ? earliest->start_offset : Offset{INT64_MAX}, segments.local_start());
}

}  // namespace cordwood::storage
