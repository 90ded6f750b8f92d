// ListTransactions (key 66), versions 0-2: v1 filters by duration, v2 by a pattern for the transactional id.
//
// It lists idle transactional ids too, sorted by id. It runs on the request worker, because a pattern can be slow.
#include <algorithm>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/regex/re2j_pattern.h"
#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/transactions/coordinator.h"
#include "protocol/messages/list_transactions.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::ListTransactionsRequest;
using protocol::ListTransactionsResponse;
using transactions::TransactionView;

// The filters of a request other than the pattern. An empty filter accepts everything.
class TransactionFilter {
 public:
  TransactionFilter(const ListTransactionsRequest& request, TimestampMs now)
      : producer_ids_(request.producer_id_filters) {
    std::ranges::sort(producer_ids_);
    if (request.duration_filter >= 0) started_before_ = now - DurationMs{request.duration_filter};
    if (request.state_filters.empty()) states_.set();
    for (const std::string& name : request.state_filters) {
      if (const auto state = transactions::transaction_state_named(name)) {
        states_.set(static_cast<std::size_t>(*state));
      } else if (name != "Dead" && name != "PrepareEpochFence") {  // Kafka knows these, but no id stays in them.
        unknown_states_.insert(name);
      }
    }
  }

  // As in Kafka, the duration counts from the start of the last transaction even if that has ended, and an id that has
  // had none counts as very old.
  bool accepts(const transactions::Transaction& transaction) const {
    return states_.test(static_cast<std::size_t>(transaction.state)) &&
           (producer_ids_.empty() || std::ranges::binary_search(producer_ids_, transaction.producer.id.value)) &&
           (!started_before_ || transaction.started_at.value_or(kNoTimestamp) < *started_before_);
  }

  const std::set<std::string>& unknown_states() const { return unknown_states_; }

 private:
  std::vector<std::int64_t> producer_ids_;
  std::bitset<transactions::kTransactionStateCount> states_;
  std::optional<TimestampMs> started_before_;
  std::set<std::string> unknown_states_;
};

// Returns false if the pattern is invalid or too slow.
bool keep_matching_transactions(std::vector<TransactionView>& views, std::string_view regex, const Clock& clock) {
  const auto pattern = Re2jPattern::parse(regex);
  if (!pattern) return false;
  std::vector<std::string_view> ids;
  ids.reserve(views.size());
  for (const TransactionView& view : views) ids.emplace_back(view.transactional_id);
  const std::optional<std::vector<std::size_t>> selected = pattern->select(ids, clock);
  if (!selected) return false;
  std::vector<TransactionView> matching;
  for (const std::size_t index : *selected) matching.push_back(std::move(views[index]));
  views = std::move(matching);
  return true;
}

}  // namespace

void handle_list_transactions(Broker& broker, Exchange exchange) {
  ListTransactionsRequest request;
  if (!exchange.decode(request)) return;
  ListTransactionsResponse response;
  if (broker.transactions().is_loading()) {
    response.error_code = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
    return exchange.answer(response);
  }

  const TransactionFilter filter(request, broker.clock().now());
  std::vector<TransactionView> views =
      broker.transactions().view_if([&](const transactions::Transaction& value) { return filter.accepts(value); });
  std::erase_if(views, [&](const TransactionView& view) {
    return authorize_quietly(exchange, Operation::describe, Resource::transactional_id, view.transactional_id) ==
           Verdict::denied;
  });
  const std::string regex = std::move(request.transactional_id_pattern).value_or("");
  if (!regex.empty() && !keep_matching_transactions(views, regex, broker.clock())) {
    response.error_code = ErrorCode::INVALID_REGULAR_EXPRESSION;
    return exchange.answer(response);
  }

  response.unknown_state_filters.assign(filter.unknown_states().begin(), filter.unknown_states().end());
  for (TransactionView& view : views) {
    ListTransactionsResponse::State& state = response.transaction_states.emplace_back();
    state.transactional_id = std::move(view.transactional_id);
    state.producer_id = view.transaction.producer.id.value;
    state.transaction_state = name_of(view.transaction.state);
  }
  respond_within_limit(broker.request_limiter(), exchange, response);
}

}  // namespace cordwood::broker
