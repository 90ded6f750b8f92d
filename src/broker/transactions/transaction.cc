#include "broker/transactions/transaction.h"

#include <algorithm>
#include <array>

#include "base/text/json_string.h"

namespace cordwood::broker::transactions {
namespace {

constexpr std::array<std::string_view, kTransactionStateCount> kTransactionStateNames = {
    "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"};

}  // namespace

std::string_view name_of(TransactionState state) {
  return kTransactionStateNames.at(static_cast<std::size_t>(state));
}

std::optional<TransactionState> transaction_state_named(std::string_view name) {
  const auto* const found = std::ranges::find(kTransactionStateNames, name);
  if (found == kTransactionStateNames.end()) return std::nullopt;
  return static_cast<TransactionState>(found - kTransactionStateNames.begin());
}

bool Transaction::contains(const TopicPartition& partition) const {
  return std::ranges::binary_search(partitions, partition);
}

std::string quote_transactional_id(std::string_view transactional_id) {
  constexpr std::size_t kMaxLoggedBytes = 200;
  std::string quoted;
  append_json_string(quoted, transactional_id.substr(0, kMaxLoggedBytes), JsonStyle::terminal);
  if (transactional_id.size() > kMaxLoggedBytes) quoted += "...";
  return quoted;
}

}  // namespace cordwood::broker::transactions
