#include "broker/preflight/directory_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>

#include "base/text/strings.h"

namespace cordwood::broker::preflight {
namespace {

// Returns what follows the longest leading part of `directory` that exists. The start reports a lookup that fails.
std::string_view missing_part_of(io::FileSystem& fs, std::string_view directory) {
  for (std::size_t end = directory.size(); end != std::string_view::npos && end > 0;
       end = directory.rfind('/', end - 1)) {
    const Result<bool> exists = fs.exists(io::Path(directory.substr(0, end)));
    if (!exists || *exists) return directory.substr(std::min(end + 1, directory.size()));
  }
  return directory;
}

// Several words after a #, as in "data#the fast disk". A number there, as in "disk#1 backup", may be a name.
bool has_words_after_hash(std::string_view component) {
  const std::size_t hash = component.find('#');
  if (hash == std::string_view::npos) return false;
  const std::string_view rest = component.substr(hash + 1);
  return rest.contains(' ') && (rest.front() < '0' || rest.front() > '9');
}

bool has_comment_in_name(std::string_view path) {
  constexpr std::string_view kMarks[] = {" #", "# ", " ;", "; ", " !", " //", " /*"};
  std::string name(path);
  std::ranges::replace(name, '\t', ' ');
  return name.starts_with('#') || name.ends_with(';') ||
         std::ranges::any_of(split_at(name, '/'), has_words_after_hash) ||
         std::ranges::any_of(kMarks, [&](std::string_view mark) { return name.contains(mark); });
}

bool has_quote_around_name(std::string_view path) {
  constexpr std::string_view kQuotes[] = {"\"", "'", "`", "\u2018", "\u2019", "\u201C", "\u201D"};
  return std::ranges::any_of(kQuotes,
                             [&](std::string_view quote) { return path.starts_with(quote) || path.ends_with(quote); });
}

}  // namespace

Result<void> check_new_directory_name(io::FileSystem& fs, const io::Path& directory, std::string_view key,
                                      std::string_view origin) {
  const std::string_view missing = missing_part_of(fs, directory);
  const bool has_comment = has_comment_in_name(missing);
  if (!has_comment && !has_quote_around_name(missing)) return {};
  return Error{
      Errc::invalid,
      fmt::format("{}{} names a new directory with {} in its name: {}; remove {}, or create the directory "
                  "first if that name is intended",
                  key, origin.empty() ? "" : fmt::format(" in {}", origin), has_comment ? "a comment" : "quotes",
                  directory, has_comment ? "the comment" : "the quotes")};
}

std::optional<std::string> describe_possible_comment(io::FileSystem& fs, const io::Path& directory,
                                                     std::string_view key) {
  if (!missing_part_of(fs, directory).contains('#')) return std::nullopt;
  return fmt::format("{} names a new directory with # in its name: {}; a # after a value does not start a comment", key,
                     directory);
}

Result<void> check_new_directory_names(io::FileSystem& fs, const Config& config, Logger& logger) {
  const auto check = [&](const io::Path& directory, const std::string& key) -> Result<void> {
    const auto origin = config.origins.find(key);
    TRY(check_new_directory_name(fs, directory, key, origin == config.origins.end() ? "" : origin->second));
    if (const auto warning = describe_possible_comment(fs, directory, key)) logger.warn("{}", *warning);
    return {};
  };
  for (const io::Path& directory : config.log_dirs) {
    TRY(check(directory, config.given.contains("log.dirs") ? "log.dirs" : "log.dir"));
  }
  return check(config.metadata_log_dir, "metadata.log.dir");
}

}  // namespace cordwood::broker::preflight
