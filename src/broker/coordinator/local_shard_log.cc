#include "broker/coordinator/local_shard_log.h"

#include <span>
#include <variant>

#include "broker/replication/partition.h"
#include "broker/replication/partition_flusher.h"
#include "record/batch.h"
#include "record/record.h"

namespace cordwood::broker::coordinator {

using protocol::ErrorCode;

namespace {

AppendOutcome to_append_outcome(const Partition::Appended& result) {
  switch (result.fault) {
    case storage::AppendFault::none:
      return {ErrorCode::NONE, result.flush_to.has_value(), next(result.last_offset)};
    case storage::AppendFault::storage_error:
      return {ErrorCode::NOT_COORDINATOR};
    case storage::AppendFault::record_list_too_large:
      return {.error = ErrorCode::UNKNOWN_SERVER_ERROR, .exceeded_limit = "segment.bytes"};
    default:
      return {result.code};
  }
}

storage::TransactionRules rules_of_append(const AppendKind& kind) {
  if (const auto* marker = std::get_if<TxnMarker>(&kind)) return append_rules_of(*marker);
  const auto* transactional = std::get_if<TransactionalAppend>(&kind);
  return transactional != nullptr ? transactional->rules : storage::TransactionRules();
}

}  // namespace

std::string LocalShardLog::name() const {
  return partition_->name().to_string();
}

bool LocalShardLog::is_empty() const {
  return partition_->log()->log_start_offset() >= partition_->log()->log_end_offset();
}

ByteCount LocalShardLog::max_batch_size() const {
  return partition_->log()->config().max_message_bytes;
}

Result<Offset> LocalShardLog::replay(Replayable& target) {
  Result<Offset> end = read_into(target);
  // A closed log is being repaired, or its failure has been logged.
  if (!end && is_leader() && end.error().code != Errc::closed) {
    logger_.error("{} of {} cannot be loaded and are unavailable: {}. Run `cordwood verify {}` for details", contents_,
                  name(), end.error().message(), partition_->log()->directory());
  }
  return end;
}

Result<Offset> LocalShardLog::read_into(Replayable& target) {
  const storage::PartitionLog& log = *partition_->log();
  const Offset end = log.log_end_offset();
  ByteVector bytes;
  for (Offset at = log.log_start_offset(); at < end;) {
    if (!is_leader()) return Error{Errc::closed, name() + " is no longer led by this broker"};
    const storage::ReadResult read = TRY(log.read(
        {.from = at, .max_bytes = {1 * MiB}, .at_least_one_batch = true, .limit = storage::ReadLimit::log_end}));
    if (read.range.size.value == 0) break;
    bytes.resize(static_cast<std::size_t>(read.range.size.value));
    const std::size_t size = TRY(read.range.source->read_at(read.range.position, bytes));
    for (BytesView rest = BytesView(bytes).first(size); !rest.empty();) {
      const record::BatchView batch = TRY(record::BatchView::parse(rest));
      rest = rest.subspan(batch.bytes().size());
      if (!batch.crc_is_valid()) {
        logger_.warn("{}: skipping the batch at offset {} because its checksum is wrong", log.directory(),
                     batch.base_offset());
        at = next(at);  // The offsets in its header cannot be trusted.
        continue;
      }
      at = next(batch.last_offset());
      const record::BatchHeader header = batch.header();
      TRY(record::for_each_record(batch,
                                  [&](const record::RecordView& record) {
                                    if (const Result<void> replayed = replay_record(target, &header, record);
                                        !replayed) {
                                      logger_.warn("{}: skipping the record at offset {}: {}", name(), record.offset,
                                                   replayed.error().message());
                                    }
                                    return record::Walk::go_on;
                                  },
                                  {.memory = log.large_work()}));
    }
  }
  return end;
}

bool LocalShardLog::is_leader() const {
  return partition_->check_leader(epoch_.value) == ErrorCode::NONE;
}

AppendOutcome LocalShardLog::check_append(ByteCount size) const {
  if (!is_leader()) return {ErrorCode::NOT_COORDINATOR};
  const storage::LogConfig config = partition_->log()->config();
  // A coordinator writes like a producer with acks=all.
  if (!partition_->has_enough_replicas(config.min_insync_replicas)) return {ErrorCode::COORDINATOR_NOT_AVAILABLE};
  if (size <= config.max_message_bytes) return {};
  return {.error = ErrorCode::UNKNOWN_SERVER_ERROR, .exceeded_limit = "max.message.bytes"};
}

AppendOutcome LocalShardLog::append(MutableBytesView batch, const AppendKind& kind) {
  if (const AppendOutcome checked = check_append({std::ssize(batch)}); checked.error != ErrorCode::NONE) return checked;
  return to_append_outcome(partition_->append(batch, storage::AppendOrigin::coordinator, rules_of_append(kind),
                                              storage::DueFlush::by_caller, epoch_));
}

std::optional<AppendOutcome> LocalShardLog::try_append(MutableBytesView batch, const AppendKind& kind) {
  if (const AppendOutcome checked = check_append({std::ssize(batch)}); checked.error != ErrorCode::NONE) return checked;
  const storage::TransactionRules rules = rules_of_append(kind);
  const auto appended = partition_->try_append_all(std::span(&batch, 1), storage::AppendOrigin::coordinator,
                                                   std::span(&rules, 1), epoch_);
  if (!appended) return std::nullopt;
  return to_append_outcome(appended->front());
}

void LocalShardLog::when_flushed(std::function<void(ErrorCode)> done) {
  flusher_.when_flushed(partition_, [done = std::move(done)](const Result<void>& flushed) {
    done(flushed ? ErrorCode::NONE : ErrorCode::NOT_COORDINATOR);
  });
}

// Leadership is checked last, because a follower's high watermark may cover other records at the same offsets.
std::optional<Offset> LocalShardLog::high_watermark() const {
  const Offset offset = partition_->log()->high_watermark();
  return is_leader() ? std::optional(offset) : std::nullopt;
}

void LocalShardLog::watch(std::function<void()> wake) {
  partition_->add_waiter({.high_watermark = true}, std::move(wake));
}

}  // namespace cordwood::broker::coordinator
