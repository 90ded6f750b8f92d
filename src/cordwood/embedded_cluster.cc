#include <memory>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "cordwood/cordwood.h"
#include "cordwood/host_program.h"
#include "io/file_system.h"
#include "node/cluster/local_cluster.h"

namespace cordwood {
namespace embedding {

// The cluster behind an EmbeddedCluster, with everything that it borrows.
class ClusterEngine {
 public:
  Result<void> start(const std::string& directory, std::int32_t brokers, const StoreOptions& options) {
    default_logger_.set_minimum(Severity::warn);
    Logger& logger = options.logger != nullptr ? *options.logger : default_logger_;
    broker::Config config = TRY(make_config(directory, options.settings, logger));
    node::LocalCluster::Options cluster_options{.brokers = brokers};
    cluster_options.start.max_open_segments = max_open_segments();
    const SigpipeBlock block;
    cluster_ = TRY(
        node::LocalCluster::bind({&files_, &clock_, &random_, &logger}, std::move(config), std::move(cluster_options)));
    bootstrap_servers_ = cluster_->bootstrap_servers();
    return cluster_->start();
  }

  Result<void> run(std::int32_t id, node::BrokerAction action) { return cluster_->run(NodeId{id}, action); }

  Result<void> close() {
    const MutexLock lock(close_mu_);
    return cluster_->stop();
  }

  const std::string& bootstrap_servers() const { return bootstrap_servers_; }

 private:
  SystemClock clock_;
  SystemRandom random_;
  StderrLogger default_logger_{clock_};
  io::PosixFileSystem files_;
  std::string bootstrap_servers_;
  Mutex close_mu_;
  std::unique_ptr<node::LocalCluster> cluster_;
};

}  // namespace embedding

EmbeddedCluster::EmbeddedCluster(std::shared_ptr<embedding::ClusterEngine> engine) : engine_(std::move(engine)) {}

Result<EmbeddedCluster> EmbeddedCluster::start(const std::filesystem::path& directory, std::int32_t brokers,
                                               const StoreOptions& options) {
  const std::string path = TRY(embedding::absolute_directory(directory));
  auto engine = std::make_shared<embedding::ClusterEngine>();
  TRY(engine->start(path, brokers, options));
  return EmbeddedCluster(std::move(engine));
}

const std::string& EmbeddedCluster::bootstrap_servers() const {
  return engine_->bootstrap_servers();
}

Result<void> EmbeddedCluster::stop_broker(std::int32_t id) const {
  return engine_->run(id, node::BrokerAction::stop);
}

Result<void> EmbeddedCluster::kill_broker(std::int32_t id) const {
  return engine_->run(id, node::BrokerAction::kill);
}

Result<void> EmbeddedCluster::start_broker(std::int32_t id) const {
  return engine_->run(id, node::BrokerAction::start);
}

Result<void> EmbeddedCluster::close() const {
  return engine_->close();
}

}  // namespace cordwood
