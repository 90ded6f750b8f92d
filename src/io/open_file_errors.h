// NFS and FUSE do not remove an open file from its directory. They give it a hidden name until it is closed.
#pragma once

#include <cerrno>

#include "base/result.h"

namespace cordwood::io {

// Whether FileSystem::remove_directory_tree() failed only because of such a file, so that it can succeed later.
// The rest of the tree has then been removed. The file itself may have a hidden name, or still its own.
inline bool is_kept_by_open_file(const Error& error) {
  return error.sys_errno == ENOTEMPTY || error.sys_errno == EEXIST || error.sys_errno == EBUSY;
}

}  // namespace cordwood::io
