// The declarations that served joined Produce requests, and the forms of an append that nothing calls.
//
// A request allows pipelining through its protocol::ResponseChannel instead.
#include <algorithm>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <span>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "broker/replication/partition.h"

namespace cordwood::broker {

// Its contents were internal.
struct HandlerScratch {};

HandlerScratch& Broker::scratch() {
  static HandlerScratch empty;
  return empty;
}

bool Broker::joins(const protocol::Peer& /*peer*/, BytesView /*frame*/) {
  return false;
}

bool Broker::may_be_joined(const protocol::Peer& /*peer*/) {
  return false;
}

std::vector<Partition::Appended> Partition::append_all(std::span<const MutableBytesView> batches,
                                                       storage::AppendOrigin origin) {
  return append_all(batches, origin, {});
}

std::vector<Partition::Appended> Partition::append_all(std::span<const MutableBytesView> batches,
                                                       storage::AppendOrigin origin,
                                                       std::span<const storage::TransactionRules> rules) {
  write_queued();
  std::shared_lock lock(append_mu_);
  const Offset old_high_watermark = log_->high_watermark();
  std::vector<Appended> all = append_all_locked(batches, origin, rules);
  lock.unlock();
  const auto is_new = [](const Appended& each) { return each.fault == storage::AppendFault::none && !each.duplicate; };
  if (std::ranges::any_of(all, is_new)) wake_after_write(true, old_high_watermark);
  return all;
}

std::optional<std::vector<Partition::Appended>> Partition::try_append_all(std::span<const MutableBytesView> batches,
                                                                          storage::AppendOrigin origin) {
  return try_append_all(batches, origin, {});
}

void Partition::queue_appends(std::vector<MutableBytesView> batches, storage::AppendOrigin origin, AppendsDone done) {
  queue_appends(std::move(batches), origin, {}, std::move(done));
}

}  // namespace cordwood::broker
