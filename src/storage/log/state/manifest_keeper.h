// Keeps the manifest of an open log true (storage/manifest/log_manifest.h).
//
// Three rules make the file safe after a crash at any moment:
//
//   1. A segment is listed only once its bytes and its name are durable.
//   2. It is unlisted durably before the log changes it, and for no other reason than that or a higher log start.
//   3. A log start reaches the manifest before it reaches Kafka's checkpoint.
//
// If space or descriptors are too short to follow them, the file is removed, and a later update writes it again.
// Nothing is written before start(), or after the log has failed or was renamed for deletion.
//
// Thread safety: any thread. The mutex is held across I/O and comes after both locks of the log. Appends, and the
// flushes that they wait for, never take it. Errors: io.
#pragma once

#include <functional>
#include <optional>

#include "storage/log/state/log_context.h"
#include "storage/log/state/log_durability.h"
#include "storage/log/state/log_segments.h"
#include "storage/manifest/log_manifest.h"

namespace cordwood::storage {

class ManifestKeeper {
 public:
  // A smaller active segment costs less to scan after a restart than to record at a shutdown.
  static constexpr ByteCount kMinRecordedActiveSize{256 * KiB};

  struct Sources {
    const LogSegments* segments = nullptr;
    const LogDurability* durability = nullptr;
    std::function<std::optional<Offset>()> first_segment_base;  // as a restart would find it; must take no lock
  };

  explicit ManifestKeeper(const LogContext& context) : context_(context) {}

  // `found` is the current file. If it matches the segments, they get the checksums of their transaction indexes.
  // Otherwise the manifest follows the segments.
  Result<void> start(Sources sources, const Result<LogManifest>& found);

  // Records the flushed segments, the verified indexes and the log start, if any of them has changed.
  Result<void> update();
  // The same after a clean close, including the active segment's index.
  Result<void> update_after_close();
  // Makes the current log start durable. Returns false if the manifest cannot hold it.
  Result<bool> save_log_start();
  // Call it before a log start that the log has had is written to the checkpoint.
  Result<void> prepare_checkpoint();

  // Unlists the segments that have an offset in [from, to). They stay out until relist() or the next unlist().
  Result<void> unlist(Offset from, Offset to) REQUIRES(kFilesLock);
  Result<void> relist() REQUIRES(kFilesLock);

  // Hold it to keep the file still while the directory is copied or renamed.
  Mutex& mutex() { return mu_; }

 private:
  enum class Urgency {
    lazy,     // A power cut may undo what is only added.
    prompt,   // Any change is made durable.
    certain,  // The file is durable afterwards, even if an earlier process or a lazy write has left it.
  };
  enum class FileState { absent, unknown, written, durable };

  bool is_writable() const REQUIRES(mu_);
  // Brings `wanted_` up to date.
  Result<void> collect() REQUIRES(mu_);
  Result<void> save(Urgency urgency) REQUIRES(mu_);
  Result<void> discard() REQUIRES(mu_);

  const LogContext& context_;
  Mutex mu_;
  Sources sources_ GUARDED_BY(mu_);
  LogManifest wanted_ GUARDED_BY(mu_);
  LogManifest saved_ GUARDED_BY(mu_){.starts_with_first_segment = true};  // no file says as much as this value
  FileState file_ GUARDED_BY(mu_) = FileState::absent;
  Offset changing_from_ GUARDED_BY(mu_){0};
  Offset changing_to_ GUARDED_BY(mu_){0};
};

}  // namespace cordwood::storage
