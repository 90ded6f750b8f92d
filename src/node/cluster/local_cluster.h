// Several brokers and their controller in one process, for development and tests.
//
// The brokers are ordinary cluster members that replicate over loopback. cluster_layout.h describes their directories
// and ports. Thread safety: one thread calls bind(), start() and stop(). The other methods are safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/broker.h"
#include "broker/config.h"
#include "node/cluster/cluster_control.h"
#include "node/cluster/local_member.h"
#include "node/controller_server.h"

namespace cordwood::node {

class LocalCluster final : public ClusterControl {
 public:
  struct Options {
    std::int32_t brokers = 3;
    broker::Broker::StartOptions start;  // for each broker
    LocalMember::Hooks hooks;
    std::function<std::string(NodeId)> inspector_url;  // may be empty
    // These brokers are derived from their own settings instead of `base`. The listeners, the directories and the
    // authorizer must be those of `base`.
    std::map<NodeId, broker::Config> own_configs = {};
  };

  // Starts the controller and binds the brokers' ports. A port that is in use leaves the directories alone.
  // `environment` must outlive the cluster. Errors: those of check_cluster_layout(), Node::bind() and the controller.
  static Result<std::unique_ptr<LocalCluster>> bind(const storage::LogEnvironment& environment, broker::Config base,
                                                    Options options);
  // Calls stop() and logs its error.
  ~LocalCluster() override;
  LocalCluster(const LocalCluster&) = delete;
  LocalCluster& operator=(const LocalCluster&) = delete;

  // Starts all brokers, and returns when each of them knows the others.
  Result<void> start();
  // Closes the logs of all brokers cleanly, and stops the controller. Idempotent.
  Result<void> stop();

  // Like request(), but waits until the action has ended and the running brokers have the metadata that it caused.
  Result<void> run(NodeId id, BrokerAction action);
  // Waits until every running broker has the controller's current metadata, or for at most ten seconds.
  void wait_for_metadata() const;

  const std::string& cluster_id() const { return controller_->controller().cluster_id(); }
  // The addresses of all brokers, separated by commas.
  std::string bootstrap_servers() const;
  // look_at() for callers that also change the broker.
  bool use_if_running(NodeId id, const std::function<void(broker::Broker&)>& use) const;

  std::vector<LocalBroker> brokers() const override;
  std::shared_ptr<const broker::metadata::Image> image() const override { return controller_->controller().image(); }
  void request(NodeId id, BrokerAction action, Done done) override;
  bool look_at(NodeId id, const std::function<void(const broker::View&)>& look) const override;

 private:
  LocalCluster(const storage::LogEnvironment& environment, std::function<std::string(NodeId)> inspector_url);
  LocalMember* find(NodeId id) const;
  Result<void> for_all_members(const std::function<void(LocalMember&, Done)>& action);

  storage::LogEnvironment environment_;
  std::function<std::string(NodeId)> inspector_url_;
  PrefixLogger controller_logger_;
  std::unique_ptr<ControllerServer> controller_;
  std::vector<std::unique_ptr<LocalMember>> members_;  // broker 1 first
};

}  // namespace cordwood::node
