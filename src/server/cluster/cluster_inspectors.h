// The inspector ports of a local cluster: one for each broker, on consecutive ports.
//
// A broker keeps its address and its token across restarts. While it is stopped, its port shows its directories and can
// start it again. Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "base/result.h"
#include "node/cluster/cluster_control.h"
#include "node/node.h"
#include "server/process_run.h"

namespace cordwood::server {

class ClusterInspectors {
 public:
  ClusterInspectors(ProcessRun& process, const BrokerSettings& settings);

  // Fails only if the user chose the address. Otherwise a broker whose port is in use goes without an inspector.
  Result<void> open_ports(std::int32_t brokers);
  // Call it before the first broker starts.
  void set_cluster(node::ClusterControl& cluster) { cluster_ = &cluster; }

  // Hands the broker's port to a node that is about to start.
  void attach(node::Node& node);
  // Serves the port of a broker that has stopped.
  void serve_stopped(const broker::Config& config);
  // Empty if the broker has no inspector.
  std::string url_of(NodeId id) const;
  // Closes the ports that no running node holds.
  void close_ports();

 private:
  struct Port {
    net::HttpAddress address;
    std::optional<std::string> token;
    std::string url;
    std::unique_ptr<node::HttpEndpoint> endpoint;  // null while a node holds it
    bool is_serving = false;                       // an endpoint serves only once
  };

  Result<std::unique_ptr<node::HttpEndpoint>> open_endpoint(const net::HttpAddress& address,
                                                            const std::optional<std::string>& token) const;
  Result<void> open_port(NodeId id, const net::HttpAddress& address);
  // Returns the broker's endpoint without a service, or null.
  std::unique_ptr<node::HttpEndpoint> take_unused_endpoint(NodeId id);

  ProcessRun& process_;
  const BrokerSettings& settings_;
  const storage::LogEnvironment environment_;
  node::ClusterControl* cluster_ = nullptr;
  // Set by open_ports().
  std::shared_ptr<const security::TlsContext> tls_;
  std::string metrics_token_;
  mutable Mutex mu_;
  std::map<NodeId, Port> ports_ GUARDED_BY(mu_);
};

}  // namespace cordwood::server
