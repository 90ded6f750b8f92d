#include "broker/transactions/in_doubt/coordinator_reader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/metadata/topic_name.h"
#include "broker/replication/special_offsets.h"
#include "broker/storage_errors.h"
#include "broker/transactions/transaction_codec.h"
#include "protocol/messages/describe_transactions.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/list_transactions.h"
#include "record/record.h"
#include "storage/log/write/append_batches.h"

namespace cordwood::broker::transactions {

using protocol::ErrorCode;

namespace {

constexpr std::int32_t kStateLogReadBytes = 1 * MiB;
constexpr std::int16_t kStateLogFetchVersion = 12;
constexpr std::int16_t kStateLogListOffsetsVersion = 6;

TransactionView view_of_description(const protocol::DescribeTransactionsResponse::State& described) {
  Transaction state;
  state.producer = {{described.producer_id}, {described.producer_epoch}};
  state.timeout = {described.transaction_timeout_ms};
  state.state = transaction_state_named(described.transaction_state).value_or(TransactionState::ongoing);
  for (const auto& topic : described.topics) {
    for (const std::int32_t index : topic.partitions) state.partitions.push_back({topic.topic, PartitionId{index}});
  }
  std::ranges::sort(state.partitions);
  return {described.transactional_id, std::move(state)};
}

}  // namespace

template <class Response, class Request>
void CoordinatorReader::call(NodeId node, const Request& request, std::int16_t version, const Done& on_failure,
                             const std::function<void(const Response&)>& on_response) {
  coordinator::BrokerClient::Call sent;
  sent.api_key = Request::kApiKey;
  sent.versions = {version, version};
  sent.encode = [request](std::int16_t used) { return protocol::encode_body(request, used); };
  sent.done = [this, on_failure, on_response](Result<protocol::ResponseBody> body, std::int16_t used) {
    deps_.env.io_pool.post(lane_, [on_failure, on_response, body = std::move(body), used] {
      if (!body) return on_failure(ErrorCode::NETWORK_EXCEPTION);
      const auto reply = protocol::decode_reply<Response>(*body, used);
      if (!reply) return on_failure(ErrorCode::NETWORK_EXCEPTION);
      on_response(reply->message);
    });
  };
  deps_.role.control_loop()->post([this, node, sent = std::move(sent)] { deps_.client->send(node, sent); });
}

void CoordinatorReader::read_states(NodeId node, const std::set<ProducerId>& producers, const VisitState& visit,
                                    const Done& done) {
  if (!deps_.role.is_remote(node)) {
    const bool is_loading = deps_.local.is_loading();
    const auto is_wanted = [&](const Transaction& state) { return producers.contains(state.producer.id); };
    for (const TransactionView& view : deps_.local.view_if(is_wanted)) visit(view);
    return done(is_loading ? ErrorCode::COORDINATOR_LOAD_IN_PROGRESS : ErrorCode::NONE);
  }
  const auto take_descriptions = [visit, done](const protocol::DescribeTransactionsResponse& response) {
    for (const auto& described : response.transaction_states) {
      if (described.error_code != ErrorCode::NONE) return done(described.error_code);
      visit(view_of_description(described));
    }
    done(ErrorCode::NONE);
  };
  const auto take_list = [this, node, done, take_descriptions](const protocol::ListTransactionsResponse& response) {
    if (response.error_code != ErrorCode::NONE || response.transaction_states.empty()) return done(response.error_code);
    protocol::DescribeTransactionsRequest describe;
    for (const auto& listed : response.transaction_states)
      describe.transactional_ids.push_back(listed.transactional_id);
    call<protocol::DescribeTransactionsResponse>(node, describe, 0, done, take_descriptions);
  };
  protocol::ListTransactionsRequest list;
  for (const ProducerId id : producers) list.producer_id_filters.push_back(id.value);
  call<protocol::ListTransactionsResponse>(node, list, 0, done, take_list);
}

void CoordinatorReader::read_log(PartitionId partition, VisitRecord visit, Done done) {
  const std::shared_ptr<const metadata::Image> image = deps_.env.image();
  const metadata::PartitionState* state = image->partition({std::string(metadata::kTransactionState), partition});
  if (state == nullptr || !state->leader) return done(ErrorCode::LEADER_NOT_AVAILABLE);
  const auto read = std::make_shared<LogRead>(
      LogRead{partition, *state->leader, state->leader_epoch, Offset{0}, std::move(visit), std::move(done)});
  if (!deps_.role.is_remote(read->leader)) return read->done(read_local_log(*read));
  // A new leader has no latest offset until its high watermark covers everything that was acknowledged (KIP-207).
  list_offset(read, special_offsets::kLatest, [this, read](Offset /*high_watermark*/) {
    list_offset(read, special_offsets::kEarliest, [this, read](Offset start) {
      read->next_offset = start;
      fetch(read);
    });
  });
}

ErrorCode CoordinatorReader::read_local_log(LogRead& read) const {
  const std::shared_ptr<Partition> partition = deps_.partitions.find(metadata::kTransactionState, read.partition);
  if (!partition || partition->check_leader(read.leader_epoch) != ErrorCode::NONE) {
    return ErrorCode::NOT_LEADER_OR_FOLLOWER;
  }
  const storage::PartitionLog& log = *partition->log();
  if (log.high_watermark() < partition->leadership().epoch_start_offset) return ErrorCode::OFFSET_NOT_AVAILABLE;
  ByteVector bytes;
  for (read.next_offset = log.log_start_offset();;) {
    const auto found =
        log.read({.from = read.next_offset, .max_bytes = {kStateLogReadBytes}, .at_least_one_batch = true});
    if (!found) return error_code_of(found.error().code);
    if (found->range.size.value == 0) break;
    bytes.resize(static_cast<std::size_t>(found->range.size.value));
    const Result<std::size_t> size = found->range.source->read_at(found->range.position, bytes);
    if (!size) return error_code_of(size.error().code);
    if (const ErrorCode error = visit_batches(read, BytesView(bytes).first(*size)); error != ErrorCode::NONE)
      return error;
    if (read.next_offset >= found->high_watermark) break;
  }
  return partition->check_leader(read.leader_epoch);
}

void CoordinatorReader::list_offset(const Read& read, std::int64_t timestamp, const std::function<void(Offset)>& then) {
  protocol::ListOffsetsRequest request;
  request.replica_id = -1;
  request.topics.push_back(
      {std::string(metadata::kTransactionState), {{read->partition.value, read->leader_epoch, timestamp}}});
  const auto take = [read, then](const protocol::ListOffsetsResponse& response) {
    if (response.topics.empty() || response.topics[0].partitions.empty())
      return read->done(ErrorCode::NETWORK_EXCEPTION);
    const auto& result = response.topics[0].partitions[0];
    if (result.error_code != ErrorCode::NONE) return read->done(result.error_code);
    then(Offset{result.offset});
  };
  call<protocol::ListOffsetsResponse>(read->leader, request, kStateLogListOffsetsVersion, read->done, take);
}

// It reads up to the newest high watermark, because compaction may replace a record by a later one meanwhile.
void CoordinatorReader::fetch(const Read& read) {
  protocol::FetchRequest request;
  request.topics.emplace_back().topic = metadata::kTransactionState;
  auto& wanted = request.topics.back().partitions.emplace_back();
  wanted.partition = read->partition.value;
  wanted.current_leader_epoch = read->leader_epoch;
  wanted.fetch_offset = read->next_offset.value;
  wanted.partition_max_bytes = kStateLogReadBytes;
  const auto take = [this, read](const protocol::FetchResponse& response) {
    if (response.responses.empty() || response.responses[0].partitions.empty()) {
      return response.throttle_time_ms > 0 ? fetch(read) : read->done(ErrorCode::NETWORK_EXCEPTION);
    }
    const auto& result = response.responses[0].partitions[0];
    const Offset end{result.high_watermark};
    ErrorCode error = result.error_code;
    if (error == ErrorCode::NONE && read->next_offset < end) {
      error = visit_batches(*read, result.records ? result.records->bytes : BytesView());
    }
    if (error != ErrorCode::NONE || read->next_offset >= end) return read->done(error);
    fetch(read);
  };
  call<protocol::FetchResponse>(read->leader, request, kStateLogFetchVersion, read->done, take);
}

ErrorCode CoordinatorReader::visit_batches(LogRead& read, BytesView bytes) const {
  const storage::ReplicatedBatches split = storage::split_replicated_batches(bytes);
  if (!split.is_valid) return ErrorCode::CORRUPT_MESSAGE;
  if (split.batches.empty() || split.batches.back().info.last_offset < read.next_offset) {
    return ErrorCode::OFFSET_NOT_AVAILABLE;
  }
  read.next_offset = next(split.batches.back().info.last_offset);
  bool has_newer_format = false;
  const auto visit = [&](const record::RecordView& stored) {
    const BytesView key = stored.key.value_or(BytesView());
    if (const Result<TransactionRecord> decoded = decode_transaction(key, stored.value)) {
      if (decoded->value) read.visit(*decoded->value);
    } else if (decoded.error().code == Errc::unsupported && decode_transaction(key, std::nullopt)) {
      has_newer_format = true;
    }
    return record::Walk::go_on;
  };
  for (const storage::BatchToAppend& batch : split.batches) {
    if (batch.info.magic != 2 || batch.is_control()) continue;
    if (!record::for_each_record(record::BatchView(batch.bytes), visit,
                                 {.memory = deps_.env.memory.large_work().get()})) {
      return ErrorCode::CORRUPT_MESSAGE;
    }
  }
  // Every coordinator skips the other unreadable records, but a newer broker may act on this one.
  return has_newer_format && deps_.role.can_fail_over() ? ErrorCode::UNSUPPORTED_VERSION : ErrorCode::NONE;
}

}  // namespace cordwood::broker::transactions
