#include "net/admission/login_gate.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "net/connection_set.h"
#include "net/tls/tls_handshake.h"
#include "security/transport/address.h"

namespace cordwood::net {

struct LoginGate::Login {
  std::shared_ptr<protocol::Peer> peer;
  std::shared_ptr<const security::TlsContext> tls;
  ByteCount sasl_max_receive_size;
  TimerId deadline = 0;
  std::unique_ptr<TlsHandshake> handshake;
  bool is_passed_on = false;  // the ConnectionSet has the connection
};

LoginGate::LoginGate(ConnectionSet& connections, Shared shared, Logger& logger)
    : connections_(connections),
      shared_(std::move(shared)),
      failures_(connections.clock(), logger),
      closings_(connections.clock(), logger) {}

LoginGate::~LoginGate() {
  while (!logins_.empty()) close(logins_.begin()->first);
}

void LoginGate::add(Arrival arrival) {
  const std::uint64_t id = arrival.peer->connection_id;
  const TimerId deadline = connections_.loop().schedule(connections_.clock().monotonic() + to_ns(shared_.timeout),
                                                        [this, id] { close_late(id, LoginMetrics::Closing::timeout); });
  Login& login =
      *(logins_[id] = std::make_unique<Login>(Login{std::move(arrival.peer), std::move(arrival.tls),
                                                    arrival.sasl_max_receive_size, deadline, nullptr, false}));
  if (protocol::uses_tls(login.peer->security_protocol)) return start_handshake(login, std::move(arrival.socket));
  pass_on(login, std::move(arrival.socket));
}

void LoginGate::start_handshake(Login& login, std::unique_ptr<Transport> socket) {
  const std::uint64_t id = login.peer->connection_id;
  if (!login.tls) return fail_handshake(id, {Errc::invalid, "the listener has no TLS settings"});
  const auto finish = [this, &login, id](Result<TlsHandshake::Established> established) {
    if (!established) return fail_handshake(id, established.error());
    // With SASL, a certificate only lets the client in. The principal comes from the login.
    if (!protocol::uses_sasl(login.peer->security_protocol)) {
      Result<std::string> principal = login.tls->principal(*established->session);
      if (!principal) return fail_handshake(id, principal.error());
      login.peer->principal = std::move(*principal);
    }
    shared_.metrics.count(login.peer->listener_name, LoginMetrics::Handshake::succeeded);
    login.handshake.reset();
    pass_on(login, std::move(established->transport));
  };
  auto started = TlsHandshake::start(connections_.loop(), std::move(socket),
                                     {.context = login.tls, .pool = shared_.handshake_pool}, finish);
  if (!started) return fail_handshake(id, started.error());
  login.handshake = std::move(*started);
}

void LoginGate::fail_handshake(std::uint64_t id, const Error& error) {
  // A client that only opens the port, as a health check does, has not failed.
  if (error.code != Errc::closed) {
    const protocol::Peer& peer = *logins_.at(id)->peer;
    shared_.metrics.count(peer.listener_name, LoginMetrics::Handshake::failed);
    report(failures_, peer, error.message());
  }
  close(id);
}

void LoginGate::pass_on(Login& login, std::unique_ptr<Transport> transport) {
  std::shared_ptr<const protocol::Peer> peer = login.peer;
  const std::uint64_t id = peer->connection_id;
  if (!protocol::uses_sasl(peer->security_protocol)) {
    forget(id);
    return connections_.add(std::move(transport), std::move(peer));
  }
  login.is_passed_on = true;
  connections_.add(std::move(transport), std::move(peer),
                   SaslLimits{shared_.budget, login.sasl_max_receive_size, [this, id] { forget(id); }});
}

void LoginGate::evict(std::uint64_t id) {
  if (logins_.contains(id)) close_late(id, LoginMetrics::Closing::evicted);
}

void LoginGate::close_late(std::uint64_t id, LoginMetrics::Closing reason) {
  const Login& login = *logins_.at(id);
  const std::string_view step = login.is_passed_on ? "SASL login" : "TLS handshake";
  shared_.metrics.count(login.peer->listener_name, reason);
  report(closings_, *login.peer,
         reason == LoginMetrics::Closing::timeout
             ? fmt::format("it did not complete its {} within {} ms (cordwood.authentication.timeout.ms)", step,
                           shared_.timeout)
             : fmt::format("it has not completed its {}, and a new connection needs its slot", step));
  close(id);
}

void LoginGate::close_handshakes() {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, login] : logins_) {
    if (!login->is_passed_on) ids.push_back(id);
  }
  for (const std::uint64_t id : ids) close(id);
}

void LoginGate::close(std::uint64_t id) {
  const Login& login = *logins_.at(id);
  // The connection calls forget() as it ends.
  if (login.is_passed_on) return connections_.remove(id);
  const std::shared_ptr<const protocol::Peer> peer = login.peer;
  forget(id);
  shared_.limits.leave(peer->remote_host, peer->listener_name);
}

void LoginGate::forget(std::uint64_t id) {
  connections_.loop().cancel(logins_.at(id)->deadline);
  logins_.erase(id);
  shared_.pending.remove(id);
}

void LoginGate::report(LogThrottle& log, const protocol::Peer& peer, std::string_view why) {
  log.write(Severity::info, "closing the connection from {} on {}: {}", to_text(peer.remote_host, peer.remote_port),
            peer.listener_name, why);
}

}  // namespace cordwood::net
