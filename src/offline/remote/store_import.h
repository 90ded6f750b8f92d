// The steps of `import` that take records from the remote store: whole topics, and the older records of the partition
// directories of tiered topics. The store is only read.
//
//   1. add_topics() and add_heads() decide what to download. They fail if records are known to be missing.
//   2. download_into() writes the partitions. Their names end in -delete until all are complete, so a broker removes
//      what a crash leaves, and so does the next attempt.
//
// Thread safety: one thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "command/options.h"
#include "command/session.h"
#include "datadir/remote/read_only_store.h"
#include "datadir/rendering.h"
#include "offline/remote/listed_log.h"
#include "offline/remote/log_download.h"

namespace cordwood::offline {

class StoreImport {
 public:
  // Both must outlive the object. Errors: those of open_named_store().
  static Result<StoreImport> open(const cli::Options& options, cli::Session& session);

  // Whether an argument of the command names a topic in the store instead of a directory.
  bool is_topic(const std::string& word) const;
  // Call add_heads() first. Returns the partitions of these topics, except those in `from_directories`.
  Result<std::vector<remote_log::TopicIdPartition>> add_topics(std::span<const std::string> names,
                                                               const std::set<TopicPartition>& from_directories);
  Result<void> add_heads(std::span<const io::Path> partition_dirs);

  // Fails with Errc::no_space if the downloads cannot fit into `log_dir`.
  Result<void> require_space(const io::Path& log_dir) const;
  // Creates a directory in `log_dir` for each planned partition. Without `log_dir`, the records are only read.
  Result<void> download_into(const std::optional<io::Path>& log_dir);

  // Null if nothing was planned for the partition, or was downloaded.
  const ListedLog* planned(const TopicPartition& partition) const;
  const DownloadedLog* downloaded(const TopicPartition& partition) const;
  // Adds the fields about the partition's download to a line of --json.
  void add_fields(const TopicPartition& partition, JsonLine& line) const;
  bool has_lost_records() const { return has_lost_records_; }

 private:
  StoreImport(const cli::Options& options, cli::Session& session, std::unique_ptr<ReadOnlyStore> store)
      : options_(&options), session_(&session), store_(std::move(store)) {}

  Result<void> add(const TopicPartition& partition, ListedLog log);
  Result<void> download(const TopicPartition& partition, const ListedLog& log,
                        const std::optional<io::Path>& directory);
  OnLoss on_loss() const { return options_->has("accept-loss") ? OnLoss::accept : OnLoss::fail; }
  void warn(const std::string& subject, const std::string& text) const;

  const cli::Options* options_;
  cli::Session* session_;
  std::unique_ptr<ReadOnlyStore> store_;  // may be null
  std::map<TopicPartition, ListedLog> planned_;
  std::map<TopicPartition, DownloadedLog> downloaded_;
  bool has_lost_records_ = false;
};

}  // namespace cordwood::offline
