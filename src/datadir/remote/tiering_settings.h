// The settings of tiered storage in a server.properties, for tools that do not start the broker.
#pragma once

#include <optional>
#include <span>

#include "base/result.h"
#include "broker/config.h"
#include "datadir/remote/read_only_store.h"
#include "remote_log/settings/store_settings.h"

namespace cordwood::offline {

inline constexpr const char* kCatalogPartitionsKey = "rlmm.config.remote.log.metadata.topic.num.partitions";

// Whether the settings switch remote storage on. Nothing else about them is checked.
bool enables_remote_storage(std::span<const broker::Setting> settings);

// Returns nothing if `choice` names no store. Errors: those of reading the file, of resolve_placeholders() and of
// parse_store_settings().
Result<std::optional<remote_log::StoreSettings>> read_store_settings(const StoreProcess& process,
                                                                     const StoreChoice& choice);

}  // namespace cordwood::offline
