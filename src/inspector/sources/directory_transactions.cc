#include "inspector/sources/directory_transactions.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "broker/metadata/topic_name.h"
#include "broker/transactions/transaction_store.h"
#include "inspector/sources/internal_topic.h"

namespace cordwood::inspector {
namespace {

constexpr std::size_t kMaxUnreadableLogWarnings = 20;

// Returns why the directory may not hold everything that the coordinator knows, if there is a reason.
std::optional<std::string> why_coordinator_state_is_incomplete(const offline::DataDirectory& data) {
  if (data.in_use()) return "a broker is using the directory, so its files are read at different moments";
  const std::size_t present = partitions_of_topic(data, broker::metadata::kTransactionState).size();
  if (!data.has_metadata) {
    if (present == 0) return "the directory has neither __transaction_state nor a metadata log";
    return "there is no metadata log to show that all partitions of __transaction_state are here";
  }
  const auto topic = data.image->topic(std::string(broker::metadata::kTransactionState));
  if (topic == nullptr) return std::nullopt;
  if (present >= topic->partitions.size()) {
    const auto is_replicated = [](const auto& entry) { return entry.second.replicas.size() > 1; };
    if (std::ranges::none_of(topic->partitions, is_replicated)) return std::nullopt;
    return "other brokers have replicas of __transaction_state, so this copy may be out of date";
  }
  return fmt::format("only {} of the {} partitions of __transaction_state are here", present, topic->partitions.size());
}

}  // namespace

void DirectoryTransactions::replay_if_changed(const offline::DataDirectory& data) {
  std::vector<offline::PartitionOnDisk> files;
  for (const auto* partition : partitions_of_topic(data, broker::metadata::kTransactionState))
    files.push_back(*partition);
  if (std::ranges::equal(files, replayed_files_, same_files)) return;

  // An id belongs to one partition, so all partitions can share a store.
  broker::transactions::TransactionStore store;
  replayed_.warnings = replay_internal_topic(
      fs_, data, broker::metadata::kTransactionState,
      [&](const offline::PartitionOnDisk& /*partition*/) -> broker::coordinator::Replayable& { return store; });
  replayed_.ids.clear();
  for (const auto& [id, transaction] : store.all()) replayed_.ids.push_back({id, transaction});
  std::ranges::sort(replayed_.ids, {}, &broker::transactions::TransactionView::transactional_id);
  replayed_files_ = std::move(files);
}

TransactionalIds DirectoryTransactions::ids(const offline::DataDirectory& data, const TransactionFilter& is_wanted) {
  const MutexLock lock(ids_mu_);
  replay_if_changed(data);
  TransactionalIds found;
  std::ranges::copy_if(replayed_.ids, std::back_inserter(found.ids), is_wanted,
                       &broker::transactions::TransactionView::transaction);
  found.warnings = replayed_.warnings;
  if (auto reason = why_coordinator_state_is_incomplete(data)) found.warnings.push_back(*std::move(reason));
  return found;
}

std::optional<broker::transactions::TransactionView> DirectoryTransactions::find(const offline::DataDirectory& data,
                                                                                 const std::string& id) {
  const MutexLock lock(ids_mu_);
  replay_if_changed(data);
  const auto found =
      std::ranges::lower_bound(replayed_.ids, id, {}, &broker::transactions::TransactionView::transactional_id);
  if (found == replayed_.ids.end() || found->transactional_id != id) return std::nullopt;
  return *found;
}

const DirectoryTransactions::CheckedPartition* DirectoryTransactions::find_checked(
    const offline::PartitionOnDisk& partition) const {
  const auto found = checked_.find(partition.directory);
  return found != checked_.end() && same_files(found->second.files, partition) ? &found->second : nullptr;
}

OpenTransactions DirectoryTransactions::open(std::span<const offline::PartitionOnDisk* const> partitions,
                                             const ReadPartition& read) {
  const MutexLock lock(open_mu_);
  const MonotonicNs deadline = clock_.monotonic() + to_ns(kReadTimePerCall);
  for (std::size_t visited = 0; visited < partitions.size(); ++visited) {
    const offline::PartitionOnDisk& partition = *partitions[next_to_check_++ % partitions.size()];
    if (find_checked(partition) != nullptr) continue;
    checked_.insert_or_assign(partition.directory, CheckedPartition{partition, read(partition)});
    if (clock_.monotonic() >= deadline) break;
  }

  OpenTransactions found;
  std::set<std::string_view> present;
  for (const offline::PartitionOnDisk* partition : partitions) {
    present.insert(partition->directory);
    const CheckedPartition* checked = find_checked(*partition);
    if (checked == nullptr) {
      ++found.unchecked_partitions;
    } else if (checked->open) {
      found.transactions.insert(found.transactions.end(), checked->open->begin(), checked->open->end());
    } else if (found.warnings.size() < kMaxUnreadableLogWarnings) {
      found.warnings.push_back(
          fmt::format("{} cannot be opened: {}", partition->directory, checked->open.error().message()));
    }
  }
  std::erase_if(checked_, [&](const auto& entry) { return !present.contains(entry.first); });
  return found;
}

}  // namespace cordwood::inspector
