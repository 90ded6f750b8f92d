#include "inspector/reading/broker_links.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "broker/config.h"
#include "client/cluster.h"
#include "inspector/reading/partition_reader.h"
#include "security/client_security.h"
#include "security/transport/address.h"

namespace cordwood::inspector {
namespace {

// How long an HTTP worker waits for a response, and how long if the broker's last request has failed.
constexpr std::chrono::milliseconds kLinkResponseWait{2'000};
constexpr std::chrono::milliseconds kLinkProbeWait{250};
constexpr std::chrono::milliseconds kLinkBackoff{100};
// How long the link's thread waits for a silent broker.
constexpr DurationMs kLinkSocketTimeout{10'000};
constexpr DurationMs kLinkReconnectDelay{100};

// Errc::invalid stands for a rejected certificate or login, which another attempt would only repeat.
Error link_error(NodeId broker, const Error& error) {
  if (error.code == Errc::invalid) {
    return {Errc::unsupported, fmt::format("cannot authenticate with broker {}: {}", broker.value, error.message())};
  }
  return {Errc::closed, fmt::format("cannot reach broker {}: {}", broker.value, error.message())};
}

}  // namespace

struct BrokerLinks::Link {
  Link(NodeId id, const Clock& clock) : broker(id), thread(clock, "insp-link") {}

  const NodeId broker;
  std::optional<client::Connection> connection;  // only `thread` uses it
  // The next three are guarded by BrokerLinks::mu_.
  int overdue_calls = 0;
  std::optional<Error> failure;  // of the last call
  MonotonicNs retry_at{0};
  ThreadExecutor thread;
};

struct BrokerLinks::Call {
  Exchange exchange;
  // Guarded by BrokerLinks::mu_.
  std::optional<Result<void>> outcome;
  bool is_overdue = false;
};

BrokerLinks::BrokerLinks(broker::View view, const Clock& clock, std::function<Result<node::ClientRoute>()> route)
    : view_(view), clock_(clock), route_(std::move(route)) {}

BrokerLinks::~BrokerLinks() {
  stop();
}

void BrokerLinks::stop() {
  MutexLock lock(mu_);
  stop_.request_stop();
  changed_.notify_all();
}

bool BrokerLinks::back_off() {
  MutexLock lock(mu_);
  return !changed_.wait_for(mu_, kLinkBackoff, [this] { return stop_.stop_requested(); });
}

template <class Response, class Request>
Result<client::Answer<Response>> BrokerLinks::call(NodeId broker, Request request, std::int16_t version) {
  // The exchange outlives this function if the response is late.
  const auto answer = std::make_shared<client::Answer<Response>>();
  Exchange exchange = [answer, request = std::move(request), version](client::Connection& connection) -> Result<void> {
    Result<client::Answer<Response>> received = connection.call<Response>(request, version);
    if (!received) return received.error();
    *answer = *std::move(received);
    return {};
  };
  TRY(run(broker, std::move(exchange)));
  return std::move(*answer);
}

Result<client::Answer<protocol::FetchResponse>> BrokerLinks::fetch(NodeId broker, protocol::FetchRequest request) {
  return call<protocol::FetchResponse>(broker, std::move(request), kFetchVersion);
}

Result<protocol::ListOffsetsResponse> BrokerLinks::list_offsets(NodeId broker, protocol::ListOffsetsRequest request) {
  auto answer = TRY(call<protocol::ListOffsetsResponse>(broker, std::move(request), kListOffsetsVersion));
  return std::move(answer.message);
}

Result<void> BrokerLinks::run(NodeId broker, Exchange exchange) {
  const auto late = [&] {
    return Error{Errc::closed, fmt::format("broker {} does not respond in time", broker.value)};
  };
  MutexLock lock(mu_);
  if (stop_.stop_requested()) return Error{Errc::closed, "the broker is stopping"};
  std::unique_ptr<Link>& known = links_[broker];
  if (known == nullptr) known = std::make_unique<Link>(broker, clock_);
  Link& link = *known;
  if (link.overdue_calls > 0) return late();
  if (link.failure && clock_.monotonic() < link.retry_at) return *link.failure;

  const auto pending = std::make_shared<Call>(Call{.exchange = std::move(exchange)});
  link.thread.post([this, &link, pending] { serve(link, *pending); });
  changed_.wait_for(mu_, link.failure ? kLinkProbeWait : kLinkResponseWait,
                    [&] { return pending->outcome.has_value() || stop_.stop_requested(); });
  if (pending->outcome) return *pending->outcome;
  pending->is_overdue = true;
  ++link.overdue_calls;
  return late();
}

void BrokerLinks::serve(Link& link, Call& call) {
  const Result<void> exchanged = exchange_over(link, call.exchange);
  MutexLock lock(mu_);
  if (exchanged) {
    link.failure.reset();
    call.outcome = exchanged;
  } else {
    link.failure = link_error(link.broker, exchanged.error());
    const DurationMs delay = is_transient(*link.failure) ? kLinkReconnectDelay : client::kAuthenticationRetryDelay;
    link.retry_at = clock_.monotonic() + to_ns(delay);
    call.outcome = Result<void>(*link.failure);
  }
  if (call.is_overdue) --link.overdue_calls;
  changed_.notify_all();
}

Result<void> BrokerLinks::exchange_over(Link& link, const Exchange& exchange) {
  // A broker closes idle connections, so a failure on an old one says little. The requests only read, and may repeat.
  if (link.connection && exchange(*link.connection)) return {};
  link.connection.reset();
  client::Connection connection = TRY(open_connection(link.broker));
  TRY(exchange(connection));
  link.connection.emplace(std::move(connection));
  return {};
}

Result<client::Connection> BrokerLinks::open_connection(NodeId broker) {
  if (stop_.stop_requested()) return Error{Errc::closed, "this broker is stopping"};
  if (!route_) return Error{Errc::invalid, "this inspector has no credentials"};
  const auto image = view_.image();
  const auto registration = image->brokers.find(broker);
  if (registration == image->brokers.end()) return Error{Errc::not_found, "it is not registered"};
  const std::vector<broker::metadata::Endpoint>& endpoints = registration->second.endpoints;
  const std::string& listener = view_.config().inter_broker_listener_name;
  const auto endpoint = std::ranges::find(endpoints, listener, &broker::metadata::Endpoint::name);
  if (endpoint == endpoints.end()) return Error{Errc::not_found, "it has no listener named " + listener};

  const node::ClientRoute route = TRY(route_());
  const std::vector<net::SocketAddress> addresses = TRY(net::resolve_all(endpoint->host, endpoint->port));
  const net::WaitLimits limits{.timeout = kLinkSocketTimeout, .stop = stop_.get_token()};
  net::BlockingStream stream =
      TRY(net::BlockingStream::open(addresses, net::to_text(endpoint->host, endpoint->port), limits));
  client::Connection connection(std::move(stream), "cordwood-inspector");
  if (route.security && route.security->tls) TRY(connection.start_tls({route.security->tls, endpoint->host}));
  if (route.security && route.security->sasl) {
    const Result<void> login = connection.log_in(route.security->sasl, clock_);
    const bool is_rejected = connection.login_rejection() != protocol::ErrorCode::NONE;
    if (!login) return is_rejected ? Error{Errc::invalid, login.error().message()} : login.error();
  }
  return connection;
}

}  // namespace cordwood::inspector
