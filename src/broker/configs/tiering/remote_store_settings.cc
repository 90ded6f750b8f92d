#include "broker/configs/tiering/remote_store_settings.h"

#include <filesystem>
#include <system_error>
#include <variant>

#include "broker/configs/security/listener_settings.h"
#include "storage/directory_files.h"

namespace cordwood::broker::configs {
namespace {

std::filesystem::path normalized_store_path(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::absolute(path, ignored).lexically_normal();
}

// The broker would take such a directory for a replica, which it may delete.
Result<void> check_not_in_partition(const std::string& store_root, const Config& config) {
  for (const std::string& log_dir : config.log_dirs) {
    const auto within = normalized_store_path(store_root).lexically_relative(normalized_store_path(log_dir));
    if (within.empty() || !storage::parse_partition_directory(within.begin()->string())) continue;
    return Error{Errc::invalid, fmt::format("the remote storage {} would look like a partition of the log directory "
                                            "{}. Choose a directory outside of it",
                                            store_root, log_dir)};
  }
  return {};
}

}  // namespace

Result<std::optional<remote_log::StoreSettings>> remote_store_settings(const Config& config) {
  std::optional<remote_log::StoreSettings> settings =
      TRY(remote_log::parse_store_settings(broker_settings(config, nullptr), config.remote_log.environment));
  const auto* const directory = settings ? std::get_if<remote_log::DirectorySettings>(&settings->objects) : nullptr;
  if (directory != nullptr) TRY(check_not_in_partition(directory->root, config));
  return settings;
}

void read_store_variables(Config& config,
                          const std::function<std::optional<std::string>(std::string_view name)>& variable) {
  if (config.remote_log.is_enabled) config.remote_log.environment = remote_log::find_aws_variables(variable);
}

}  // namespace cordwood::broker::configs
