#include "broker/controller_node/controller_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.h"
#include "broker/metadata/controller/broker_lifecycle.h"
#include "broker/metadata/controller/deferred_start.h"
#include "broker/metadata/controller/sole_voter.h"
#include "broker/metadata/decision_index.h"
#include "broker/metadata/features.h"
#include "broker/metadata/image_chain.h"
#include "broker/metadata/log/start_reserve.h"
#include "storage/directory_files.h"
#include "storage/full_disk.h"
#include "storage/segment/open_files.h"

namespace cordwood::broker::controller_node {
namespace {

std::vector<metadata::MetadataRecord> features_of_new_cluster() {
  std::vector<metadata::MetadataRecord> records = metadata::default_bootstrap_records();
  records.push_back({metadata::FeatureLevelRecord{std::string(metadata::kElrVersion), 1}, 0});
  return records;
}

}  // namespace

ControllerLog::ControllerLog(storage::LogEnvironment environment, metadata::ControllerOptions options)
    : environment_(std::move(environment)), options_(std::move(options)) {}

ControllerLog::~ControllerLog() {
  if (log_ != nullptr && is_open()) log_->close_abruptly();
}

Result<std::unique_ptr<ControllerLog>> ControllerLog::open(const storage::LogEnvironment& environment,
                                                           const Config& config) {
  metadata::ControllerOptions options = metadata::metadata_log_options(config);
  const ListenerAddress& listener = config.controller_listener;
  options.controller_listener = {listener.name, listener.host, listener.port};
  std::unique_ptr<ControllerLog> log(new ControllerLog(environment, std::move(options)));
  TRY(log->load());
  return log;
}

Result<void> ControllerLog::load() {
  identity_ = TRY(metadata::identify_controller_directory(environment_, options_, features_of_new_cluster()));
  const metadata::LoadedMetadata loaded =
      TRY(metadata::load_metadata(*environment_.fs, identity_.metadata_dir, *environment_.logger));
  TRY(metadata::check_sole_voter(loaded, options_.node_id, directory_id()));
  std::vector<metadata::MetadataRecord> first_records = TRY(metadata::first_log_records(loaded, {}, options_));

  log_ = TRY(metadata::MetadataLog::open(environment_, loaded, options_.log));
  latest_snapshot_ = loaded.snapshot;
  images_ = std::make_unique<metadata::ImageChain>(loaded.image);
  index_ = std::make_unique<metadata::DecisionIndex>(loaded.image);
  newest_ = images_->image();
  {
    MutexLock lock(mu_);
    committed_ = newest_;
  }
  TRY(begin_epoch(loaded));
  TRY(write(std::move(first_records), metadata::Atomic::no));
  const metadata::BrokerIdentity us{.node_id = options_.node_id,
                                    .incarnation = Uuid::random(*environment_.random),
                                    .controller_listener = options_.controller_listener};
  TRY(write(metadata::controller_registration(*newest_, us), metadata::Atomic::no));
  metadata::keep_start_reserve(*environment_.fs, identity_.metadata_dir);
  return {};
}

Result<void> ControllerLog::begin_epoch(const metadata::LoadedMetadata& loaded) {
  epoch_ = loaded.epoch + 1;
  // If this file stays behind on a full disk, the epoch in the log counts.
  TRY(storage::found_room(metadata::write_quorum_state(
      *environment_.fs, loaded.directory, metadata::sole_voter_state(*newest_, options_.node_id, epoch_))));
  TRY(write(metadata::epoch_start_records(*newest_, options_, loaded.voters_in_log)));
  if (!loaded.in_transaction) return {};
  // The replay has dropped the records of the open transaction. Observers must drop them too.
  TRY(log_->append({{metadata::AbortTransactionRecord{"Controller failover"}, 0}}, epoch_, 0, metadata::Atomic::no));
  advance({});
  return {};
}

Result<void> ControllerLog::write(std::span<const metadata::ControlRecord> records) {
  if (const Result<void> written = log_->append(records, epoch_); !written) return append_failed(written.error());
  for (const metadata::ControlRecord& record : records) unflushed_.add(record);
  advance(metadata::delta_of(*newest_, records));
  return {};
}

Result<void> ControllerLog::write(std::vector<metadata::MetadataRecord> records, metadata::Atomic atomic) {
  if (records.empty()) return {};
  // This comes first, because records that contradict the image must never reach the log.
  metadata::ImageDelta delta = TRY(metadata::delta_of(*newest_, records));
  const auto written = log_->append(std::move(records), epoch_, newest_->metadata_version(), atomic);
  if (!written) return append_failed(written.error());
  const std::shared_ptr<const metadata::Image> base = committed();
  for (const metadata::MetadataRecord& record : *written) {
    const Result<void> added = unflushed_.add(*base, record);
    CHECK(added.has_value(), "a valid record contradicts the unflushed ones: {}", added.error().message());
  }
  advance(std::move(delta));
  return {};
}

// Call it after each append, with the delta of its records.
void ControllerLog::advance(metadata::ImageDelta delta) {
  delta.next_offset = log_->end();
  delta.epoch = epoch_;
  unflushed_.set_position(log_->end(), epoch_);
  index_->apply(*newest_, delta);
  images_->advance(std::move(delta));
  newest_ = images_->image();
}

// kraft.version is stored in control records (KIP-853). Kafka writes a NoOpRecord in place of its FeatureLevelRecord.
Result<void> ControllerLog::upgrade_kraft_version(std::vector<metadata::MetadataRecord>& records) {
  for (metadata::MetadataRecord& record : records) {
    const auto* feature = std::get_if<metadata::FeatureLevelRecord>(&record.body);
    if (feature == nullptr || feature->name != metadata::kKRaftVersion) continue;
    TRY(write(metadata::kraft_upgrade_records(options_, directory_id(), feature->feature_level)));
    record = {metadata::NoOpRecord{}, 0};
  }
  return {};
}

Result<void> ControllerLog::append(std::vector<metadata::MetadataRecord> records) {
  if (closed_because_) return *closed_because_;
  if (records.empty()) return {};
  const ByteCount kept = metadata::may_free_space(records) ? ByteCount{0} : metadata::kKeptForDeletions;
  if (!metadata::claim_metadata_space(*environment_.fs, identity_.metadata_dir,
                                      metadata::max_size_in_log(records) + kept)) {
    return Error{Errc::no_space, fmt::format("the disk of the metadata log in {} is full", identity_.metadata_dir)};
  }
  TRY(upgrade_kraft_version(records));
  return write(std::move(records), metadata::Atomic::yes);
}

Result<void> ControllerLog::flush() {
  if (closed_because_) return *closed_because_;
  if (!has_unflushed_records()) return {};
  if (const Result<void> flushed = log_->flush(); !flushed) return fail(flushed.error());
  const std::shared_ptr<const metadata::Image> before = committed();
  {
    MutexLock lock(mu_);
    committed_ = newest_;
  }
  const metadata::ImageDelta delta = unflushed_.take(*before);
  if (on_commit_) on_commit_({*before, newest_, delta});
  snapshot_if_due();
  return {};
}

void ControllerLog::snapshot_if_due() {
  if (has_unflushed_records() || !metadata::is_snapshot_due(*log_, options_, environment_.clock->monotonic())) return;
  if (const Result<void> written = log_->write_snapshot(*newest_); !written) {
    // The log is complete without it, and the next change tries again.
    return environment_.logger->warn("Cannot write a metadata snapshot: {}", written.error().message());
  }
  latest_snapshot_ = {newest_->next_offset, newest_->epoch};
  apply_retention();
}

void ControllerLog::apply_retention() {
  if (!is_open()) return;
  if (const Result<void> applied = log_->apply_retention(); !applied) fail(applied.error());
}

void ControllerLog::maintain() {
  if (!is_open()) return;
  images_->trim();
  snapshot_if_due();
  apply_retention();
  if (is_open()) metadata::keep_start_reserve(*environment_.fs, identity_.metadata_dir);
}

Result<void> ControllerLog::close() {
  if (closed_because_) {
    identity_.lock.reset();
    return *closed_because_;
  }
  closed_because_ = Error{Errc::closed, "the controller has shut down"};
  Result<void> closed = log_->close_cleanly();
  // Kafka removes the file too. If it stays, it does no harm.
  environment_.fs->remove_file(io::join(identity_.metadata_dir, storage::kLockFile)).has_value();
  identity_.lock.reset();
  return closed;
}

std::shared_ptr<const metadata::Image> ControllerLog::committed() const {
  MutexLock lock(mu_);
  return committed_;
}

Result<std::shared_ptr<io::File>> ControllerLog::open_snapshot(metadata::SnapshotId id) const {
  if (!latest_snapshot_ || id.end_offset <= Offset{0} || id.epoch < 0 || id > *latest_snapshot_) {
    return Error{Errc::not_found, fmt::format("there is no metadata snapshot up to offset {}", id.end_offset)};
  }
  return environment_.fs->open(io::join(partition().directory(), metadata::snapshot_file_name(id)), io::OpenMode::read);
}

// A lack of space or descriptors is harmless as long as no batch of the operation has reached the log.
Error ControllerLog::append_failed(const Error& why) {
  return storage::is_shortage(why) && log_->end() == newest_->next_offset ? why : fail(why);
}

Error ControllerLog::fail(const Error& why) {
  environment_.logger->error(
      "The controller's metadata log failed: {}. Leaders, topics and settings cannot change until you repair {} and "
      "restart the cluster",
      why.message(), identity_.metadata_dir);
  log_->close_abruptly();
  closed_because_ = Error{Errc::closed, fmt::format("the metadata log failed: {}", why.message())};
  return *closed_because_;
}

}  // namespace cordwood::broker::controller_node
