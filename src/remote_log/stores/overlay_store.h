// Lets a broker use a store that it must not change, such as that of the original of a private copy.
#pragma once

#include <memory>

#include "remote_log/stores/object_store.h"

namespace cordwood::remote_log {

// The result writes to `own` and removes only from there. It reads from `base` what `own` lacks, so an object of `base`
// stays readable after its removal. It lists only `base`.
//
// In `own`, an object has only the last part of its key, which has the segment's random id. A directory can therefore
// hold it, whatever the prefix and the topic's name are.
std::unique_ptr<ObjectStore> make_overlay_store(std::shared_ptr<ObjectStore> base, std::unique_ptr<ObjectStore> own);

}  // namespace cordwood::remote_log
