// Copies of files that share their blocks with the source, on the real file system.
//
// A reflink is an independent file. A hard link is not, so PosixFile calls unshare_file() before it truncates a linked
// file, or writes to a file that was linked when it was opened. That protects a closed segment from every Cordwood
// process, but not from other programs. Other descriptors and mappings keep the old file, so nothing else makes a copy:
// a mapping or a new modification time reaches every link, and reserve() does nothing.
//
// Thread safety: these are plain functions.
#pragma once

#include <cstdint>
#include <functional>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"

namespace cordwood::io {

struct CloneOptions {
  ByteCount max_size{INT64_MAX};  // of a longer file, only these first bytes are copied
  bool may_link = false;
  std::function<bool()> stop_requested = nullptr;
};

enum class CloneKind : std::uint8_t { reflink, hard_link, copy };

// Creates `to` with the contents and the modification time of `from`, in the cheapest way that works. The result can be
// opened for writing, is never a symbolic link, and is not durable. A copy keeps the holes of its source.
// Errors: closed after a stop request; exists, not_found, io, no_space. A part of `to` may be left.
Result<CloneKind> clone_file(const Path& from, const Path& to, const CloneOptions& options = {});

// Whether this is a regular file with more than one name.
bool has_other_links(const Path& path);
bool has_other_links(const File& file);

// Replaces the name through which `file` was opened by a copy of the first `keep` bytes, and points the descriptor of
// `file` at that copy. Does nothing if the file has no other link. The change is durable.
// Errors: no_space; io, also if that name was deleted or given to another file meanwhile.
Result<void> unshare_file(const File& file, ByteCount keep);

}  // namespace cordwood::io
