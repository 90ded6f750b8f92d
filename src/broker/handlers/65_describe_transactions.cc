// DescribeTransactions (key 65), version 0. Topics that the client may not describe are left out.
#include <cstdint>
#include <string>
#include <vector>

#include "broker/api/bounded_response.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/transactions/coordinator.h"
#include "protocol/messages/describe_transactions.h"

namespace cordwood::broker {
namespace {

using protocol::DescribeTransactionsResponse;

void describe_transaction(const transactions::Transaction& transaction, DescribeTransactionsResponse::State& state) {
  state.transaction_state = name_of(transaction.state);
  state.transaction_timeout_ms = static_cast<std::int32_t>(transaction.timeout.value);
  state.transaction_start_time_ms = transaction.started_at.value_or(kNoTimestamp).value;
  state.producer_id = transaction.producer.id.value;
  state.producer_epoch = transaction.producer.epoch.value;
  for (const TopicPartition& partition : transaction.partitions) {
    if (state.topics.empty() || state.topics.back().topic != partition.topic) {
      state.topics.emplace_back().topic = partition.topic;
    }
    state.topics.back().partitions.push_back(partition.partition.value);
  }
}

// Returns about how many bytes the deleted topics would have taken in the response.
std::int64_t hide_unauthorized_topics(const Exchange& exchange, DescribeTransactionsResponse::State& state) {
  std::int64_t hidden_bytes = 0;
  std::erase_if(state.topics, [&](const DescribeTransactionsResponse::Topic& topic) {
    if (authorize_quietly(exchange, Operation::describe, Resource::topic, topic.topic) == Verdict::allowed)
      return false;
    hidden_bytes += static_cast<std::int64_t>(topic.topic.size() + topic.partitions.size() * sizeof(std::int32_t));
    return true;
  });
  return hidden_bytes;
}

}  // namespace

void handle_describe_transactions(Broker& broker, Exchange exchange) {
  protocol::DescribeTransactionsRequest request;
  if (!exchange.decode(request)) return;
  ResponseBuilder<DescribeTransactionsResponse> builder(broker.request_limiter(), exchange);
  for (const std::string& id : request.transactional_ids) {
    DescribeTransactionsResponse single;
    DescribeTransactionsResponse::State& state = single.transaction_states.emplace_back();
    state.transactional_id = id;
    if (authorise(exchange, Operation::describe, Resource::transactional_id, id) == Verdict::denied) {
      state.error_code = protocol::ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    } else if (const auto view = broker.transactions().view(id)) {
      describe_transaction(view->transaction, state);
    } else {
      state.error_code = view.error();
    }
    const std::int64_t hidden_bytes = hide_unauthorized_topics(exchange, state);
    if (!builder.add(single, hidden_bytes)) break;
  }
  builder.respond();
}

}  // namespace cordwood::broker
