// The layout of Kafka's LocalTieredStorage: each file of a segment is one object, in Kafka's ordinary format.
// See docs/contributing/formats/remote_log.md.
#pragma once

#include <memory>
#include <string_view>

#include "remote_log/layouts/segment_store.h"
#include "remote_log/stores/object_store.h"

namespace cordwood::remote_log {

// The plugin keeps its objects in this subdirectory of the configured one. It is not part of the keys.
inline constexpr std::string_view kLocalTieredRoot = "kafka-tiered-storage";

std::unique_ptr<SegmentStore> make_local_tiered_layout(std::shared_ptr<ObjectStore> objects,
                                                       const StoreEnvironment& environment);

}  // namespace cordwood::remote_log
