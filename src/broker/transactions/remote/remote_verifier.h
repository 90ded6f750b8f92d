// Verifies transactional writes with a coordinator on another broker, through AddPartitionsToTxn (KIP-890).
//
// Thread safety: safe for all threads. Call stop() and the destructor after the control loop has stopped.
#pragma once

#include <string>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "broker/coordinator/remote/broker_client.h"
#include "broker/coordinator/remote/request_batcher.h"
#include "broker/transactions/verification_channel.h"
#include "protocol/messages/add_partitions_to_txn.h"

namespace cordwood::broker {
class Broker;
struct ServiceEnvironment;
}  // namespace cordwood::broker

namespace cordwood::broker::transactions {

class RemoteVerifier {
 public:
  // `client` runs on `loop`.
  RemoteVerifier(const ServiceEnvironment& env, protocol::ClientLoop& loop, coordinator::BrokerClient& client);
  // For released programs (compat/).
  RemoteVerifier(Broker& broker, coordinator::BrokerClient& client);

  // Behaves like VerificationChannel::verify(). A request that fails on its way gets NETWORK_EXCEPTION.
  void verify(NodeId coordinator, VerificationRequest request, VerificationChannel::Done done);
  void stop() { requests_.stop(); }

 private:
  // An item of RequestBatcher.
  struct Verification {
    using Request = protocol::AddPartitionsToTxnRequest;
    using Response = protocol::AddPartitionsToTxnResponse;
    static constexpr metadata::VersionRange kVersions{4, 5};

    const std::string& key() const { return request.transactional_id; }
    void add_to(Request& batch) const;
    static void complete(std::vector<Verification>& verifications, const Response* response);

    RemoteVerifier* verifier = nullptr;
    NodeId coordinator;
    VerificationRequest request;
    VerificationChannel::Done done;
    MonotonicNs retry_until;
    DurationMs backoff;
  };

  void finish_or_retry(Verification verification, std::vector<protocol::ErrorCode> errors);
  void warn_about_denial(NodeId coordinator);

  const ServiceEnvironment& env_;
  coordinator::RequestBatcher<Verification> requests_;
  MonotonicNs next_denial_warning_;  // only the control loop uses it
};

}  // namespace cordwood::broker::transactions
