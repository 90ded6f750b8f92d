#include "broker/transactions/transaction_store.h"

#include <utility>

#include "broker/transactions/transaction_codec.h"

namespace cordwood::broker::transactions {

const Transaction* TransactionStore::find(std::string_view transactional_id) const {
  const auto found = transactions_.find(transactional_id);
  return found == transactions_.end() ? nullptr : &found->second;
}

void TransactionStore::apply(const TransactionRecord& record, coordinator::Journal& journal) {
  std::optional<Transaction> previous = replace(record.transactional_id, record.value);
  journal.on_undo([this, id = record.transactional_id, previous = std::move(previous)] { replace(id, previous); });
}

Result<void> TransactionStore::replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) {
  const TransactionRecord record = TRY(decode_transaction(key, value));
  apply(record, journal);
  return {};
}

std::optional<Transaction> TransactionStore::replace(const std::string& transactional_id,
                                                     std::optional<Transaction> value) {
  if (value) ++counts_[static_cast<std::size_t>(value->state)];
  const auto found = transactions_.find(transactional_id);
  if (found == transactions_.end()) {
    if (value) transactions_.emplace(transactional_id, *std::move(value));
    return std::nullopt;
  }
  Transaction previous = std::move(found->second);
  --counts_[static_cast<std::size_t>(previous.state)];
  if (value) {
    found->second = *std::move(value);
  } else {
    transactions_.erase(found);
  }
  return previous;
}

}  // namespace cordwood::broker::transactions
