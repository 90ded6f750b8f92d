#include "cordwood/engine.h"

#include <fmt/format.h>
#include <pthread.h>
#include <sys/resource.h>

#include <algorithm>
#include <csignal>
#include <mutex>
#include <utility>
#include <vector>

namespace cordwood::embedding {
namespace {

// sendfile() raises SIGPIPE when a client has disconnected, which would end the host program. The broker's threads
// inherit the mask of the thread that starts them, so the program's own handling of the signal stays as it is.
class SigpipeBlock {
 public:
  SigpipeBlock() {
    sigset_t sigpipe;
    ::sigemptyset(&sigpipe);
    ::sigaddset(&sigpipe, SIGPIPE);
    ::pthread_sigmask(SIG_BLOCK, &sigpipe, &before_);
  }
  ~SigpipeBlock() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  SigpipeBlock(const SigpipeBlock&) = delete;
  SigpipeBlock& operator=(const SigpipeBlock&) = delete;

 private:
  sigset_t before_{};
};

// Leaves most file descriptors to the host program.
std::size_t max_open_segments() {
  const std::size_t usual = storage::LogManagerOptions().max_open_segments;
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0) return usual;
  return std::clamp<std::size_t>(files.rlim_cur / 4, 16, usual);
}

// The path is made absolute because the host program may change its working directory.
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
  // Not passed as a property, which would be split at commas.
  config.log_dirs = {directory};
  config.given["log.dirs"] = directory;
  return config;
}

std::string connectable_address(const net::Server::Bound& listener) {
  const std::string& host = listener.host;
  if (host.empty() || host == "0.0.0.0") return fmt::format("127.0.0.1:{}", listener.port);
  if (host == "::") return fmt::format("[::1]:{}", listener.port);
  return host.contains(':') ? fmt::format("[{}]:{}", host, listener.port) : fmt::format("{}:{}", host, listener.port);
}

}  // namespace

Engine::Engine(std::string directory, Logger* logger)
    : directory_(std::move(directory)), logger_(logger != nullptr ? *logger : default_logger_) {
  default_logger_.set_minimum(Severity::warn);
}

Engine::~Engine() {
  if (const Result<void> closed = close(); !closed) {
    logger_.error("The store {} did not close cleanly: {}", directory_, closed.error().message());
  }
}

Result<std::shared_ptr<Engine>> Engine::open(const std::filesystem::path& directory, const StoreOptions& options,
                                             Listeners listeners) {
  std::string path = TRY(absolute_directory(directory));
  std::shared_ptr<Engine> engine(new Engine(std::move(path), options.logger));
  TRY(engine->start(options.settings, listeners));
  return engine;
}

Result<void> Engine::start(const Settings& settings, Listeners listeners) {
  broker::Config config = TRY(make_config(directory_, settings, logger_));
  const storage::LogEnvironment environment{&files_, &clock_, &random_, &logger_};
  broker::Broker::StartOptions options;
  options.max_open_segments = max_open_segments();
  if (listeners == Listeners::none) {
    broker_ = TRY(broker::Broker::start(environment, std::move(config), std::move(options)));
    return {};
  }
  const SigpipeBlock block;
  node_ = TRY(node::Node::bind(environment, std::move(config)));
  TRY(node_->start(std::move(options)));
  bootstrap_servers_ = connectable_address(node_->listeners().front());
  return {};
}

Result<Engine::Lease> Engine::lease() {
  if (!is_closing_) {
    std::shared_lock lock(mu_);
    if (!is_closing_) return Lease{std::move(lock), node_ ? node_->broker() : *broker_};
  }
  return Error{Errc::closed, fmt::format("The store {} is closed", directory_)};
}

Result<void> Engine::close() {
  is_closing_ = true;
  const std::unique_lock lock(mu_);
  if (const std::unique_ptr<node::Node> node = std::move(node_)) return node->stop();
  if (const std::unique_ptr<broker::Broker> broker = std::move(broker_)) return broker->shut_down();
  return {};
}

}  // namespace cordwood::embedding
