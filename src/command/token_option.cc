#include "command/token_option.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "base/text/strings.h"

namespace cordwood::cli {

Result<std::optional<std::string>> read_token_option(const Options& options, io::FileSystem& files) {
  constexpr std::string_view kUtf8Mark = "\xEF\xBB\xBF";
  const auto token = options.value("token");
  const auto path = options.value("token-file");
  if (!token) return Error{Errc::invalid, token.error().message};
  if (!path) return Error{Errc::invalid, path.error().message};
  if (!*path) return *token;
  if (*token) return Error{Errc::invalid, "pass either --token or --token-file"};

  const Result<ByteVector> bytes = io::read_file(files, **path, ByteCount{4 * KiB});
  if (!bytes) return Error{bytes.error().code, "--token-file: " + bytes.error().message()};
  std::string_view text = as_text(*bytes);
  if (text.starts_with(kUtf8Mark)) text.remove_prefix(kUtf8Mark.size());
  text = java_trimmed(text);
  if (text.empty() || !std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; })) {
    return Error{Errc::invalid, fmt::format("--token-file: {} must hold only the token, as ASCII text", **path)};
  }
  return std::optional<std::string>(text);
}

}  // namespace cordwood::cli
