#include "cordwood/host_program.h"

#include <fmt/format.h>
#include <pthread.h>
#include <sys/resource.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/configs/config_providers.h"
#include "broker/configs/tiering/remote_store_settings.h"
#include "storage/manager/log_manager.h"

namespace cordwood::embedding {

SigpipeBlock::SigpipeBlock() {
  sigset_t sigpipe;
  ::sigemptyset(&sigpipe);
  ::sigaddset(&sigpipe, SIGPIPE);
  ::pthread_sigmask(SIG_BLOCK, &sigpipe, &before_);
}

SigpipeBlock::~SigpipeBlock() {
  ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

std::size_t max_open_segments() {
  const std::size_t usual = storage::LogManagerOptions().max_open_segments;
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0) return usual;
  return std::clamp<std::size_t>(files.rlim_cur / 4, 16, usual);
}

Result<std::string> absolute_directory(const std::filesystem::path& directory) {
  if (directory.empty()) return Error{Errc::invalid, "The path of the data directory is empty"};
  std::error_code failure;
  std::string path = std::filesystem::absolute(directory, failure).string();
  if (failure) return system_error(fmt::format("Cannot resolve the path {}", directory.string()), failure.value());
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

Result<broker::Config> make_config(const std::string& directory, const Settings& settings, Logger& logger) {
  for (const char* key : {"log.dirs", "log.dir"}) {
    if (settings.contains(key)) {
      return Error{Errc::invalid, fmt::format("Remove the setting {}: the data directory is {}", key, directory)};
    }
  }
  std::vector<std::pair<std::string, std::string>> properties(settings.begin(), settings.end());
  if (!settings.contains("listeners")) properties.emplace_back("listeners", "PLAINTEXT://127.0.0.1:0");
  broker::Config config = TRY(broker::Config::from_properties(properties, logger));
  if (config.is_cluster_member) {
    return Error{Errc::invalid, "Remove the setting process.roles=broker: to join a cluster, use cordwood::node::Node"};
  }
  // Not passed as a property, which would be split at commas.
  config.log_dirs = {directory};
  config.given["log.dirs"] = directory;
  broker::configs::read_store_variables(config, broker::configs::process_variable);
  return config;
}

}  // namespace cordwood::embedding
