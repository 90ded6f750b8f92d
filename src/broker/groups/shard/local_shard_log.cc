#include "broker/groups/shard/local_shard_log.h"

#include <span>

#include "broker/broker.h"
#include "broker/replication/partition.h"
#include "record/batch.h"
#include "record/record.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

namespace {

AppendOutcome to_append_outcome(const storage::AppendResult& result) {
  if (result.fault == storage::AppendFault::none) return {ErrorCode::NONE, result.flush_to.has_value()};
  if (result.fault == storage::AppendFault::storage_error) return {ErrorCode::NOT_COORDINATOR};
  return {ErrorCode::UNKNOWN_SERVER_ERROR};
}

}  // namespace

std::string LocalShardLog::name() const {
  return partition_->name().to_string();
}

Result<ReplayedGroups> LocalShardLog::replay() {
  GroupReplay replay;
  const storage::PartitionLog& log = *partition_->log();
  const Offset end = log.log_end_offset();
  for (Offset at = log.log_start_offset(); at < end;) {
    const storage::ReadResult read = TRY(log.read(
        {.from = at, .max_bytes = {4 * MiB}, .at_least_one_batch = true, .limit = storage::ReadLimit::log_end}));
    if (read.range.size.value == 0) break;
    ByteVector bytes(static_cast<std::size_t>(read.range.size.value));
    const std::size_t size = TRY(read.range.source->read_at(read.range.position, bytes));
    for (BytesView rest = BytesView(bytes).first(size); !rest.empty();) {
      const record::BatchView batch = TRY(record::BatchView::parse(rest));
      rest = rest.subspan(batch.bytes().size());
      if (!batch.crc_is_valid()) {
        broker_.logger().warn("{}: the batch at offset {} has a wrong checksum and is passed over", log.directory(),
                              batch.base_offset());
        at = next(at);  // The offsets in its header cannot be trusted.
        continue;
      }
      at = next(batch.last_offset());
      const record::BatchHeader header = batch.header();
      TRY(record::for_each_record(batch, [&](const record::RecordView& record) {
        if (const Result<void> added = replay.add(&header, record); !added) {
          broker_.logger().warn("{}: record at offset {} is passed over: {}", name(), record.offset,
                                added.error().message());
        }
        return record::Walk::go_on;
      }));
    }
  }
  return std::move(replay).finish();
}

std::int16_t LocalShardLog::offset_value_version() const {
  constexpr std::int16_t kMetadataVersionOfKafka41 = 26;
  return broker_.image()->metadata_version() >= kMetadataVersionOfKafka41 ? 4 : 3;
}

ErrorCode LocalShardLog::check_append(ByteCount size) const {
  if (partition_->check_leader(-1) != ErrorCode::NONE) return ErrorCode::NOT_COORDINATOR;
  return size > partition_->log()->config().max_message_bytes ? ErrorCode::UNKNOWN_SERVER_ERROR : ErrorCode::NONE;
}

AppendOutcome LocalShardLog::append(MutableBytesView batch) {
  if (const ErrorCode error = check_append({std::ssize(batch)}); error != ErrorCode::NONE) return {error};
  return to_append_outcome(partition_->append(batch, storage::AppendOrigin::coordinator, storage::DueFlush::by_caller));
}

std::optional<AppendOutcome> LocalShardLog::try_append(MutableBytesView batch) {
  if (const ErrorCode error = check_append({std::ssize(batch)}); error != ErrorCode::NONE) return AppendOutcome{error};
  const auto appended = partition_->try_append_all(std::span(&batch, 1), storage::AppendOrigin::coordinator);
  if (!appended) return std::nullopt;
  return to_append_outcome(appended->front());
}

void LocalShardLog::when_flushed(std::function<void(ErrorCode)> done) {
  broker_.when_flushed(partition_, [done = std::move(done)](const Result<void>& flushed) {
    done(flushed ? ErrorCode::NONE : ErrorCode::NOT_COORDINATOR);
  });
}

}  // namespace cordwood::broker::groups
