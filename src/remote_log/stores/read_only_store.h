// Protects a store from a tool that should only read it.
#pragma once

#include <cstdint>
#include <memory>

#include "remote_log/stores/object_store.h"

namespace cordwood::remote_log {

// A store that is opened read_only creates nothing, and rejects writes and removals.
enum class StoreAccess : std::uint8_t { read_only, read_write };

// Writes and removals of the result fail with Errc::invalid.
std::unique_ptr<ObjectStore> make_read_only(std::shared_ptr<ObjectStore> store);

}  // namespace cordwood::remote_log
