#include "broker/transactions/transaction_store.h"

#include <utility>

#include "broker/transactions/transaction_codec.h"

namespace cordwood::broker::transactions {

const Transaction* TransactionStore::find(std::string_view transactional_id) const {
  const auto found = transactions_.find(transactional_id);
  return found == transactions_.end() ? nullptr : &found->second;
}

const Transaction* TransactionStore::find_committed(std::string_view transactional_id) const {
  const auto* previous = previous_values_.find(transactional_id);
  if (previous == nullptr) return find(transactional_id);
  return previous->front() ? &*previous->front() : nullptr;
}

void TransactionStore::for_each_committed(
    const std::function<void(const std::string&, const Transaction&)>& visit) const {
  for (const auto& [id, transaction] : transactions_) {
    if (previous_values_.find(id) == nullptr) visit(id, transaction);
  }
  for (const auto& [id, previous] : previous_values_.all()) {
    if (previous.front()) visit(id, *previous.front());
  }
}

void TransactionStore::apply(const TransactionRecord& record, coordinator::Journal& journal) {
  const std::string& id = record.transactional_id;
  previous_values_.add(id, replace(id, record.value), journal,
                       [this, id](std::optional<Transaction>& previous) { replace(id, std::move(previous)); });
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
