// Reads the .log and .indexes objects of a segment as its manifest describes them.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "remote_log/layouts/aiven/chunk_codec.h"
#include "remote_log/layouts/aiven/manifest.h"
#include "remote_log/layouts/segment_store.h"

namespace cordwood::remote_log::aiven {

inline constexpr const char* kLogSuffix = ".log";
inline constexpr const char* kIndexesSuffix = ".indexes";
inline constexpr const char* kManifestSuffix = ".rsm-manifest";

// `stem` is the key of the objects without their suffix. An encrypted segment needs its `key`.
std::shared_ptr<const StoredSegment> make_chunked_segment(ObjectStore& objects, std::string stem, Manifest manifest,
                                                          std::optional<DataKey> key);

}  // namespace cordwood::remote_log::aiven
