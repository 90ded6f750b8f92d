#include "broker/groups/offsets/offset_store.h"

#include <limits>
#include <vector>

namespace cordwood::broker::groups {

using coordinator::Journal;

namespace {

// Sets or deletes `key` in the inner map of `group`, and returns its previous value. No inner map is left empty.
template <class Outer, class Key, class Value>
std::optional<Value> exchange_in_group(Outer& by_group, const std::string& group, const Key& key,
                                       std::optional<Value> value) {
  const auto inner = by_group.try_emplace(group).first;
  const auto [entry, is_new] = inner->second.try_emplace(key);
  std::optional<Value> previous;
  if (!is_new) previous = std::move(entry->second);
  if (value) {
    entry->second = std::move(*value);
  } else {
    inner->second.erase(entry);
    if (inner->second.empty()) by_group.erase(inner);
  }
  return previous;
}

TopicPartition first_partition_of(const std::string& topic) {
  return {topic, PartitionId{std::numeric_limits<std::int32_t>::min()}};
}

// Returns the first pending offset of `partition`, or that of a later partition.
auto first_pending_of(auto& pending, const TopicPartition& partition) {
  return pending.lower_bound({partition, std::numeric_limits<std::int64_t>::min()});
}

bool has_pending_offset(const OffsetStore::PendingOffsets& pending, const TopicPartition& partition) {
  if (pending.empty()) return false;
  const auto first = first_pending_of(pending, partition);
  return first != pending.end() && first->first.first == partition;
}

// Calls `visit(partition, offset)` for the offsets of one group in one topic. `by_group` holds committed offsets and
// `pending` those of transactions.
void visit_offsets_in_topic(auto& by_group, auto& pending, const std::string& group, const std::string& topic,
                            const auto& visit) {
  const TopicPartition first = first_partition_of(topic);
  if (const auto found = by_group.find(group); found != by_group.end()) {
    auto entry = found->second.lower_bound(first);
    for (; entry != found->second.end() && entry->first.topic == topic; ++entry) visit(entry->first, entry->second);
  }
  if (const auto found = pending.find(group); found != pending.end()) {
    auto entry = first_pending_of(found->second, first);
    for (; entry != found->second.end() && entry->first.first.topic == topic; ++entry) {
      visit(entry->first.first, entry->second.offset);
    }
  }
}

}  // namespace

void OffsetStore::put(const std::string& group, const TopicPartition& partition, CommittedOffset offset,
                      Journal& journal) {
  StoredOffset stored{std::move(offset), ++last_sequence_};
  if (!journal.producer()) return set_committed(group, partition, std::move(stored), WasPending::no, journal);

  const coordinator::BatchProducer producer = *journal.producer();
  // A transaction has one epoch. If the epoch changes, the marker of the earlier transaction was lost to corruption.
  // That may have been an ABORT, so the next COMMIT must not apply its offsets.
  const auto open = pending_keys_.find(producer.id);
  if (open != pending_keys_.end() && pending_at(producer.id, *open->second.begin()).producer_epoch != producer.epoch) {
    end_transaction(producer.id, TxnResult::abort, journal);
  }
  set_pending(producer.id, {group, partition}, PendingOffset{std::move(stored), producer.epoch}, journal);
}

void OffsetStore::erase(const std::string& group, const TopicPartition& partition, Journal& journal) {
  const WasPending was_pending = is_pending(group, partition) ? WasPending::yes : WasPending::no;
  while (is_pending(group, partition)) {
    const std::int64_t producer_id = first_pending_of(pending_of_group(group), partition)->first.second;
    set_pending(producer_id, {group, partition}, std::nullopt, journal);
  }
  set_committed(group, partition, std::nullopt, was_pending, journal);
}

void OffsetStore::end_transaction(std::int64_t producer_id, TxnResult result, Journal& journal) {
  const auto open = pending_keys_.find(producer_id);
  if (open == pending_keys_.end()) return;
  for (const OffsetKey& key : std::vector(open->second.begin(), open->second.end())) {
    journal.touch(key.first);
    const StoredOffset& pending = pending_at(producer_id, key).offset;
    const GroupOffsets& offsets = of_group(key.first);
    const auto current = offsets.find(key.second);
    if (result == TxnResult::commit && (current == offsets.end() || current->second.sequence < pending.sequence)) {
      set_committed(key.first, key.second, pending, WasPending::yes, journal);
    }
    set_pending(producer_id, key, std::nullopt, journal);
  }
}

void OffsetStore::assume_topic_ids(const std::map<std::string, Uuid>& ids) {
  const auto assume = [&ids](const TopicPartition& partition, CommittedOffset& offset) {
    if (offset.topic_id != Uuid()) return;
    if (const auto found = ids.find(partition.topic); found != ids.end()) offset.topic_id = found->second;
  };
  for (const auto& [topic, id] : ids) {
    for (const std::string& group : by_topic_.groups_of(topic)) {
      visit_offsets_in_topic(by_group_, pending_, group, topic, assume);
    }
  }
  for (UncommittedChange& change : uncommitted_) {
    if (change.previous) assume(change.partition, *change.previous);
  }
}

void OffsetStore::set_committed(const std::string& group, const TopicPartition& partition,
                                std::optional<StoredOffset> offset, WasPending was_pending, Journal& journal) {
  std::optional<StoredOffset> previous = exchange_committed(group, partition, std::move(offset));
  if (journal.is_replay()) return;
  const auto change =
      uncommitted_.insert(uncommitted_.end(), {group, partition, std::move(previous), was_pending == WasPending::yes});
  journal.on_commit([this, change] { uncommitted_.erase(change); });
  journal.on_undo([this, change] {
    exchange_committed(change->group, change->partition, std::move(change->previous));
    uncommitted_.erase(change);
  });
}

void OffsetStore::set_pending(std::int64_t producer_id, const OffsetKey& key, std::optional<PendingOffset> offset,
                              Journal& journal) {
  std::optional<PendingOffset> previous = exchange_pending(producer_id, key, std::move(offset));
  if (journal.is_replay()) return;
  journal.touch(key.first);
  journal.on_undo(
      [this, producer_id, key, previous = std::move(previous)] { exchange_pending(producer_id, key, previous); });
}

const OffsetStore::PendingOffset& OffsetStore::pending_at(std::int64_t producer_id, const OffsetKey& key) const {
  return pending_of_group(key.first).at({key.second, producer_id});
}

std::optional<StoredOffset> OffsetStore::exchange_committed(const std::string& group, const TopicPartition& partition,
                                                            std::optional<StoredOffset> offset) {
  const bool has_value = offset.has_value();
  std::optional<StoredOffset> previous = exchange_in_group(by_group_, group, partition, std::move(offset));
  if (previous.has_value() != has_value) update_index(group, partition.topic);
  return previous;
}

std::optional<OffsetStore::PendingOffset> OffsetStore::exchange_pending(std::int64_t producer_id, const OffsetKey& key,
                                                                        std::optional<PendingOffset> offset) {
  const auto keys = pending_keys_.try_emplace(producer_id).first;
  if (offset) {
    keys->second.insert(key);
  } else {
    keys->second.erase(key);
    if (keys->second.empty()) pending_keys_.erase(keys);
  }
  auto previous = exchange_in_group(pending_, key.first, std::pair(key.second, producer_id), std::move(offset));
  update_index(key.first, key.second.topic);
  return previous;
}

void OffsetStore::update_index(const std::string& group, const std::string& topic) {
  const TopicPartition first = first_partition_of(topic);
  const GroupOffsets& offsets = of_group(group);
  const PendingOffsets& pending = pending_of_group(group);
  const auto next = offsets.lower_bound(first);
  const auto next_pending = first_pending_of(pending, first);
  if ((next != offsets.end() && next->first.topic == topic) ||
      (next_pending != pending.end() && next_pending->first.first.topic == topic)) {
    by_topic_.add(topic, group);
  } else {
    by_topic_.remove(topic, group);
  }
}

void OffsetStore::visit_topic(const std::string& topic, const Visitor& visit) const {
  for (const std::string& group : by_topic_.groups_of(topic)) {
    visit_offsets_in_topic(by_group_, pending_, group, topic, std::bind_front(std::cref(visit), std::cref(group)));
  }
}

const OffsetStore::GroupOffsets& OffsetStore::of_group(std::string_view group) const {
  const auto found = by_group_.find(group);
  return found == by_group_.end() ? no_offsets_ : found->second;
}

const CommittedOffset* OffsetStore::find(std::string_view group, const TopicPartition& partition) const {
  const GroupOffsets& offsets = of_group(group);
  const auto found = offsets.find(partition);
  return found == offsets.end() ? nullptr : &found->second;
}

const OffsetStore::PendingOffsets& OffsetStore::pending_of_group(std::string_view group) const {
  const auto found = pending_.find(group);
  return found == pending_.end() ? no_pending_offsets_ : found->second;
}

bool OffsetStore::is_pending(std::string_view group, const TopicPartition& partition) const {
  return has_pending_offset(pending_of_group(group), partition);
}

OffsetStore::DurableView::DurableView(const OffsetStore& store, std::string_view group)
    : latest_(store.of_group(group)), pending_(store.pending_of_group(group)) {
  for (auto change = store.uncommitted_.rbegin(); change != store.uncommitted_.rend(); ++change) {
    if (change->group != group) continue;
    if (!rewound_) rewound_ = latest_;
    if (change->previous) {
      rewound_->insert_or_assign(change->partition, *change->previous);
    } else {
      rewound_->erase(change->partition);
    }
    if (change->was_pending) being_decided_.insert(change->partition);
  }
}

bool OffsetStore::DurableView::is_unstable(const TopicPartition& partition) const {
  return has_pending_offset(pending_, partition) || being_decided_.contains(partition);
}

}  // namespace cordwood::broker::groups
