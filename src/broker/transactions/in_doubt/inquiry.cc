#include "broker/transactions/in_doubt/inquiry.h"

#include <algorithm>

#include "broker/transactions/transaction_rules.h"

namespace cordwood::broker::transactions {

void Inquiry::note_state(const Transaction& state) {
  highest_state_epoch_ = std::max(highest_state_epoch_, std::optional(state.producer.epoch));
  if (!state.contains(partition_)) return;
  const int bumps = state.producer.epoch.value - open_.producer_epoch.value;
  // The markers may be those of the previous or the next transaction, which the partition rejects.
  const bool awaits_marker = state.is_completing() && !open_.has_blocked && age_ < state.timeout;
  is_in_progress_ |=
      state.state == TransactionState::ongoing ? bumps == 0 : awaits_marker && (bumps == 0 || bumps == 1);
}

// Only the decision that ends an epoch names one transaction. Before KIP-890, an epoch has any number of them.
bool Inquiry::is_own_decision(const Transaction& value) const {
  if (value.state == TransactionState::empty || value.state == TransactionState::ongoing) return false;
  const bool bumps_epoch = value.client_version >= TransactionVersion::v2;
  if (value.producer.id != open_.producer_id) return bumps_epoch && open_.producer_epoch == kMaxClientEpoch;
  if (value.producer.epoch.value != open_.producer_epoch.value + 1) return false;
  // A record of version 0 lacks the client's version, and a fence bumps the epoch of any client.
  return bumps_epoch ||
         (last_record_ && last_record_->state == TransactionState::ongoing &&
          last_record_->producer.epoch == open_.producer_epoch && last_record_->started_at == value.started_at);
}

void Inquiry::note_record(const Transaction& value) {
  if (is_own_decision(value)) {
    const bool commits =
        value.state == TransactionState::prepare_commit || value.state == TransactionState::complete_commit;
    decision_ = commits ? Resolution::committed : Resolution::aborted;
  }
  if (value.producer.id == open_.producer_id) last_record_ = value;
}

Resolution Inquiry::resolution() const {
  if (decision_) return *decision_;
  const std::optional<ProducerEpoch> epoch = last_record_ ? std::optional(last_record_->producer.epoch) : std::nullopt;
  // A log that is behind a broker's state came from a leader that has been replaced.
  if (is_in_progress_ || epoch < highest_state_epoch_) return Resolution::wait;
  if (epoch != open_.producer_epoch) return Resolution::unknown;

  const Transaction& last = *last_record_;
  if (last.client_version < TransactionVersion::v2 && last.state != TransactionState::empty) {
    return last.is_open() && last.contains(partition_) ? Resolution::wait : Resolution::unknown;
  }
  // No transaction of this epoch has ended. Its producer may still commit it, even if the coordinator lost its start.
  const bool may_go_on = last.state == TransactionState::ongoing || (!open_.has_blocked && age_ < last.timeout);
  return may_go_on ? Resolution::wait : Resolution::unknown;
}

// Without a decision the epoch stays, because the producer may be using it for its next transactions.
TxnMarker Inquiry::marker() const {
  return {.producer_id = open_.producer_id,
          .producer_epoch = {static_cast<std::int16_t>(open_.producer_epoch.value + (decision_ ? 1 : 0))},
          .result = decision_ == Resolution::committed ? TxnResult::commit : TxnResult::abort,
          .coordinator_epoch = std::max(open_.coordinator_epoch, 0),
          .transaction_version = std::to_underlying(decision_ ? TransactionVersion::v2 : TransactionVersion::v0),
          .only_after = open_.last_offset};
}

}  // namespace cordwood::broker::transactions
