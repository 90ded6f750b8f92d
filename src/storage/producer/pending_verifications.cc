#include "storage/producer/pending_verifications.h"

#include <algorithm>

namespace cordwood::storage {
namespace {

const ProducerEntry* find_producer_entry(const ProducerState& producers, std::int64_t producer_id) {
  const auto found = producers.producers().find(producer_id);
  return found == producers.producers().end() ? nullptr : &found->second;
}

bool has_open_transaction_at(const ProducerEntry* producer, std::int16_t epoch) {
  return producer != nullptr && producer->current_txn_first_offset && producer->epoch == epoch;
}

bool needs_guard(const ProducerState& producers, const record::BatchHeader& batch, const TransactionRules& rules) {
  return rules.requires_verification && batch.is_transactional() && !batch.is_control() &&
         !has_open_transaction_at(find_producer_entry(producers, batch.producer_id), batch.producer_epoch);
}

// Checks what the caller assumes about the producer's last batch.
ProducerFault check_last_batch(const ProducerState& producers, const record::BatchHeader& batch,
                               const TransactionRules& rules) {
  if (!rules.needs_predecessor && !rules.marker_only_after) return ProducerFault::none;
  const ProducerEntry* producer = find_producer_entry(producers, batch.producer_id);
  if (rules.marker_only_after) {
    const auto epoch = static_cast<std::int16_t>(batch.producer_epoch - (rules.marker_bumps_epoch ? 1 : 0));
    const bool is_unchanged =
        has_open_transaction_at(producer, epoch) && producer->newest_offset() == rules.marker_only_after;
    return is_unchanged ? ProducerFault::none : ProducerFault::invalid_txn_state;
  }
  const bool is_known = producer != nullptr && producer->epoch == batch.producer_epoch && !producer->batches.empty();
  return is_known ? ProducerFault::none : ProducerFault::out_of_order_sequence;
}

}  // namespace

VerificationStart PendingVerifications::begin(const ProducerState& producers, const TransactionalWrite& write,
                                              TimestampMs now) {
  const std::int16_t epoch = write.producer_epoch.value;
  const ProducerEntry* producer = find_producer_entry(producers, write.producer_id.value);
  if (producer != nullptr && epoch < producer->epoch) return {.is_fenced = true};
  if (has_open_transaction_at(producer, epoch)) return {};

  if (entries_.size() >= kMaxEntries) {
    std::erase_if(entries_, [&](const auto& item) { return item.second.guard.value + kMaxEntries / 2 <= last_guard_; });
  }
  const auto [at, is_new] = entries_.try_emplace(write.producer_id.value);
  Entry& entry = at->second;
  if (is_new) entry = {.guard = {++last_guard_}, .created = now, .producer_bumps_epoch = write.producer_bumps_epoch};
  if (is_new || epoch > entry.epoch) {
    entry.epoch = epoch;
    entry.lowest_sequence = write.first_sequence;
  } else if (epoch == entry.epoch) {
    entry.lowest_sequence = std::min(entry.lowest_sequence, write.first_sequence);
  }
  return {.guard = entry.guard};
}

bool PendingVerifications::applies_to(const ProducerState& producers, const record::BatchHeader& batch,
                                      const TransactionRules& rules) const {
  return (!entries_.empty() && entries_.contains(batch.producer_id)) || needs_guard(producers, batch, rules) ||
         check_last_batch(producers, batch, rules) != ProducerFault::none;
}

ProducerFault PendingVerifications::check(const ProducerState& producers, const record::BatchHeader& batch,
                                          AppendOrigin origin, const TransactionRules& rules) const {
  const auto found = entries_.find(batch.producer_id);
  const Entry* entry = found == entries_.end() ? nullptr : &found->second;
  if (needs_guard(producers, batch, rules) && (entry == nullptr || entry->guard != rules.guard)) {
    return ProducerFault::invalid_txn_state;
  }
  if (const ProducerFault fault = check_last_batch(producers, batch, rules); fault != ProducerFault::none) return fault;
  if (entry == nullptr || origin != AppendOrigin::client || batch.is_control()) return ProducerFault::none;
  if (batch.base_sequence > entry->lowest_sequence) return ProducerFault::out_of_order_sequence;
  // Under transaction version 2 every transaction has a new epoch, whose sequence numbers start at 0.
  const ProducerEntry* producer = find_producer_entry(producers, batch.producer_id);
  const bool is_first_batch = producer == nullptr || producer->batches.empty();
  if (entry->producer_bumps_epoch && is_first_batch && batch.base_sequence != 0) {
    return ProducerFault::out_of_order_sequence;
  }
  return ProducerFault::none;
}

void PendingVerifications::note_appended(const record::BatchHeader& batch, const TransactionRules& rules) {
  // A conditional marker ends a transaction that was open already, so any verification is for a later one.
  if (!batch.is_transactional() || rules.marker_only_after) return;
  const auto found = entries_.find(batch.producer_id);
  if (found == entries_.end()) return;
  // A marker that bumps the epoch carries the epoch of the next transaction, whose verification may have begun. Any
  // other marker with that epoch may end the very transaction that was verified.
  const bool is_for_next_transaction = batch.is_control() && rules.marker_bumps_epoch &&
                                       found->second.producer_bumps_epoch &&
                                       found->second.epoch == batch.producer_epoch;
  if (!is_for_next_transaction) entries_.erase(found);
}

void PendingVerifications::expire(TimestampMs now, DurationMs expiration) {
  std::erase_if(entries_, [&](const auto& item) { return now - item.second.created >= expiration; });
}

}  // namespace cordwood::storage
