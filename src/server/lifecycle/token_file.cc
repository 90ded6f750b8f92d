#include "server/lifecycle/token_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "datadir/token_file_name.h"
#include "io/file_system.h"
#include "security/transport/unique_fd.h"

namespace cordwood::server {

Result<std::unique_ptr<TokenFile>> TokenFile::create(const std::string& directory, std::string_view token) {
  std::error_code error;
  const std::filesystem::path canonical = std::filesystem::canonical(directory, error);
  if (error) return system_error("cannot find " + directory, error.value());
  const std::string path = io::join(canonical.string(), offline::kInspectorTokenFile);

  // An existing file may be a link, or may be readable by others, so it is never reused.
  if (::unlink(path.c_str()) != 0 && errno != ENOENT) return system_error("cannot replace " + path, errno);
  const net::UniqueFd descriptor(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (!descriptor.valid()) return system_error("cannot create " + path, errno);
  std::unique_ptr<TokenFile> file(new TokenFile(path));

  const std::string line = std::string(token) + "\n";
  const ssize_t written = ::write(descriptor.get(), line.data(), line.size());
  if (written != std::ssize(line)) return system_error("cannot write " + path, written < 0 ? errno : ENOSPC);
  return file;
}

TokenFile::~TokenFile() {
  // A file that stays behind is harmless, because its token ends with this process.
  (void)::unlink(path_.c_str());
}

}  // namespace cordwood::server
