#include "broker/produce/append_result.h"

namespace cordwood::broker {

using protocol::ErrorCode;

namespace {

void set_offsets(const ValidBatch& batch) {
  protocol::ProduceResponse::Partition& result = *batch.entry->result;
  result.base_offset = batch.appended.base_offset.value;
  result.log_start_offset = batch.appended.log_start_offset.value;
  if (batch.appended.duplicate) {
    result.log_append_time_ms = batch.appended.duplicate_timestamp.value;
  } else if (batch.timestamp_type == record::TimestampType::log_append_time) {
    result.log_append_time_ms = batch.validated.header.max_timestamp.value;
  }
}

void set_append_error(ProduceCall& call, const ValidBatch& batch) {
  const Partition::Appended& appended = batch.appended;
  const storage::PartitionLog& log = *batch.partition().log();
  protocol::ProduceResponse::Partition& result = *batch.entry->result;
  call.fail(*batch.entry, appended.code);
  switch (appended.fault) {
    case storage::AppendFault::none:
    case storage::AppendFault::record_list_too_large:
      break;
    case storage::AppendFault::out_of_order_sequence:
    case storage::AppendFault::invalid_producer_epoch:
    case storage::AppendFault::invalid_txn_state:
    case storage::AppendFault::transaction_coordinator_fenced:
    case storage::AppendFault::offsets_out_of_order:
      result.log_start_offset = log.log_start_offset().value;
      break;
    case storage::AppendFault::storage_error:
      if (appended.code == ErrorCode::NOT_LEADER_OR_FOLLOWER || !appended.error) break;
      if (appended.error->code == Errc::no_space) {
        result.error_message = appended.error->message();
      } else {
        call.context().failures.report(log, *appended.error);
      }
      break;
  }
}

}  // namespace

std::optional<ProduceWait> take_append_result(ProduceCall& call, const ValidBatch& batch) {
  const Partition::Appended& appended = batch.appended;
  if (appended.code == ErrorCode::NONE) {
    set_offsets(batch);
  } else {
    set_append_error(call, batch);
  }

  const ClusterRole& role = call.context().role;
  const ErrorCode error = batch.entry->result->error_code;
  ProduceWait wait{batch.entry, batch.validated.header, appended.leader_epoch, appended.flush_to.has_value()};
  if (error == ErrorCode::NONE && call.acks() == ProduceCall::kAcksAll && role.has_followers()) {
    // A duplicate waits too: its first append may not be replicated yet.
    const Offset end = next(appended.last_offset);
    if (batch.partition().replication_outcome(appended.leader_epoch, end) != ErrorCode::NONE) wait.replicate_to = end;
  }
  wait.needs_search = error == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER && call.acks() != ProduceCall::kAcksNone;
  if (!wait.needs_flush && !wait.replicate_to && !wait.needs_search) return std::nullopt;
  return wait;
}

}  // namespace cordwood::broker
