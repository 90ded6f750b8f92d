#include "datadir/named_paths.h"

#include <fmt/format.h>

#include <algorithm>

#include "storage/directory_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::offline {

std::vector<io::Path> named_paths(io::FileSystem& fs, std::string_view word) {
  const bool is_one = fs.status(io::Path(word)).has_value();
  std::vector<io::Path> paths;
  while (!word.empty()) {
    const std::size_t end = is_one ? word.size() : std::min(word.find(','), word.size());
    io::Path path(word.substr(0, end));
    word.remove_prefix(std::min(end + 1, word.size()));
    while (path.size() > 1 && path.back() == '/') path.pop_back();
    if (io::file_name(path) == "." || io::file_name(path) == "..") {
      if (Result<io::Path> resolved = fs.canonical(path)) path = *std::move(resolved);
    }
    if (!path.empty() && std::ranges::find(paths, path) == paths.end()) paths.push_back(std::move(path));
  }
  return paths;
}

Result<void> expect_outside(io::FileSystem& fs, const io::Path& to, const io::Path& from) {
  io::Path there = to;
  while (!TRY(fs.exists(there)) && there != io::parent_of(there)) there = io::Path(io::parent_of(there));
  const Result<io::Path> inner = fs.canonical(there);
  const io::Path outer = TRY(fs.canonical(from));
  if (!inner || !(*inner + "/").starts_with(outer + "/")) return {};
  return Error{Errc::invalid, fmt::format("{} is inside {}, the directory being copied. Choose a destination outside it", to, from)};
}

Result<void> expect_reachable(const io::Path& directory, const io::DirectoryEntry& entry) {
  if (entry.kind != io::DirectoryEntry::Kind::other) return {};
  if (!storage::parse_partition_directory(entry.name) && !entry.name.ends_with(storage::kLogSuffix)) return {};
  return Error{Errc::invalid, fmt::format("{} is neither a file nor a directory. If it is a broken link, restore its target",
                                          io::join(directory, entry.name))};
}

}  // namespace cordwood::offline
