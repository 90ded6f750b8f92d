#include "broker/metadata/observer/metadata_replica.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "broker/metadata/image_chain.h"
#include "broker/metadata/observer/controller_check.h"
#include "record/batch.h"

namespace cordwood::broker::metadata {
namespace {

// Returns the first batch of `bytes`, or nothing if it is cut off. Errors: corrupt, also if it does not continue the
// log.
Result<std::optional<record::BatchView>> first_fetched_batch(BytesView bytes, const ReplicaPosition& position,
                                                             std::int32_t leader_epoch) {
  if (bytes.size() < record::kHeaderSize) return std::optional<record::BatchView>();
  const record::BatchHeader header = record::BatchView(bytes).header();
  const auto corrupt = [&](const std::string& what) {
    return Error{Errc::corrupt, fmt::format("the batch for offset {} has {}", position.end_offset, what)};
  };
  if (header.magic != 2) return corrupt(fmt::format("the magic {}", header.magic));
  if (std::cmp_less(header.total_size().value, record::kHeaderSize)) return corrupt("an invalid length");
  if (std::cmp_greater(header.total_size().value, bytes.size())) return std::optional<record::BatchView>();
  const record::BatchView batch(bytes.first(static_cast<std::size_t>(header.total_size().value)));
  if (!batch.crc_is_valid()) return corrupt("a wrong CRC");
  // The CRC covers neither the base offset nor the epoch.
  if (header.base_offset != position.end_offset || header.last_offset_delta < 0) {
    return corrupt(fmt::format("the offsets {} to {}", header.base_offset, header.last_offset()));
  }
  if (header.partition_leader_epoch < position.last_epoch || header.partition_leader_epoch > leader_epoch) {
    return corrupt(fmt::format("the epoch {}, which is not between {} and {}", header.partition_leader_epoch,
                               position.last_epoch, leader_epoch));
  }
  return std::optional(batch);
}

}  // namespace

Result<std::unique_ptr<MetadataReplica>> MetadataReplica::open(const storage::LogEnvironment& environment,
                                                               MetadataReplicaOptions options) {
  ObserverLog::Contents contents;
  ObserverLog log = TRY(ObserverLog::open(environment, options.metadata_dir, options.log, contents));
  return std::unique_ptr<MetadataReplica>(
      new MetadataReplica(environment, std::move(options), std::move(log), std::move(contents)));
}

MetadataReplica::MetadataReplica(storage::LogEnvironment environment, MetadataReplicaOptions options, ObserverLog log,
                                 ObserverLog::Contents contents)
    : environment_(std::move(environment)),
      options_(std::move(options)),
      log_(std::move(log)),
      loader_(std::move(contents.snapshot)),
      unapplied_(std::move(contents.batches)),
      last_snapshot_at_(environment_.clock->monotonic()),
      last_timestamp_(environment_.clock->now()) {}

ReplicaPosition MetadataReplica::position() const {
  if (unapplied_.empty()) return {loader_.end_offset(), loader_.last_epoch(), high_watermark_};
  const record::BatchHeader last = record::BatchView(unapplied_.back()).header();
  return {last.next_offset(), last.partition_leader_epoch, high_watermark_};
}

Result<MetadataReplica::Outcome> MetadataReplica::handle(const FetchedMetadata& fetched) {
  const Outcome outcome =
      TRY(std::visit([&](const auto& content) { return take(content, fetched.leader_epoch); }, fetched.content));
  if (outcome == Outcome::accepted) reported_rejection_ = false;
  // This waits for the image, because the format of the file depends on kraft.version.
  if (has_caught_up_) {
    QuorumState state{
        .version = image()->kraft_version >= 1 ? 1 : 0, .leader = fetched.leader, .leader_epoch = fetched.leader_epoch};
    if (state.version == 0) state.voters = options_.static_voters;
    TRY(log_.set_quorum_state(state));
  }
  return outcome;
}

Result<MetadataReplica::Outcome> MetadataReplica::take(const FetchedRecords& records, std::int32_t leader_epoch) {
  BytesView rest = records.batches;
  while (!rest.empty()) {
    const Result<std::optional<record::BatchView>> batch = first_fetched_batch(rest, position(), leader_epoch);
    if (!batch) return reject(batch.error().what);
    if (!batch->has_value()) {
      if (rest.size() == records.batches.size()) return reject("its first batch is incomplete");
      break;
    }
    const BytesView bytes = (*batch)->bytes();
    TRY(log_.append(bytes));
    unapplied_.emplace_back(bytes.begin(), bytes.end());
    rest = rest.subspan(bytes.size());
  }
  // A response without DivergingEpoch proves that the whole local log is a prefix of the leader's.
  high_watermark_ = std::max(high_watermark_, std::min(records.high_watermark, position().end_offset));
  TRY(apply_up_to(high_watermark_));
  // A new cluster has a high watermark before it has a metadata.version.
  if (!has_caught_up_ && records.high_watermark > Offset{0} && loader_.end_offset() >= records.high_watermark) {
    has_caught_up_ = image()->metadata_version() > 0;
  }
  return Outcome::accepted;
}

Result<void> MetadataReplica::apply_up_to(Offset high_watermark) {
  while (!unapplied_.empty()) {
    const record::BatchView batch(unapplied_.front());
    if (batch.last_offset() >= high_watermark) break;
    if (batch.base_offset() == local_copy_end_ && options_.on_local_copy_applied)
      options_.on_local_copy_applied(*image());
    TRY(loader_.apply(batch, "the cluster's metadata log"));
    bytes_since_snapshot_ += ByteCount{std::ssize(batch.bytes())};
    last_timestamp_ = batch.max_timestamp();
    last_applied_batch_ = identity_of(batch.header());
    unapplied_.pop_front();
  }
  log_.set_high_watermark(loader_.end_offset());
  return {};
}

Result<MetadataReplica::Outcome> MetadataReplica::take(const FetchedDivergence& divergence, std::int32_t leader_epoch) {
  // A leader never truncates its own log, so one that lacks records of its epoch is using that epoch a second time.
  if (divergence.end_offset < loader_.end_offset() || divergence.epoch < loader_.last_epoch() ||
      position().last_epoch == leader_epoch) {
    return lost_committed_records(divergence.end_offset);
  }
  const Offset old_end = position().end_offset;
  while (position().end_offset > divergence.end_offset || position().last_epoch > divergence.epoch)
    unapplied_.pop_back();
  const Offset end = position().end_offset;
  if (end == old_end)
    return reject(fmt::format("it reports a divergence at offset {}, beyond the log", divergence.end_offset));
  environment_.logger->info("Truncating the metadata log from offset {} to {}: the quorum did not commit these records",
                            old_end, end);
  TRY(log_.truncate_to(end));
  return Outcome::accepted;
}

Result<MetadataReplica::Outcome> MetadataReplica::take(const FetchedSnapshotPart& part, std::int32_t /*leader_epoch*/) {
  if (part.id.end_offset < loader_.end_offset()) return lost_committed_records(part.id.end_offset);
  Result<std::optional<Image>> added = log_.add_snapshot_part(part);
  if (!added) {
    if (added.error().code != Errc::corrupt && added.error().code != Errc::no_space) return added.error();
    return reject(added.error().message());
  }
  std::optional<Image>& snapshot = *added;
  if (!snapshot) return Outcome::accepted;
  environment_.logger->info("Loaded the controller's metadata snapshot up to offset {}", part.id.end_offset);
  loader_ = ImageLoader(std::move(*snapshot));
  unapplied_.clear();
  last_applied_batch_.reset();
  high_watermark_ = part.id.end_offset;
  bytes_since_snapshot_ = {};
  last_snapshot_at_ = environment_.clock->monotonic();
  return Outcome::accepted;
}

MetadataReplica::Outcome MetadataReplica::reject(const std::string& why) {
  if (!std::exchange(reported_rejection_, true)) {
    environment_.logger->warn("Cannot use the controller's response to a metadata fetch, and will fetch again: {}",
                              why);
  }
  return Outcome::rejected;
}

Error MetadataReplica::lost_committed_records(Offset leader_end) const {
  return {Errc::corrupt,
          fmt::format("the metadata in {} reaches offset {} (epoch {}), but the controller's log differs from it "
                      "at or before offset {}. The controllers have lost metadata or were formatted again. {}",
                      log_.log()->directory(), position().end_offset, position().last_epoch, leader_end,
                      older_controller_remedy(options_.metadata_dir))};
}

Result<void> MetadataReplica::write_snapshot_if_due() {
  const bool is_old = options_.snapshot_after_ms > DurationMs{0} &&
                      environment_.clock->monotonic() - last_snapshot_at_ >= to_ns(options_.snapshot_after_ms);
  if (bytes_since_snapshot_ == ByteCount{0} || (bytes_since_snapshot_ < options_.snapshot_after_bytes && !is_old))
    return {};
  return write_snapshot();
}

std::shared_ptr<const ImageDelta> MetadataReplica::delta_since(const std::shared_ptr<const Image>& earlier) {
  return loader_.images().delta_since(earlier);
}

Result<void> MetadataReplica::maintain() {
  loader_.images().trim();
  return log_.is_suspended() ? write_snapshot() : log_.apply_retention();
}

Result<void> MetadataReplica::write_snapshot() {
  if (loader_.in_transaction() || image()->metadata_version() == 0) return {};
  Image snapshot = *image();
  snapshot.next_offset = loader_.end_offset();
  snapshot.epoch = loader_.last_epoch();
  bytes_since_snapshot_ = {};
  last_snapshot_at_ = environment_.clock->monotonic();
  return log_.write_snapshot(snapshot, last_timestamp_, unapplied_);
}

}  // namespace cordwood::broker::metadata
