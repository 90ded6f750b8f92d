#include "broker/tiering/reads/remote_fetch.h"

#include <algorithm>
#include <utility>

#include "broker/replication/partition.h"
#include "broker/tiering/reads/remote_reads.h"
#include "storage/segment/batch_scan.h"

namespace cordwood::broker::tiering {
namespace {

// The size of the whole batches at the start of `range` that the options allow.
ByteCount fitting_size(const FileRange& range, const storage::ReadOptions& options) {
  if (range.size <= options.max_bytes) return range.size;
  storage::BatchScan scan(*range.source, range.position, range.position + range.size);
  ByteCount size;
  for (auto batch = scan.next(); batch && *batch; batch = scan.next()) {
    const bool must_pass = size.value == 0 && options.at_least_one_batch;
    if (size + (*batch)->size > options.max_bytes && !must_pass) break;
    size += (*batch)->size;
  }
  return size;
}

}  // namespace

RemoteFetch::RemoteFetch(RemoteReads& reads, ByteCount max_bytes, BoundFunction wake)
    : reads_(reads),
      wake_(std::move(wake)),
      created_(reads.clock().monotonic()),
      max_wait_(to_ns(reads.fetch_max_wait())),
      unclaimed_bytes_(std::max(max_bytes, ByteCount{1})) {}

RemoteFetch::~RemoteFetch() {
  for (const auto& [key, slot] : slots_) slot.read->waiters().remove(slot.waiter);
}

RemoteFetch::Slot* RemoteFetch::find_or_start(const std::shared_ptr<Partition>& partition,
                                              const storage::ReadOptions& options, ByteCount read_bytes) {
  const RemoteReadKey key{partition->topic_id(), partition->name().partition, partition->leadership().leader_epoch,
                          options.from, options.limit};
  const std::pair id(key.topic_id, key.partition);
  if (const auto known = slots_.find(id); known != slots_.end()) {
    if (known->second.read->key() == key) return &known->second;
    // Another member of a share group has taken the records, or the leader epoch has changed.
    drop(known->second);
    slots_.erase(known);
  }
  const bool has_space = options.at_least_one_batch || options.max_bytes.value > 0;
  if (!has_space || unclaimed_bytes_.value <= 0) return nullptr;
  std::shared_ptr<RemoteRead> read = reads_.start_read(partition, key, read_bytes);
  if (!read) return nullptr;
  // A read that hangs must leave the bytes of the response to the other partitions.
  const bool hangs = read->records() == nullptr && created_ - read->started() >= max_wait_;
  const ByteCount claimed = hangs ? ByteCount{0} : read_bytes;
  unclaimed_bytes_ -= claimed;
  const PartitionWaiters::Id waiter = read->waiters().add(PartitionChanges::all(), {}, wake_);
  return &slots_.emplace(id, Slot{std::move(read), waiter, claimed}).first->second;
}

void RemoteFetch::drop(const Slot& slot) {
  slot.read->waiters().remove(slot.waiter);
  if (slot.is_taken) reads_.release(*slot.read);
  unclaimed_bytes_ += slot.claimed_bytes;
}

RemoteRecords RemoteFetch::read(const std::shared_ptr<Partition>& partition, const storage::ReadOptions& options,
                                ByteCount read_bytes) {
  Slot* const slot = find_or_start(partition, options, read_bytes);
  if (slot == nullptr || slot->read->records() == nullptr) return {};
  RemoteRecords records = *slot->read->records();
  FileRange& range = records.result.range;
  records.result.in_older_segment = range.size.value > 0;
  range.size = fitting_size(range, options);
  if (range.size.value == 0) {
    range = {};
    records.result.aborted.clear();
  }
  slot->is_seen = true;
  slot->is_taken = !records.is_empty();
  return records;
}

bool RemoteFetch::is_waiting() const {
  return std::ranges::any_of(slots_, [](const auto& entry) { return !entry.second.is_seen; });
}

bool RemoteFetch::has_news() const {
  return std::ranges::any_of(slots_, [](const auto& entry) {
    const RemoteRecords* const records = entry.second.read->records();
    return !entry.second.is_seen && records != nullptr && !records->is_empty();
  });
}

std::optional<MonotonicNs> RemoteFetch::worth_waiting_until(Partitions partitions) const {
  const DurationNs wait =
      partitions == Partitions::all_remote ? max_wait_ : std::min(max_wait_, to_ns(kMaxDelayOfLocalRecords));
  const MonotonicNs now = reads_.clock().monotonic();
  MonotonicNs until = now;
  for (const auto& [key, slot] : slots_) {
    if (slot.read->records() == nullptr) until = std::max(until, std::min(slot.read->started() + wait, deadline()));
  }
  return until > now ? std::optional(until) : std::nullopt;
}

void RemoteFetch::finish() {
  bool has_given_up = false;
  for (const auto& [key, slot] : slots_) {
    if (slot.is_taken) reads_.release(*slot.read);
    has_given_up |= slot.read->records() == nullptr;
  }
  if (has_given_up && reads_.clock().monotonic() >= deadline()) reads_.count_expired_fetch();
}

}  // namespace cordwood::broker::tiering
