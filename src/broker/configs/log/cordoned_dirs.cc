#include "broker/configs/log/cordoned_dirs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "broker/configs/broker_configs.h"

namespace cordwood::broker::configs {
namespace {

constexpr std::string_view kAllLogDirs = "*";

std::filesystem::path normalized_log_dir(const std::string& path) {
  return std::filesystem::path(described_log_dir(path) + "/").lexically_normal();
}

}  // namespace

std::string described_log_dir(const std::string& path) {
  if (path.starts_with('/')) return path;
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error ? path : absolute.lexically_normal().string();
}

std::vector<std::string> cordoned_log_dirs(const Config& config, const metadata::Image& image) {
  const ConfigValue value = effective_broker_value(config, image, kCordonedLogDirsKey).value_or(ConfigValue{});
  std::vector<std::string> cordoned = config.log_dirs;
  if (std::ranges::count(value.items, kAllLogDirs) > 0) return cordoned;
  // The spelling in log.dirs may have changed since the value was stored.
  std::erase_if(cordoned, [&](const std::string& path) {
    return std::ranges::count(value.items, normalized_log_dir(path), normalized_log_dir) == 0;
  });
  return cordoned;
}

std::optional<std::string> check_cordoned_log_dirs(const Config& config, std::string_view value) {
  const Result<ConfigValue> list = read_config_value(*find_broker_key(kCordonedLogDirsKey), value);
  if (!list) return list.error().what;
  if (std::ranges::count(list->items, kAllLogDirs) > 0) {
    if (list->items.size() == 1) return std::nullopt;
    return "When cordoned.log.dirs is set to *, it must not contain other values";
  }
  std::vector<std::string> missing = list->items;
  std::erase_if(missing, [&](const std::string& path) {
    return std::ranges::count(config.log_dirs, path) + std::ranges::count(config.log_dirs, path, described_log_dir) > 0;
  });
  if (missing.empty() || config.log_dirs.empty()) return std::nullopt;
  return fmt::format("All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing entries : {}",
                     fmt::join(missing, ", "));
}

}  // namespace cordwood::broker::configs
