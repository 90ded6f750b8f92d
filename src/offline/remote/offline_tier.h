// The remote tier of the directories on a command line: their tiered logs, their catalog, and the store if the options
// name one. The store is left alone if the directories have nothing to do with tiered storage.
//
// Thread safety: const methods are safe for all threads.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "base/result.h"
#include "command/options.h"
#include "command/session.h"
#include "datadir/data_directory.h"
#include "datadir/remote/read_only_store.h"
#include "datadir/remote/stored_catalog.h"
#include "datadir/remote/tiered_log.h"

namespace cordwood::offline {

class OfflineTier {
 public:
  // Reads the catalog, but opens no store.
  static OfflineTier read(io::FileSystem& fs, const DataDirectory& data);
  // Errors: those of open_named_store().
  static Result<OfflineTier> open(const cli::Options& options, cli::Session& session, std::string_view command,
                                  const DataDirectory& data);

  // Whether a partition is tiered, or the directories hold a part of the catalog.
  bool is_used() const { return catalog_ != nullptr; }
  // By partition directory.
  const std::map<io::Path, TieredLog>& logs() const { return logs_; }
  // Null unless the partition in `directory` is tiered.
  const TieredLog* log_in(const io::Path& directory) const;
  // These two require is_used(). The second fails like StoredCatalog::find().
  const StoredCatalog& catalog() const { return *catalog_; }
  Result<const remote_log::PartitionCatalog*> segments_of(const TieredLog& log) const {
    return catalog_->find(log.partition);
  }
  // May be null.
  const ReadOnlyStore* store() const { return store_.get(); }

  // Adds the remote segments to the tiered partitions of `data`, if there is a store. This object must outlive walks.
  void add_parts_to(DataDirectory& data) const;

 private:
  std::map<io::Path, TieredLog> logs_;
  std::unique_ptr<const StoredCatalog> catalog_;
  std::unique_ptr<ReadOnlyStore> store_;
};

}  // namespace cordwood::offline
