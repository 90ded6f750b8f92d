#include "broker/tiering/tasks/copier.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "broker/tiering/log_views.h"
#include "broker/tiering/tasks/segment_removal.h"
#include "storage/health/log_integrity.h"

namespace cordwood::broker::tiering {
namespace {

using remote_log::MetadataRecord;
using remote_log::RemoteSegment;
using remote_log::SegmentState;

// The quota can be raised at any time.
constexpr DurationMs kMaxQuotaPause{1'000};

std::optional<SegmentState> state_in_catalog(const CatalogSource& catalog,
                                             const remote_log::TopicIdPartition& partition, Uuid id) {
  std::optional<RemoteSegment> found;
  catalog.query(partition, [&](const remote_log::PartitionCatalog& segments) { found = segments.segment(id); });
  return found ? std::optional(found->state) : std::nullopt;
}

}  // namespace

Copier::Copier(const TaskContext& context, std::shared_ptr<TieredReplica> replica)
    : PeriodicTask(context, fmt::format("copy the segments of {} to {}", replica->id().name.to_string(),
                                        context.store.location())),
      replica_(std::move(replica)),
      due_since_(context.env.clock.monotonic()) {}

std::optional<MonotonicNs> Copier::due_since() const {
  const MonotonicNs since = due_since_;
  return since != kNothingDue ? std::optional(since) : std::nullopt;
}

void Copier::run() {
  if (is_cancelled() || !replica_->leads()) return finish();
  if (context().catalog_log.needs_rewrite(replica_->id())) {
    const auto all = std::make_shared<std::vector<RemoteSegment>>();
    const CatalogState state = context().catalog.query(
        replica_->id(), [&](const remote_log::PartitionCatalog& segments) { *all = segments.segments(); });
    if (state != CatalogState::ready) return finish(catalog_not_ready());
    return rewrite_catalog(all);
  }
  if (unconfirmed_) return confirm();
  context().control.offload(context().disk, replica_->lane(), keep_alive([this] { return find_due(); }),
                            keep_alive([this](const Result<std::optional<DueSegment>>& due) { on_due(due); }));
}

void Copier::rewrite_catalog(const Segments& rest) {
  if (is_cancelled()) return finish();
  if (rest->empty()) {
    context().catalog_log.set_rewritten(replica_->id());
    context().env.logger.info("Wrote the remote segments of {} back to {}", replica_->id().name.to_string(),
                              remote_log::kMetadataTopic);
    return run();
  }
  std::vector<MetadataRecord> records;
  for (std::size_t i = 0; i < kMaxSegmentsPerWrite && !rest->empty(); ++i, rest->pop_back()) {
    RemoteSegment& segment = rest->back();
    const SegmentState state = std::exchange(segment.state, SegmentState::copy_started);
    records.emplace_back(segment);
    if (state != segment.state) records.emplace_back(update_of(segment, state, segment.broker, segment.event_time));
  }
  context().catalog_log.write(replica_->id(), records, keep_alive([this, rest](const Result<void>& written) {
                                written ? rewrite_catalog(rest) : finish(written);
                              }));
}

Result<std::optional<Copier::DueSegment>> Copier::find_due() const {
  TRY(replica_->update_log(context().catalog));
  storage::LogTiering& tiering = replica_->log().tiering();
  const std::uint64_t truncations = tiering.truncations();
  const std::vector<storage::UploadCandidate> candidates = TRY(tiering.upload_candidates(context().env.clock.now()));
  if (candidates.empty() || replica_->is_discarding_copies()) return std::optional<DueSegment>();
  // The copy would get an incomplete producer snapshot and transaction index.
  TRY(tiering.require_remote_producers());
  return std::optional(DueSegment{candidates.front(), truncations});
}

void Copier::on_due(const Result<std::optional<DueSegment>>& due) {
  if (!due) return finish(due.error());
  if (!*due) {
    due_since_ = kNothingDue;
    return finish();
  }
  if (due_since_.load() == kNothingDue) due_since_ = context().env.clock.monotonic();
  if (permanent_error_) return finish(*permanent_error_);
  // Without this check, the same segment would be uploaded until the store is full.
  if (*due == last_copied_ &&
      state_in_catalog(context().catalog, replica_->id(), last_copy_id_) == SegmentState::copy_finished) {
    return finish(
        Error{Errc::corrupt, fmt::format("the copy of the segment at offset {} does not fit the leader epochs "
                                         "of the log. Run `cordwood verify {}`",
                                         last_copied_->candidate.base_offset, replica_->log().directory())});
  }
  context().copiers.acquire(keep_alive([this, next = **due](const StorePool::Slot& slot) { prepare(next, slot); }));
}

void Copier::prepare(const DueSegment& due, const StorePool::Slot& slot) {
  if (is_cancelled() || !replica_->log().config().uploads_segments()) return finish();
  const DurationMs pause = context().quota.pause();
  if (pause > DurationMs{0}) return finish_and_resume_after(std::min(pause, kMaxQuotaPause));
  // As in Kafka, a segment is charged in full before its upload.
  context().quota.charge(due.candidate.size);
  context().metrics.copy_requests.add(0);
  const auto close = [this, due, is_known = last_copied_.has_value()]() -> Result<storage::ClosedSegment> {
    if (!is_known) TRY(require_earlier_copies());
    Result<storage::ClosedSegment> source = replica_->log().tiering().closed_segment(due.candidate, stop_token());
    if (!source) report_source_failure(due, source.error());
    return source;
  };
  context().copiers.run(slot, keep_alive(close), keep_alive([this, due, slot](Result<storage::ClosedSegment> source) {
                          if (source) return announce({slot, due, std::move(*source)});
                          // Retention or DeleteRecords has deleted the segment.
                          if (due.candidate.next_offset <= replica_->log().tiering().local_start_offset()) return run();
                          fail(source.error());
                        }));
}

// Uploads to a mistyped URL or to an empty mount point would split the log between two stores.
Result<void> Copier::require_earlier_copies() const {
  const Offset log_start = replica_->log().log_start_offset();
  const Offset local_start = replica_->log().tiering().local_start_offset();
  // The original of a restored broker may have deleted every object.
  if (log_start >= local_start || context().shared_store.is_set()) return {};
  const remote_log::LogHistory history = history_of(replica_->log());
  std::vector<RemoteSegment> ends;
  context().catalog.query(replica_->id(), [&](const remote_log::PartitionCatalog& segments) {
    for (const Offset offset : {local_start - OffsetDelta{1}, log_start}) {
      if (auto found = segments.find(history, offset)) ends.push_back(std::move(found->segment));
    }
  });
  const auto is_absent = [this](const RemoteSegment& segment) {
    const auto stored = context().store.open(segment, stop_token());
    if (!stored) return stored.error().code == Errc::not_found;
    const auto epochs = (*stored)->read_companion(remote_log::Companion::leader_epochs, stop_token());
    return !epochs && epochs.error().code == Errc::not_found;
  };
  if (ends.empty() || !std::ranges::all_of(ends, is_absent)) return {};
  return Error{Errc::not_found,
               fmt::format("it lacks the earlier segments of this partition, so it may be the wrong store. Check its "
                           "URL and that its volume is mounted. If the objects are lost for good, delete the records "
                           "before offset {} with `cordwood delete-records`",
                           local_start)};
}

void Copier::announce(Attempt attempt) {
  if (is_cancelled() || !replica_->leads()) return finish();
  const ServiceEnvironment& env = context().env;
  const storage::ClosedSegment& source = attempt.source;
  attempt.segment = {.partition = replica_->id(),
                     .id = Uuid::random(env.random),
                     .base_offset = source.base_offset,
                     .last_offset = source.next_offset - OffsetDelta{1},
                     .size = source.log.size,
                     .max_timestamp = source.max_timestamp,
                     .epochs = source.epochs,
                     .txn_index_empty = !source.companions.txn_index,
                     .txn_index_crc = remote_log::txn_index_crc_of(source.companions.txn_index),
                     .broker = env.config.node_id,
                     .event_time = context().shared_store.own_event_time(env.clock.now())};
  const auto shared = std::make_shared<const Attempt>(std::move(attempt));
  const std::array<MetadataRecord, 1> records{shared->segment};
  context().catalog_log.write(replica_->id(), records, keep_alive([this, shared](const Result<void>& written) {
                                if (!written) return fail(written.error());
                                context().copiers.run(
                                    shared->slot, keep_alive([this, shared] { return upload(*shared); }),
                                    keep_alive([this, shared](const Result<std::optional<ByteVector>>& result) {
                                      on_uploaded(*shared, result);
                                    }));
                              }));
}

Result<std::optional<ByteVector>> Copier::upload(const Attempt& attempt) const {
  Result<std::optional<ByteVector>> uploaded = context().store.upload(attempt.segment, attempt.source, stop_token());
  if (replica_->log().tiering().truncations() != attempt.due.truncations) {
    return Error{Errc::closed, "the log was truncated during the upload"};
  }
  if (!uploaded && remote_log::is_source_failure(uploaded.error()))
    report_source_failure(attempt.due, uploaded.error());
  return uploaded;
}

void Copier::on_uploaded(const Attempt& attempt, const Result<std::optional<ByteVector>>& custom_metadata) {
  if (!custom_metadata) return discard(attempt.segment, custom_metadata.error());
  RemoteSegment segment = attempt.segment;
  segment.custom_metadata = *custom_metadata;
  if (is_cancelled() || !replica_->leads()) return discard(segment, {Errc::closed, "this broker has stopped leading"});
  const ByteCount limit = context().env.config.remote_log.metadata_custom_metadata_max_bytes;
  if (segment.custom_metadata && std::ssize(*segment.custom_metadata) > limit.value) {
    permanent_error_ = Error{Errc::limit, fmt::format("the custom metadata of a segment has {} bytes. Raise "
                                                      "remote.log.metadata.custom.metadata.max.bytes={} and restart",
                                                      segment.custom_metadata->size(), limit)};
    return discard(segment, *permanent_error_);
  }
  last_copied_ = attempt.due;
  last_copy_id_ = segment.id;
  unconfirmed_ = std::move(segment);
  confirm();
}

void Copier::confirm() {
  const ServiceEnvironment& env = context().env;
  const std::array<MetadataRecord, 1> records{update_of(*unconfirmed_, SegmentState::copy_finished, env.config.node_id,
                                                        context().shared_store.own_event_time(env.clock.now()))};
  context().catalog_log.write(replica_->id(), records, keep_alive([this](const Result<void>& written) {
                                written ? on_confirmed() : fail(written.error());
                              }));
}

void Copier::on_confirmed() {
  std::optional<RemoteSegment> known;
  const CatalogState state = context().catalog.query(replica_->id(), [&](const remote_log::PartitionCatalog& segments) {
    known = segments.segment(unconfirmed_->id);
  });
  if (state != CatalogState::ready) return fail(catalog_not_ready());
  if (known && known->state == SegmentState::copy_started) {
    return fail({Errc::io, fmt::format("{} has lost a record", remote_log::kMetadataTopic)});
  }
  const RemoteSegment segment = *std::exchange(unconfirmed_, std::nullopt);
  if (!known || known->state != SegmentState::copy_finished) {
    // Its deletion began during the upload, and may have missed objects.
    return remove_segments(context(), {segment}, context().stopping,
                           keep_alive([this](const Result<void>& removed) { removed ? run() : finish(removed); }));
  }
  context().metrics.copy_bytes.add(0, static_cast<std::uint64_t>(segment.size.value));
  context().env.logger.info("Copied {} with {} bytes", describe(segment), segment.size);
  due_since_ = context().env.clock.monotonic();
  clear_failure();
  forget_inherited_copies(segment);
}

// The original may delete their objects, so reads must use the new copy.
void Copier::forget_inherited_copies(const RemoteSegment& copy) {
  std::vector<RemoteSegment> inherited;
  context().catalog.query(replica_->id(), [&](const remote_log::PartitionCatalog& segments) {
    segments.visit_finished(copy.base_offset, [&](const RemoteSegment& segment) {
      const bool is_replaced = segment.base_offset >= copy.base_offset && segment.last_offset <= copy.last_offset;
      if (is_replaced && context().shared_store.is_inherited(segment)) inherited.push_back(segment);
      return segment.base_offset <= copy.last_offset && inherited.size() < kMaxSegmentsPerWrite;
    });
  });
  if (inherited.empty()) return run();
  remove_segments(context(), std::move(inherited), stop_token(),
                  keep_alive([this](const Result<void>& removed) { removed ? run() : finish(removed); }));
}

// The removal goes on after a cancellation, because no other broker knows that the attempt has ended. If it fails,
// remote retention finishes it.
void Copier::discard(const RemoteSegment& segment, const Error& why) {
  remove_segments(context(), {segment}, context().stopping, [tickets = round_tickets()](const Result<void>&) {});
  fail(why);
}

void Copier::report_source_failure(const DueSegment& due, const Error& error) const {
  if (error.code == Errc::corrupt) {
    replica_->log().integrity().report_corruption(due.candidate.base_offset, error.message());
  } else if (error.code == Errc::io) {
    context().log_failures.report(replica_->log(), error);
  }
}

void Copier::fail(const Error& why) {
  if (is_cancelled() || !replica_->leads()) return finish();
  context().metrics.copy_errors.add(0);
  finish(why);
}

}  // namespace cordwood::broker::tiering
