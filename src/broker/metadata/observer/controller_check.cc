#include "broker/metadata/observer/controller_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/metadata/observer/used_counters.h"
#include "record/batch.h"
#include "storage/directory_files.h"
#include "storage/full_disk.h"

namespace cordwood::broker::metadata {
namespace {

// Each block of 1,000 ids costs a metadata record. A client may write with an id that it has made up.
constexpr std::int64_t kMaxSkippedProducerIds = 10'000'000;

}  // namespace

std::string older_controller_remedy(const io::Path& metadata_dir) {
  return fmt::format(
      "Start the controllers from their newest directories, or restore all nodes from one backup. If only the older "
      "metadata is left, create the empty file {} and start the broker again. That gives up every topic, setting and "
      "leader change that the controllers do not know, and may lose acknowledged records",
      io::join(metadata_dir, kAcceptOlderControllerFile));
}

ControllerCheck::ControllerCheck(storage::LogEnvironment environment, Member member)
    : environment_(std::move(environment)),
      member_(std::move(member)),
      log_directory_(io::join(member_.metadata_dir, kMetadataPartition)) {}

Result<ControllerCheck> ControllerCheck::open(storage::LogEnvironment environment, Member member) {
  ControllerCheck check(std::move(environment), std::move(member));
  io::FileSystem& fs = *check.environment_.fs;
  check.earlier_ = TRY(read_applied_position(fs, check.log_directory_));
  check.is_accepted_ = TRY(fs.exists(io::join(check.member_.metadata_dir, kAcceptOlderControllerFile)));
  if (check.is_accepted_) TRY(check.set_local_copy_aside());
  return check;
}

// The copy is kept, because it may be the only record of the newer topics and settings.
Result<void> ControllerCheck::set_local_copy_aside() {
  io::FileSystem& fs = *environment_.fs;
  if (!TRY(fs.exists(log_directory_))) return {};
  const TopicPartition name{std::string(kClusterMetadata), PartitionId{0}};
  const io::Path aside =
      io::join(member_.metadata_dir, storage::stray_directory_name(name, Uuid::random(*environment_.random)));
  environment_.logger->warn(
      "Accepting the controller's metadata even if it is older, because of the file {}. This broker's copy is kept "
      "in {}",
      kAcceptOlderControllerFile, aside);
  TRY(fs.rename(log_directory_, aside));
  TRY(fs.create_directories(log_directory_));
  // If this start is interrupted, the next one still has to skip the same producer ids.
  if (earlier_) TRY(write_applied_position(fs, log_directory_, *earlier_, io::Fsync::yes));
  return fs.sync_directory(member_.metadata_dir);
}

std::optional<ReplicaPosition> ControllerCheck::position_to_verify() const {
  if (!earlier_ || is_accepted_) return std::nullopt;
  return ReplicaPosition{.end_offset = earlier_->batch.base_offset, .last_epoch = earlier_->batch.epoch};
}

// Offsets and epochs are not enough: a restored controller uses both again, for other records.
Result<void> ControllerCheck::verify(const FetchedMetadata& fetched) {
  const BatchIdentity& applied = earlier_->batch;
  if (const auto* part = std::get_if<FetchedSnapshotPart>(&fetched.content)) {
    // The controller has deleted that part of its log.
    if (part->id.end_offset >= applied.base_offset &&
        (part->id.epoch >= applied.epoch || part->id.end_offset == applied.base_offset)) {
      return {};
    }
  } else if (const auto* records = std::get_if<FetchedRecords>(&fetched.content)) {
    is_verified_ = records->batches.size() >= record::kHeaderSize &&
                   identity_of(record::BatchView(records->batches).header()) == applied;
    is_position_durable_ = is_verified_;
    if (is_verified_) return {};
  }
  return controller_is_older(
      fmt::format("this broker has applied the metadata at offset {} in epoch {}, which the controller does not have",
                  applied.base_offset, applied.epoch));
}

Result<ControllerCheck::Verdict> ControllerCheck::check_first_image(const Image& image) {
  if (!skip_ids_below_) {
    // The image has reached the controller's high watermark. If it lacks our registration, the local copy has other
    // records at that offset, and the broker would wait forever.
    const auto own = image.brokers.find(member_.node_id);
    if (member_.broker_epoch && own != image.brokers.end() && own->second.epoch < *member_.broker_epoch) {
      return controller_is_older(fmt::format(
          "the controller has registered this broker at offset {}, where the local metadata log has another record",
          *member_.broker_epoch));
    }
    skip_ids_below_ = 0;
    if (!is_verified_) TRY(check_counters(image));
  }
  return image.next_producer_id < *skip_ids_below_ ? Verdict::skip_producer_ids : Verdict::go_on;
}

Result<void> ControllerCheck::check_counters(const Image& image) {
  const UsedCounters used = find_used_counters(*environment_.fs, member_.log_dirs, image);
  const std::int64_t assigned_end = earlier_ ? earlier_->next_producer_id : 0;
  const std::int64_t used_end = std::max(used.next_producer_id, assigned_end);
  if (!is_accepted_) {
    if (used_end > image.next_producer_id) {
      return controller_is_older(
          fmt::format("this broker knows the producer id {}, but the controller has assigned only those below {}",
                      used_end - 1, image.next_producer_id));
    }
    if (used.partitions_ahead.empty()) return {};
    return controller_is_older(
        fmt::format("the controller has not reached the leader epoch of {}", used.partitions_ahead.front()));
  }

  for (const std::string& partition : used.partitions_ahead) {
    environment_.logger->warn(
        "The controller has not reached the leader epoch of {}. Followers cannot join the ISR until it has. Restart "
        "the partition's leader until then, before clients write",
        partition);
  }
  const std::int64_t limit = image.next_producer_id + kMaxSkippedProducerIds;
  if (used_end > limit) {
    environment_.logger->warn("The producer id {} is too far ahead to skip, so the controller may assign it again",
                              used_end - 1);
  }
  skip_ids_below_ = used_end <= limit ? used_end : std::min(assigned_end, limit);
  if (*skip_ids_below_ > image.next_producer_id) {
    environment_.logger->info("Skipping the producer ids from {} to {}, which were assigned before",
                              image.next_producer_id, *skip_ids_below_ - 1);
  }
  return {};
}

Result<void> ControllerCheck::remember(const Image& image, const std::optional<BatchIdentity>& batch) {
  if (!batch) return {};
  const io::Fsync fsync = is_position_durable_ ? io::Fsync::no : io::Fsync::yes;
  const AppliedPosition position{*batch, image.next_producer_id};
  if (!TRY(storage::found_room(write_applied_position(*environment_.fs, log_directory_, position, fsync)))) return {};
  is_position_durable_ = true;
  return std::exchange(is_accepted_, false) ? finish_acceptance() : Result<void>();
}

Result<void> ControllerCheck::finish_acceptance() {
  const Result<void> removed = environment_.fs->remove_file(io::join(member_.metadata_dir, kAcceptOlderControllerFile));
  if (!removed && removed.error().code != Errc::not_found) return removed.error();
  return environment_.fs->sync_directory(member_.metadata_dir);
}

Error ControllerCheck::controller_is_older(const std::string& evidence) const {
  return {Errc::corrupt, fmt::format("the controller is older than this broker, probably because it was restored from "
                                     "a backup: {}. {}",
                                     evidence, older_controller_remedy(member_.metadata_dir))};
}

}  // namespace cordwood::broker::metadata
