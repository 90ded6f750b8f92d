#include "datadir/remote/remote_part.h"

#include <memory>
#include <utility>
#include <vector>

namespace cordwood::offline {

void add_remote_parts(PartitionOnDisk& partition, const TieredLog& log,
                      const Result<const remote_log::PartitionCatalog*>& catalog, const ReadOnlyStore& store) {
  if (!log.has_remote_only_records()) return;
  std::vector<RemoteRange> ranges = catalog ? remote_ranges(**catalog, log.history(), log.log_start, log.local_start)
                                            : std::vector<RemoteRange>{{log.log_start, log.local_start, {}}};
  std::vector<SegmentOnDisk> parts;
  for (RemoteRange& range : ranges) {
    SegmentOnDisk& part = parts.emplace_back();
    part.base_offset = range.from;
    std::string problem;
    if (range.segment) {
      part.size = range.segment->size;
    } else {
      problem = catalog ? "no segment in either tier holds these records" : catalog.error().message();
    }
    part.remote = std::make_shared<const RemotePart>(RemotePart{std::move(range), &store, std::move(problem)});
  }
  partition.segments.insert(partition.segments.begin(), parts.begin(), parts.end());
}

}  // namespace cordwood::offline
