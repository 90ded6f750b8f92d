#include "broker/share_fetch/partition/factory.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/io_pool.h"
#include "broker/share_fetch/dead_letters/writer.h"
#include "broker/share_fetch/dependencies.h"
#include "broker/share_state/coordinator.h"
#include "broker/storage_errors.h"
#include "broker/tiering/reads/remote_reads.h"

namespace cordwood::broker::share_fetch {
namespace {

constexpr std::int16_t kDeadLetterShareVersion = 2;

// Resolves share.auto.offset.reset with the rules of ListOffsets under read_uncommitted.
class StartOffsetFinder {
 public:
  StartOffsetFinder(const Dependencies& deps, std::shared_ptr<Partition> partition, std::int32_t leader_epoch)
      : deps_(&deps), partition_(std::move(partition)), leader_epoch_(leader_epoch) {}

  void operator()(const configs::ShareOffsetReset& reset, const SharePartition::OffsetFound& found) const {
    using Kind = configs::ShareOffsetReset::Kind;
    if (const Status status = check_leader(); !status.is_ok()) return found(status, {});
    if (reset.kind == Kind::earliest) return found({}, partition_->log()->log_start_offset());
    if (reset.kind == Kind::latest) {
      const Status status = check_high_watermark();
      return found(status, partition_->log()->high_watermark());
    }
    const TimestampMs target = std::max(deps_->env.clock.now() - reset.duration, TimestampMs{0});
    if (!deps_->env.io_pool.post(partition_->read_lane(), [*this, target, found] { search(target, found); })) {
      found({protocol::ErrorCode::NOT_LEADER_OR_FOLLOWER, {}}, {});
    }
  }

 private:
  Status check_leader() const { return {partition_->check_leader(leader_epoch_), {}}; }

  // A new leader's high watermark can be below one that its predecessor has shown to clients (KIP-207).
  Status check_high_watermark() const {
    const Offset epoch_start = partition_->leadership().epoch_start_offset;
    const Offset high_watermark = partition_->log()->high_watermark();
    if (high_watermark >= epoch_start) return {};
    return {protocol::ErrorCode::OFFSET_NOT_AVAILABLE,
            fmt::format(
                "Failed to fetch offsets for partition {} with leader epoch {} as this partition's high watermark ({}) "
                "is lagging behind the start offset from the beginning of this epoch ({}).",
                partition_->name().to_string(), leader_epoch_, high_watermark, epoch_start)};
  }

  void search(TimestampMs target, const SharePartition::OffsetFound& found) const {
    const storage::PartitionLog& log = *partition_->log();
    const auto record = log.find_by_timestamp(target);
    if (!record) {
      deps_->failures.report(log, record.error());
      return conclude(target, {error_code_of(record.error().code)}, found);
    }
    if (!tiering::has_remote_only_records(log)) return conclude(target, {.record = *record}, found);
    if (deps_->remote_reads == nullptr) return conclude(target, {protocol::ErrorCode::REPLICA_NOT_AVAILABLE}, found);
    deps_->remote_reads->complete_search(
        partition_, target, *record, partition_,
        [*this, target, found](const tiering::SearchOutcome& outcome) { conclude(target, outcome, found); });
  }

  void conclude(TimestampMs target, const tiering::SearchOutcome& outcome,
                const SharePartition::OffsetFound& found) const {
    if (const Status status = check_leader(); !status.is_ok()) return found(status, {});
    if (outcome.error != protocol::ErrorCode::NONE) return found({outcome.error, {}}, {});
    const std::optional<storage::FoundRecord>& record = outcome.record;
    if (record && record->offset < partition_->log()->high_watermark()) return found({}, record->offset);
    if (const Status status = check_high_watermark(); !status.is_ok()) return found(status, {});
    found({protocol::ErrorCode::OFFSET_NOT_AVAILABLE,
           fmt::format("Offset for timestamp {} not found for topic partition: {}:{}", target,
                       partition_->topic_id().to_string(), partition_->name().to_string())},
          {});
  }

  const Dependencies* deps_;
  std::shared_ptr<Partition> partition_;
  std::int32_t leader_epoch_;
};

}  // namespace

std::shared_ptr<SharePartition> SharePartitionFactory::open(std::string_view group_id,
                                                            const std::shared_ptr<Partition>& partition,
                                                            std::function<void(std::int64_t)> count_lock_timeouts) {
  SharePartition::Identity identity{.key = {std::string(group_id), partition->topic_id(), partition->name().partition},
                                    .topic = partition->name().topic,
                                    .leader_epoch = partition->leadership().leader_epoch};
  SharePartition::Environment environment{
      .persister = &deps_.share_coordinator.persister(),
      .clock = &deps_.env.clock,
      .timers = &deps_.env.timers,
      .logger = &deps_.env.logger,
      .find_start_offset = StartOffsetFinder(deps_, partition, identity.leader_epoch),
      .send_dead_letters =
          [writer = dead_letter_writer(), group = identity.key.group, partition](std::vector<DeadLetters> letters,
                                                                                 std::function<void()> done) {
            if (writer) writer->write(group, partition, std::move(letters), std::move(done));
          },
      .count_lock_timeouts = std::move(count_lock_timeouts)};
  return SharePartition::open(std::move(environment), std::move(identity), settings(*deps_.env.image(), group_id));
}

SharePartition::Settings SharePartitionFactory::settings(const metadata::Image& image,
                                                         std::string_view group_id) const {
  const configs::ShareGroupSettings group = configs::share_group_settings(deps_.env.config, image, group_id);
  const bool has_dead_letter_topic =
      !group.dead_letter_topic.empty() && image.feature("share.version") >= kDeadLetterShareVersion;
  return {.limits = {.record_lock_duration_ms = group.record_lock_duration_ms,
                     .delivery_count_limit = group.delivery_count_limit,
                     .max_record_locks = group.partition_max_record_locks,
                     .can_renew = group.renew_acknowledge_enable,
                     .has_dead_letter_topic = has_dead_letter_topic},
          .auto_offset_reset = group.auto_offset_reset,
          .is_read_committed = group.is_read_committed};
}

// Returns null after stop().
std::shared_ptr<DeadLetterWriter> SharePartitionFactory::dead_letter_writer() {
  const MutexLock lock(mu_);
  if (!dead_letter_writer_ && !is_stopped_) dead_letter_writer_ = std::make_shared<DeadLetterWriter>(deps_);
  return dead_letter_writer_;
}

void SharePartitionFactory::stop() {
  std::shared_ptr<DeadLetterWriter> writer;
  {
    const MutexLock lock(mu_);
    is_stopped_ = true;
    writer.swap(dead_letter_writer_);
  }
  if (writer) writer->stop();
}

}  // namespace cordwood::broker::share_fetch
