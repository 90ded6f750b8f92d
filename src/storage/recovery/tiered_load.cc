#include "storage/recovery/tiered_load.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "storage/directory_files.h"
#include "storage/full_disk.h"
#include "storage/index/txn_index_audit.h"
#include "storage/producer/producer_state.h"
#include "storage/recovery/remote_epoch_file.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// Returns nothing if the file is missing or corrupt.
Result<std::optional<std::vector<EpochEntry>>> read_remote_epoch_file(io::FileSystem& fs, const io::Path& directory) {
  const io::Path path = io::join(directory, kRemoteEpochCheckpoint);
  const Result<ByteVector> bytes = io::read_file(fs, path);
  if (!bytes && bytes.error().code == Errc::io) return bytes.error();
  if (!bytes || bytes->empty()) return std::optional<std::vector<EpochEntry>>();
  Result<std::vector<EpochEntry>> entries = decode_epoch_checkpoint(*bytes, path);
  return entries ? std::optional(*std::move(entries)) : std::nullopt;
}

// Returns whether the epochs of `log` cover its remote records afterwards.
Result<bool> restore_epochs_from_copy(io::FileSystem& fs, const io::Path& directory, EpochSource source,
                                      LoadedLog& log) {
  const std::optional<std::vector<EpochEntry>> copy = TRY(read_remote_epoch_file(fs, directory));
  if (copy && copy->empty()) return false;  // An earlier load has found them lost.
  if (source == EpochSource::file) return true;
  if (!copy) return false;
  const auto joined = join_epochs(*copy, log.epochs.entries(), log.segments.front()->base_offset());
  if (joined) TRY(log.epochs.replace(*joined));
  return joined.has_value();
}

}  // namespace

Result<void> find_tiered_start(const LogEnvironment& environment, const io::Path& directory, const OpenOptions& options,
                               EpochSource source, LoadedLog& log) {
  io::FileSystem& fs = *environment.fs;
  const Offset first_base = log.segments.front()->base_offset();
  log.log_start = options.log_start_checkpoint;
  if (log.log_start < first_base) {
    const bool has_epochs = TRY(restore_epochs_from_copy(fs, directory, source, log));
    const std::optional<EpochEntry> earliest = log.epochs.earliest();
    const Offset first_epoch_start = earliest ? std::min(earliest->start_offset, first_base) : first_base;
    if (has_epochs) log.log_start = std::max(log.log_start, first_epoch_start);
    log.has_lost_remote_epochs = log.log_start < first_epoch_start;
  }
  log.is_tiered = options.config.remote_storage_enable || log.log_start < first_base;
  if (options.log_start_checkpoint < first_base && log.log_start >= first_base) {
    // Only the checkpoint was out of date, so no snapshot is lost.
    const io::Path mark = io::join(directory, kRemoteProducersLost);
    if (TRY(fs.exists(mark))) TRY(fs.remove_file(mark));
  }
  if (log.log_start >= first_base) return remove_remote_epoch_file(fs, directory);

  if (log.has_lost_remote_epochs) {
    environment.logger->warn("{}: the leader epochs of offsets {} to {} are lost; they must come from remote storage",
                             directory, log.log_start, first_base.value - 1);
  }
  if (!options.config.remote_storage_enable) {
    environment.logger->warn(
        "{}: offsets {} to {} are in remote storage, but the topic does not have remote.storage.enable=true. Retention "
        "waits until you set it, or give up those records with remote.log.delete.on.disable=true",
        directory, log.log_start, first_base.value - 1);
  }
  const std::vector<EpochEntry> remote =
      log.has_lost_remote_epochs ? std::vector<EpochEntry>() : epochs_before(log.epochs.entries(), first_base);
  TRY(found_room(write_remote_epoch_file(fs, directory, remote)));
  return {};
}

Result<void> rescue_remote_aborts(const LogEnvironment& environment, const io::Path& directory,
                                  const OpenOptions& options, std::span<const Offset> bases,
                                  ProducerSnapshots& snapshots) {
  io::FileSystem& fs = *environment.fs;
  if (bases.empty() || options.log_start_checkpoint >= bases.front()) return {};
  const Offset first_base = bases.front();
  if (TRY(read_sound_snapshot(fs, directory, first_base))) return {};
  TRY(found_room(io::write_file_atomically(fs, io::join(directory, kRemoteProducersLost), BytesView())));
  ProducerState state(options.producer.expiration_ms);
  state.set_map_end_offset(first_base);
  const TimestampMs now = environment.clock->now();
  for (const Offset base : bases) {
    const TxnIndexContent index =
        TRY(read_txn_index(fs, io::join(directory, segment_file_name(base, kTxnIndexSuffix))));
    for (const AbortedEntry& entry : index.entries) {
      if (entry.first_offset >= first_base || entry.last_offset < first_base) continue;
      // The replay of the ABORT marker raises the epoch.
      state.restore({.producer_id = entry.producer_id,
                     .epoch = 0,
                     .last_timestamp = now,
                     .current_txn_first_offset = entry.first_offset},
                    now);
    }
  }
  if (state.producers().empty()) return {};
  const io::Path path = snapshots.path_of(first_base);
  environment.logger->warn("{} is missing or corrupt; rebuilding its aborted transactions from the indexes", path);
  if (TRY(found_room(write_producer_snapshot(fs, path, state, io::Fsync::yes)))) snapshots.add(first_base);
  return {};
}

}  // namespace cordwood::storage
