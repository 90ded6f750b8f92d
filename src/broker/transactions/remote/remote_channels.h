// Everything that the transactions of a cluster member send to other brokers. It runs on the broker's control loop.
//
// Thread safety: safe for all threads. Call stop() and the destructor after the control loop has stopped.
#pragma once

#include "broker/coordinator/remote/broker_client.h"
#include "broker/transactions/remote/cluster_marker_channel.h"
#include "broker/transactions/remote/remote_verifier.h"
#include "protocol/client_connection.h"

namespace cordwood::broker::transactions {

class RemoteChannels {
 public:
  RemoteChannels(const ServiceEnvironment& env, protocol::ClientLoop& loop, MarkerChannel& local_markers);
  // For released programs (compat/).
  explicit RemoteChannels(Broker& broker);

  coordinator::BrokerClient& client() { return client_; }  // only for the control loop
  MarkerChannel& markers() { return markers_; }
  RemoteVerifier& verifier() { return verifier_; }

  // Call it after each change of the metadata.
  void on_image();
  // Fails all requests, including later ones.
  void stop();

 private:
  protocol::ClientLoop& loop_;
  coordinator::BrokerClient client_;
  ClusterMarkerChannel markers_;
  RemoteVerifier verifier_;
};

}  // namespace cordwood::broker::transactions
