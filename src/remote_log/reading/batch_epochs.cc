#include "remote_log/reading/batch_epochs.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <vector>

#include "record/walk.h"
#include "storage/checkpoint_file.h"

namespace cordwood::remote_log {
namespace {

// Null if the batch precedes all entries. A log start can make an entry begin inside a batch.
const storage::EpochEntry* epoch_entry_of_batch(const RemoteSegment& segment, const storage::BatchInfo& batch) {
  const auto later =
      std::ranges::upper_bound(segment.epochs, batch.last_offset, {}, &storage::EpochEntry::start_offset);
  return later == segment.epochs.begin() ? nullptr : &*std::prev(later);
}

// The catalog extends the first entry to the base offset, but the uploaded checkpoint has its real start.
Result<bool> precedes_uploaded_epochs(const StoredSegment& stored, const storage::BatchInfo& batch,
                                      const std::stop_token& stop) {
  const ByteVector text = TRY(stored.read_companion(Companion::leader_epochs, stop)).value_or(ByteVector());
  const std::vector<storage::EpochEntry> epochs = TRY(storage::decode_epoch_checkpoint(text, "its leader epochs"));
  return epochs.empty() || batch.base_offset < epochs.front().start_offset;
}

Result<std::int32_t> read_epoch_again(const StoredSegment& stored, const storage::BatchInfo& batch,
                                      const std::stop_token& stop) {
  std::array<std::byte, record::kMagic> header{};
  TRY(stored.read_log(batch.position, header, stop));
  return load_be<std::int32_t>(header, record::kPartitionLeaderEpoch);
}

}  // namespace

bool has_unexpected_epoch(const RemoteSegment& segment, const storage::BatchInfo& batch) {
  if (batch.magic < 2 || batch.leader_epoch == -1) return false;
  const storage::EpochEntry* const entry = epoch_entry_of_batch(segment, batch);
  return entry != nullptr && entry->epoch.value != batch.leader_epoch;
}

Result<void> check_batch_epoch(const RemoteSegment& segment, const StoredSegment& stored,
                               const storage::BatchInfo& batch, const std::optional<storage::BatchInfo>& successor,
                               const std::stop_token& stop) {
  if (!has_unexpected_epoch(segment, batch)) return {};
  const storage::EpochEntry* const entry = epoch_entry_of_batch(segment, batch);
  Error changed{Errc::corrupt, fmt::format("the batch at offset {} has leader epoch {}, but the catalog says {}",
                                           batch.base_offset, batch.leader_epoch, entry->epoch)};
  if (batch.leader_epoch < 0) return changed;
  const bool entry_continues = successor && epoch_entry_of_batch(segment, *successor) == entry;
  if (entry_continues && has_unexpected_epoch(segment, *successor)) return {};

  const bool is_higher = batch.leader_epoch > entry->epoch.value;
  const bool is_lone = entry_continues && successor->leader_epoch == entry->epoch.value;
  if (!is_higher || is_lone) {
    if (entry != &segment.epochs.front()) return changed;
    const bool is_unknown = TRY(precedes_uploaded_epochs(stored, batch, stop));
    if (!is_unknown) return changed;
  }
  // The upload may have had this epoch. Only a change on the way from the store can still be proved.
  const std::int32_t again = TRY(read_epoch_again(stored, batch, stop));
  if (again != batch.leader_epoch) return changed;
  return {};
}

}  // namespace cordwood::remote_log
