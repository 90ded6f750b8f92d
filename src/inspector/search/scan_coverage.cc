#include "inspector/search/scan_coverage.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace cordwood::inspector {
namespace {

constexpr std::size_t kMaxListedUnreadParts = 100;
constexpr std::size_t kMaxScanWarnings = 10;

}  // namespace

void ScanCoverage::add_unread(PartitionId partition, std::string reason, OffsetDelta offsets) {
  unread_offsets_ += offsets;
  const bool is_known = std::ranges::any_of(
      listed_, [&](const api::UnreadPart& part) { return part.partition == partition.value && part.reason == reason; });
  if (is_known) return;
  ++unread_parts_;
  if (listed_.size() < kMaxListedUnreadParts) listed_.push_back({partition.value, std::move(reason)});
}

void ScanCoverage::describe(const std::string& topic, OffsetDelta remaining, std::vector<api::UnreadPart> retrying,
                            api::MatchPage& page) const {
  page.incomplete = unread_parts_ > 0 || !retrying.empty();
  page.scanned_offsets = (total_ - remaining - unread_offsets_).value;
  // The size of an unread part is often unknown. Counting at least one offset for each keeps the progress below 100%.
  page.total_offsets = std::max(total_.value, page.scanned_offsets + unread_parts_ + std::ssize(retrying));
  page.unread = listed_;
  page.unread_total = unread_parts_;
  page.retrying = std::move(retrying);
  page.retrying.resize(std::min(page.retrying.size(), kMaxListedUnreadParts));
  for (const auto* parts : {&page.unread, &page.retrying}) {
    for (const api::UnreadPart& part : *parts) {
      if (page.warnings.size() == kMaxScanWarnings) return;
      page.warnings.push_back(fmt::format("{}-{}: {}", topic, part.partition, part.reason));
    }
  }
}

}  // namespace cordwood::inspector
