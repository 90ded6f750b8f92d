#include "remote_log/reading/segment_chain.h"

#include <fmt/format.h>

namespace cordwood::remote_log {
namespace {

Error no_segment_holds(Offset offset) {
  return {Errc::out_of_range, fmt::format("__remote_log_metadata lists no remote segment with offset {}", offset)};
}

}  // namespace

Result<FoundSegment> SegmentChain::holding(Offset offset) const {
  std::optional<FoundSegment> found;
  TRY(access_([&](const PartitionCatalog& catalog) { found = catalog.find(history_, offset); }));
  if (!found) return no_segment_holds(offset);
  return *std::move(found);
}

Result<void> SegmentChain::require(Offset from, Offset end) const {
  if (from >= end) return {};
  std::optional<Offset> missing;
  TRY(access_([&](const PartitionCatalog& catalog) { missing = catalog.first_missing(history_, from, end); }));
  if (missing) return no_segment_holds(*missing);
  return {};
}

Result<std::optional<FoundSegment>> SegmentChain::find_within(Offset from, Offset end, const Lookup& lookup) const {
  std::optional<FoundSegment> found;
  if (from < end) TRY(access_([&](const PartitionCatalog& catalog) { found = lookup(catalog); }));
  if (found && found->segment.base_offset >= end) found.reset();
  return found;
}

Result<std::optional<FoundSegment>> SegmentChain::next_with_txn_index(Offset from, Offset end) const {
  return find_within(from, end, [&](const auto& catalog) { return catalog.find_next_with_txn_index(history_, from); });
}

Result<std::optional<FoundSegment>> SegmentChain::next_reaching(TimestampMs timestamp, Offset from, Offset end) const {
  return find_within(from, end, [&](const auto& catalog) { return catalog.find_by_time(history_, timestamp, from); });
}

Result<std::optional<FoundSegment>> SegmentChain::with_max_timestamp(Offset from, Offset end) const {
  return find_within(from, end, [&](const auto& catalog) { return catalog.find_max_timestamp(history_, from); });
}

}  // namespace cordwood::remote_log
