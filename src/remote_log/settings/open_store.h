// Opens the SegmentStore that the settings describe.
#pragma once

#include <memory>

#include "remote_log/layouts/segment_store.h"
#include "remote_log/settings/store_settings.h"

namespace cordwood::remote_log {

// The errors are those of open_segment_store(), which calls it.
Result<std::unique_ptr<ObjectStore>> open_object_store(const StoreSettings& settings,
                                                       const StoreEnvironment& environment, StoreAccess access);

// Reads local files, such as keys, and prepares a directory store. It uses no network and starts no thread.
// If `objects` is given, it replaces the configured ObjectStore, and the settings choose only the layout.
// Errors: invalid or unsupported, with a message that names the setting or the file.
Result<std::unique_ptr<SegmentStore>> open_segment_store(const StoreSettings& settings,
                                                         const StoreEnvironment& environment,
                                                         StoreAccess access = StoreAccess::read_write,
                                                         std::shared_ptr<ObjectStore> objects = nullptr);

}  // namespace cordwood::remote_log
