// An ObjectStore in a directory, which may be shared with other brokers. A key is the path of a file below the root.
//
// An object is written in a staging directory, fsynced, and renamed to its place. Then every directory between it and
// the root is fsynced. A crash therefore leaves no partial file among the objects. Large reads and writes bypass the
// page cache, where they would displace the logs' recent records.
//
// The root and the staging directory are created only when it is opened. If either disappears later, as when a volume
// is unmounted, every call fails with Errc::io until it is back. No error has the code no_space or an errno, so that
// none can be mistaken for the failure of a log directory. Thread safety: safe for all threads.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "io/file_system.h"
#include "remote_log/stores/object_store.h"
#include "remote_log/stores/read_only_store.h"

namespace cordwood::remote_log {

// The name of the staging directory. It is never listed, and no key may contain it.
inline constexpr std::string_view kStagingDirectory = ".cordwood-uploads";

struct DirectorySettings {
  io::Path root;
  // On the file system of the root. If it is empty, kStagingDirectory in the root is used.
  io::Path staging;
  // Whether opening for writes creates a missing root.
  bool create_root = true;
  // If not set, remove() succeeds and leaves the object. This is LocalTieredStorage's delete.enable.
  bool delete_enable = true;

  bool operator==(const DirectorySettings&) const = default;
};

// Whether `key` names a file below the root. No part of it may be empty, ".", ".." or the staging directory.
bool is_valid_directory_key(std::string_view key);

// Needs the environment's file system and clock. Opening for writes deletes staged files that are a day old.
// Errors: invalid if the root is missing, or cannot be created or written.
Result<std::unique_ptr<ObjectStore>> open_directory_store(const DirectorySettings& settings,
                                                          const StoreEnvironment& environment,
                                                          StoreAccess access = StoreAccess::read_write);

}  // namespace cordwood::remote_log
