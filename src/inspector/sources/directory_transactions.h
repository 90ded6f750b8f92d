// The transactions of a data directory: the state in __transaction_state, and the open transactions of each partition.
//
// Both are read on first use, and read again only when the files have changed.
// Thread safety: safe for all threads. One thread reads the files while the others wait for its result.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/result.h"
#include "datadir/data_directory.h"
#include "inspector/sources/source.h"
#include "io/file_system.h"

namespace cordwood::inspector {

class DirectoryTransactions {
 public:
  using ReadPartition = std::function<Result<std::vector<broker::OpenTransaction>>(const offline::PartitionOnDisk&)>;
  // Finding the open transactions of a partition means opening its log, so one call of open() does it for this long.
  static constexpr DurationMs kReadTimePerCall{300};

  // Both must outlive this object.
  DirectoryTransactions(io::FileSystem& fs, const Clock& clock) : fs_(fs), clock_(clock) {}

  TransactionalIds ids(const offline::DataDirectory& data, const TransactionFilter& is_wanted);
  std::optional<broker::transactions::TransactionView> find(const offline::DataDirectory& data, const std::string& id);

  // Calls `read` for the partitions that are new or have changed, continuing where the previous call ran out of time.
  OpenTransactions open(std::span<const offline::PartitionOnDisk* const> partitions, const ReadPartition& read);

 private:
  struct CheckedPartition {
    offline::PartitionOnDisk files;
    Result<std::vector<broker::OpenTransaction>> open;
  };

  void replay_if_changed(const offline::DataDirectory& data) REQUIRES(ids_mu_);
  // Returns null if the partition has not been read in its present state.
  const CheckedPartition* find_checked(const offline::PartitionOnDisk& partition) const REQUIRES(open_mu_);

  io::FileSystem& fs_;
  const Clock& clock_;

  Mutex ids_mu_;
  std::vector<offline::PartitionOnDisk> replayed_files_ GUARDED_BY(ids_mu_);
  TransactionalIds replayed_ GUARDED_BY(ids_mu_);

  Mutex open_mu_;
  std::map<io::Path, CheckedPartition> checked_ GUARDED_BY(open_mu_);
  std::size_t next_to_check_ GUARDED_BY(open_mu_) = 0;
};

}  // namespace cordwood::inspector
