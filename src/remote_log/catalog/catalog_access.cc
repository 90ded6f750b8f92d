#include "remote_log/catalog/catalog_access.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

namespace cordwood::remote_log {
namespace {

// The portions grow, because most walks end at one of the first segments.
constexpr std::size_t kMinPortionSegments = 4;
constexpr std::size_t kMaxPortionSegments = 256;

}  // namespace

CatalogAccess direct_access_to(const PartitionCatalog& catalog) {
  return [&catalog](const CatalogQuery& query) -> Result<void> {
    query(catalog);
    return {};
  };
}

Result<void> visit_finished_in_portions(const CatalogAccess& access, const PartitionCatalog::Visitor& visit) {
  std::size_t size = kMinPortionSegments;
  for (std::optional<Offset> resume = Offset{0}; resume; size = std::min(2 * size, kMaxPortionSegments)) {
    const Offset from = *std::exchange(resume, std::nullopt);
    std::vector<RemoteSegment> portion;
    const auto copy = [&](const RemoteSegment& segment) {
      if (segment.base_offset < from) return true;
      // The walk resumes at a base offset, so the segments that share one stay together.
      if (portion.size() >= size && segment.base_offset != portion.back().base_offset) {
        resume = segment.base_offset;
        return false;
      }
      portion.push_back(segment);
      return true;
    };
    TRY(access([&](const PartitionCatalog& catalog) { catalog.visit_finished(from, copy); }));
    for (const RemoteSegment& segment : portion) {
      if (!visit(segment)) return {};
    }
  }
  return {};
}

}  // namespace cordwood::remote_log
