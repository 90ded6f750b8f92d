// Sends the inspector's requests over the inter-broker listener, with this broker's own credentials.
//
// Each broker gets one connection and one thread when it is first needed. That thread does everything that can hang,
// while the HTTP worker waits for a short time only. Once a request is overdue, further requests to the same broker
// fail at once until it has ended. Addresses come only from the cluster's metadata.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <stop_token>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/result.h"
#include "broker/view.h"
#include "inspector/reading/broker_requests.h"
#include "node/http/client_route.h"

namespace cordwood::inspector {

class BrokerLinks final : public BrokerRequests {
 public:
  // The broker and `clock` must outlive this object. `route` supplies the credentials of each new connection.
  BrokerLinks(broker::View view, const Clock& clock, std::function<Result<node::ClientRoute>()> route);
  ~BrokerLinks() override;

  Result<client::Answer<protocol::FetchResponse>> fetch(NodeId broker, protocol::FetchRequest request) override;
  Result<protocol::ListOffsetsResponse> list_offsets(NodeId broker, protocol::ListOffsetsRequest request) override;
  bool back_off() override;

  // Fails the requests that are under way, and all later ones.
  void stop();

 private:
  using Exchange = std::function<Result<void>(client::Connection&)>;
  struct Link;
  struct Call;

  template <class Response, class Request>
  Result<client::Answer<Response>> call(NodeId broker, Request request, std::int16_t version);
  Result<void> run(NodeId broker, Exchange exchange) EXCLUDES(mu_);
  // These three run on the link's thread.
  void serve(Link& link, Call& call) EXCLUDES(mu_);
  Result<void> exchange_over(Link& link, const Exchange& exchange);
  Result<client::Connection> open_connection(NodeId broker);

  const broker::View view_;
  const Clock& clock_;
  const std::function<Result<node::ClientRoute>()> route_;
  std::stop_source stop_;
  Mutex mu_;
  ConditionVariable changed_;
  std::map<NodeId, std::unique_ptr<Link>> links_ GUARDED_BY(mu_);  // last, because their threads use the rest
};

}  // namespace cordwood::inspector
