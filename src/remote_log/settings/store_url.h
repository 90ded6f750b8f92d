// Parses the value of cordwood.remote.storage.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace cordwood::remote_log {

struct StoreUrl {
  enum class Scheme : std::uint8_t { file, s3 };

  Scheme scheme = Scheme::file;
  std::string bucket;
  // Percent-decoded. A directory is absolute and has no final '/'. A key prefix is empty or ends with one '/'.
  std::string path;
  bool operator==(const StoreUrl&) const = default;
};

// Errors: invalid; unsupported for another scheme. The message never repeats the URL, which could hold credentials.
Result<StoreUrl> parse_store_url(std::string_view text);

// Removes the slashes at the end of a directory's path, except for that of the root directory.
std::string without_final_slashes(std::string_view path);

}  // namespace cordwood::remote_log
