#include "cordwood/engine.h"

#include <fmt/format.h>

#include <mutex>
#include <utility>

#include "cordwood/host_program.h"
#include "node/cluster/cluster_layout.h"
#include "node/connectable_address.h"

namespace cordwood::embedding {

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
  TRY(node::reject_cluster_directories(files_, config));
  const storage::LogEnvironment environment{&files_, &clock_, &random_, &logger_};
  broker::Broker::StartOptions options;
  options.max_open_segments = max_open_segments();
  options.serves_clients = listeners != Listeners::none;
  if (listeners == Listeners::none) {
    broker_ = TRY(broker::Broker::start(environment, std::move(config), std::move(options)));
    return {};
  }
  const SigpipeBlock block;
  node_ = TRY(node::Node::bind(environment, std::move(config)));
  TRY(node_->start(std::move(options)));
  bootstrap_servers_ = node::connectable_address(node_->listeners().front());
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
