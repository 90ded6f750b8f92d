// offline/file_copy.h — a file copied as it is, with its checksum on the way.
// Also the steps that backup and restore share.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "command/session.h"
#include "io/file_system.h"
#include "offline/file_modes.h"

namespace cordwood::offline {

struct DataDirectory;

struct CopiedFile {
  ByteCount size;
  std::uint32_t crc = 0;  // CRC-32C
};

// As the size for copy_file(): the file is read to its end.
inline constexpr ByteCount kWholeFile{INT64_MAX};

// Copies the first `size` bytes, or as many as there are, and answers how many and their checksum. With an empty `to`
// it only reads. Durable when it returns, but for the name. Errors: exists; io, no_space. The copy has the source's
// mode before its first byte is written.
Result<CopiedFile> copy_file(io::FileSystem& fs, const io::Path& from, const io::Path& to, ByteCount size,
                             CopyUse use = CopyUse::backup);

// Fails with Errc::exists unless `path` is absent or a directory with nothing but the volume's entries (lost+found).
Result<void> expect_nothing_at(io::FileSystem& fs, const io::Path& path);

// An empty file in a log directory that `restore` or `repair --output` is writing. A broker would adopt whatever part
// of the partitions a killed run has left, so it does not start while the file exists.
inline constexpr std::string_view kIncompleteCopyFile = "cordwood-copy-incomplete";

// Creates and removes that file. Both are durable when they return.
Result<void> mark_incomplete_copy(io::FileSystem& fs, const io::Path& log_dir);
Result<void> mark_complete_copy(io::FileSystem& fs, const io::Path& log_dir);

// Fails with Errc::invalid if `log_dir` has that file.
Result<void> expect_complete_copy(io::FileSystem& fs, const io::Path& log_dir);

// Returns the paths in `directory` that are not the volume's entries, or none if it cannot be listed.
// kIncompleteCopyFile comes last, so that undo() removes it last.
std::vector<io::Path> own_paths_in(io::FileSystem& fs, const io::Path& directory);

// Returns true, after a warning, if `entry` is an unreadable folder that is not a partition. The broker ignores such a
// folder, so it must not prevent a copy of `log_dir`.
bool skips_in_copy(cli::Session& session, std::string_view command, const io::Path& log_dir,
                   const io::DirectoryEntry& entry);

// Returns the segments that a start after a crash checks. Kafka cuts a corrupt one in place, and so a link to it too.
std::set<io::Path> segments_to_recover(const DataDirectory& data);

// Returns a warning for each log directory that the broker has registered and that `data` lacks.
std::vector<std::string> describe_absent_directories(const DataDirectory& data);

// Removes an incomplete copy, so that it neither fills the disk nor is started on. Returns `why`, extended by the
// outcome.
Error undo(io::FileSystem& fs, const std::vector<io::Path>& made, const Error& why);

// Runs `work(i)` for each i in [0, count) on all cores until one call fails. Returns the first failure.
Result<void> on_all_cores(std::size_t count, const std::function<Result<void>(std::size_t)>& work);

}  // namespace cordwood::offline
