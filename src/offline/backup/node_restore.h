// Copies the backup of one node, or some of its topics, into log directories.
//
// A whole restore reproduces every file, and then marks a member's replicas or skips a controller's counters ahead
// (skip_ahead.h). A restore of topics copies only their partitions and gives the directories a metadata log of their
// own (topic_takeover.h). If the backup has no metadata log, the first start adopts the partitions. A restore of topics
// into a cluster member adds replicas to it (restored_replicas.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "broker/metadata/image.h"
#include "command/session.h"
#include "io/file_system.h"
#include "offline/backup/backup_manifest.h"
#include "offline/backup/restored_replicas.h"
#include "offline/backup/topic_origin.h"
#include "offline/file_copy.h"
#include "offline/replica/membership.h"
#include "storage/directory_files.h"

namespace cordwood::offline {

// Creates `to` from at most `size` bytes of `from`, and returns the size and checksum of what `to` then holds. It is
// called on several threads.
using RestoreFile = std::function<Result<CopiedFile>(const io::Path& from, const io::Path& to, ByteCount size)>;

// A file of the manifest. "0/orders-3/x.log" has log_dir 0, directory "orders-3" and path "orders-3/x.log".
struct BackedUpFile {
  const BackupFile* entry = nullptr;
  std::size_t log_dir = 0;
  std::string directory;  // empty for a file of the log directory itself
  std::string path;
};

// restore_everything() and restore_partitions() mark the targets as incomplete copies. The caller then marks them as
// complete, or calls remove_partial_copy(). Warnings go to the session's standard error. Thread safety: one thread.
class Restore {
 public:
  // `manifest` must outlive the object. `targets` has one directory for each log directory of the backup.
  Restore(cli::Session& session, io::Path backup, const BackupManifest& manifest, std::vector<io::Path> targets,
          RestoreFile restore_file = nullptr);

  std::int64_t copied_files() const { return copied_files_; }
  ByteCount copied_bytes() const { return copied_bytes_; }

  // Returns the partitions that `words` name. Fails with Errc::not_found if a word names nothing in the backup.
  Result<std::set<TopicPartition>> choose_partitions(const std::vector<std::string>& words) const;

  // Returns the partitions of the backup, without the metadata log and stray directories.
  std::set<TopicPartition> all_partitions() const;

  // Returns the log directories inside the backup.
  std::vector<io::Path> sources() const;

  Membership membership_of_backup() const;

  // Without metadata, the backup may be that of a member. A single node ignores the marks.
  Result<void> restore_everything(NodeRole role);

  // Call it last. The restored node must be the only voter, and no broker may be newer than it.
  Result<void> skip_ahead();

  // `log_dirs` belong to `member`.
  Result<ReplicaCopies> restore_replicas(const std::set<TopicPartition>& partitions, const Membership& member,
                                         const std::vector<io::Path>& log_dirs);

  // Warns if `partitions` are replicas of a cluster, which may lack records.
  void warn_of_replicas(const Membership& membership, const std::set<TopicPartition>& partitions);

  // Copies only `partitions` into the empty targets.
  Result<void> restore_partitions(const std::set<TopicPartition>& partitions, OwnRetention retention);

  // The targets themselves stay, because they may have existed before, with an owner of their own.
  Error remove_partial_copy(const Error& why);

 private:
  struct Origin {
    std::shared_ptr<const broker::metadata::Image> image;
    std::size_t log_dir = 0;
  };

  io::Path source(std::size_t log_dir) const;
  void warn(const std::string& text);
  void name_strays(const std::string& word) const;
  void warn_of_stale_offsets();
  void warn_of_open_transactions(const std::set<TopicPartition>& partitions);

  Result<void> create_targets();
  Result<void> mark_targets();
  Result<void> copy_clean_shutdowns_without_epoch();
  Result<void> lower_checkpoints();
  Result<void> copy_and_check(const BackupFile& entry, const io::Path& to);
  Result<void> copy_files(const std::function<bool(const BackedUpFile&)>& is_wanted);

  std::optional<storage::MetaProperties> read_identity(const io::Path& log_dir);
  Result<NodeId> complete_meta_properties();
  Result<std::shared_ptr<const broker::metadata::Image>> read_metadata(std::size_t log_dir);
  std::optional<Origin> find_origin();
  Result<void> restore_with_metadata(const std::set<TopicPartition>& partitions, const std::set<std::string>& topics,
                                     const Origin& origin, NodeId node_id, OwnRetention retention);
  Result<void> copy_partitions(const std::set<TopicPartition>& partitions, const broker::metadata::Image* origin);
  Result<void> restore_checkpoints();

  cli::Session& session_;
  io::FileSystem& fs_;
  const io::Path backup_;
  const BackupManifest& manifest_;
  const std::vector<BackedUpFile> files_;
  const std::vector<io::Path> targets_;
  const RestoreFile restore_file_;
  std::int64_t copied_files_ = 0;
  ByteCount copied_bytes_{0};
};

}  // namespace cordwood::offline
