// An ObjectStore in a directory, which may be shared with other brokers. A key is the path of a file below the root.
//
// An object is written in a staging directory, fsynced, and renamed to its place. Then every directory between it and
// the root is fsynced. A crash therefore leaves no partial file among the objects.
//
// The root and the staging directory are created only by open(). If either disappears later, as when a volume is
// unmounted, every call fails with Errc::io until it is back. No error has the code no_space or an errno, so that none
// can be mistaken for the failure of a log directory.
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "io/file_system.h"
#include "remote_log/stores/object_store.h"

namespace cordwood::remote_log {

// The name of the staging directory. It is never listed, and no key may contain it.
inline constexpr std::string_view kStagingDirectory = ".cordwood-uploads";

// A store that is opened read_only creates nothing, and rejects writes and removals.
enum class StoreAccess : std::uint8_t { read_only, read_write };

struct DirectorySettings {
  io::Path root;
  // On the file system of the root. If it is empty, kStagingDirectory in the root is used.
  io::Path staging;
  // Whether opening for writes creates a missing root.
  bool create_root = true;

  bool operator==(const DirectorySettings&) const = default;
};

// Needs the environment's file system and clock. Opening for writes deletes staged files that are a day old.
// Errors: invalid if the root is missing, or cannot be created or written.
Result<std::unique_ptr<ObjectStore>> open_directory_store(const DirectorySettings& settings,
                                                          const StoreEnvironment& environment,
                                                          StoreAccess access = StoreAccess::read_write);

}  // namespace cordwood::remote_log
