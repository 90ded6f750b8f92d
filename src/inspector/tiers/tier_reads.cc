#include "inspector/tiers/tier_reads.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <stop_token>
#include <utility>

#include "inspector/reading/fetched_batches.h"
#include "inspector/tiers/store_calls.h"
#include "inspector/tiers/tier_at.h"
#include "inspector/views/partition_files.h"
#include "remote_log/reading/remote_reader.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::inspector {
namespace {

constexpr std::int64_t kMaxTierReadBytes = 1 * MiB;

struct TierAccess {
  const remote_log::RemoteReader& reader;
  const remote_log::SegmentChain& chain;
  const std::stop_token& stop;
};

// Runs `read`, which is about the offsets from `from` on.
Result<void> call_tier(const PartitionAt& at, Offset from, const std::function<Result<void>(const TierAccess&)>& read) {
  const TierAt& tier = *at.tier;
  const auto run = [&]() -> Result<void> {
    TRY(tier.catalog([](const remote_log::PartitionCatalog&) {}));
    if (!tier.store) return Error{Errc::io, tier.store.error().message()};
    const remote_log::SegmentChain chain(tier.catalog, tier.history);
    return tier.calls->run([&](const std::stop_token& stop) { return read({*tier.store->reader, chain, stop}); });
  };
  const Result<void> outcome = run();
  if (outcome) return {};
  if (at.log && from < at.log->log_start_offset()) {
    return Error{Errc::closed, fmt::format("offset {} has just been deleted", from)};
  }
  return Error{outcome.error().code, fmt::format("cannot read {} from remote storage at offset {}: {}",
                                                 at.partition.to_string(), from, outcome.error().message())};
}

// As in a fetch, the markers may be in later remote segments or in local ones.
Result<std::vector<storage::AbortedTransaction>> find_tier_aborts(const PartitionAt& at, const TierAccess& tier,
                                                                  Offset from, Offset end) {
  if (!at.log) return Error{Errc::io, "the outcomes of its transactions are unknown, because the log is not open"};
  storage::LocalAborts local = TRY(at.log->tiering().aborted_transactions(from, end));
  const remote_log::RemoteAborts remote =
      TRY(tier.reader.aborted_transactions(tier.chain, from, end, local.searched_from, tier.stop));
  std::ranges::copy(remote.aborted, std::back_inserter(local.aborted));
  return std::move(local.aborted);
}

Result<TierBatches> load_tier_batches(const PartitionAt& at, const TierAccess& tier, Offset from, Offset end) {
  const ByteCount size{std::min((end - from).value, kMaxTierReadBytes / KiB) * KiB};
  const remote_log::StoredBatches stored =
      TRY(tier.reader.read(tier.chain, {.from = from, .max_bytes = size}, end, tier.stop));
  TierBatches loaded{.next_offset = stored.next_offset};
  if (stored.range.size == ByteCount{0}) return loaded;
  loaded.bytes.resize(static_cast<std::size_t>(stored.range.size.value));
  TRY(stored.range.source->read_at(stored.range.position, loaded.bytes));
  loaded.batches = TRY(split_fetched_batches(loaded.bytes));
  for (ReadBatch& batch : loaded.batches) {
    const ByteCount skipped{batch.bytes.data() - loaded.bytes.data()};
    batch.location = {stored.segment_base, stored.range.position + skipped, /*is_in_remote_storage=*/true};
  }
  std::vector<storage::AbortedTransaction> aborted;
  if (stored.has_transactions) aborted = TRY(find_tier_aborts(at, tier, from, stored.next_offset));
  set_fetched_outcomes(std::move(aborted), loaded.batches);
  return loaded;
}

}  // namespace

Result<TierBatches> read_tier_batches(const PartitionAt& at, Offset from, Offset end) {
  TierBatches batches;
  const auto read = [&](const TierAccess& tier) -> Result<void> {
    batches = TRY(load_tier_batches(at, tier, from, end));
    return {};
  };
  TRY(call_tier(at, from, read));
  return batches;
}

Result<void> trace_tier_offset(const PartitionAt& at, Offset offset, Offset local_start, storage::LookupTrace& trace) {
  return call_tier(at, offset, [&](const TierAccess& tier) -> Result<void> {
    const remote_log::BatchQuery query{.from = offset, .max_bytes = ByteCount{1}, .trace = &trace};
    TRY(tier.reader.read(tier.chain, query, local_start, tier.stop));
    return {};
  });
}

Result<std::optional<storage::FoundRecord>> find_tier_time(const PartitionAt& at, TimestampMs time, Offset from,
                                                           Offset end, storage::LookupTrace* trace) {
  std::optional<storage::FoundRecord> found;
  const auto search = [&](const TierAccess& tier) -> Result<void> {
    const remote_log::TimeQuery query{.from = from, .end = end, .limits = inspector_limits(at), .trace = trace};
    found = TRY(tier.reader.find_by_timestamp(tier.chain, time, query, tier.stop));
    return {};
  };
  // The catalog alone may show that no remote segment is recent enough, and then no store is needed.
  bool needs_store = true;
  const Result<void> known = at.tier->catalog([&](const remote_log::PartitionCatalog& catalog) {
    const auto candidate = catalog.find_by_time(at.tier->history, time, from);
    needs_store =
        (candidate && candidate->segment.base_offset < end) || catalog.first_missing(at.tier->history, from, end);
  });
  if (!known || needs_store) TRY(call_tier(at, from, search));
  return found;
}

Result<std::optional<remote_log::RemoteSegment>> find_tier_segment(const PartitionAt& at, Offset offset) {
  std::optional<remote_log::RemoteSegment> segment;
  const auto find = [&](const remote_log::PartitionCatalog& catalog) {
    if (auto found = catalog.find(at.tier->history, offset)) segment = std::move(found->segment);
  };
  TRY(at.tier->catalog(find));
  return segment;
}

}  // namespace cordwood::inspector
