#include "server/lifecycle/temporary_directory.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>

namespace cordwood::server {

Result<std::unique_ptr<TemporaryDirectory>> TemporaryDirectory::create(const io::Path& parent) {
  std::error_code error;
  io::Path path = (std::filesystem::absolute(parent, error) / "cordwood-XXXXXX").string();
  // log.dirs is a comma-separated list.
  const bool has_comma = path.contains(',');
  if (!error && !has_comma && ::mkdtemp(path.data()) == nullptr) error.assign(errno, std::generic_category());
  if (error || has_comma) {
    return Error{Errc::io, fmt::format("cannot create a temporary data directory in {} ({}); set TMPDIR to another "
                                       "writable directory, or use --data-dir",
                                       parent, has_comma ? "the path contains a comma" : error.message())};
  }
  return std::unique_ptr<TemporaryDirectory>(new TemporaryDirectory(std::move(path)));
}

void TemporaryDirectory::remove() const {
  std::error_code ignored;  // the process is ending, and the contents are disposable
  std::filesystem::remove_all(path_, ignored);
}

}  // namespace cordwood::server
