#include "broker/controller_node/security_apis.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/text/log_escape.h"
#include "broker/admin/cluster_access.h"
#include "broker/controller_node/commit.h"
#include "broker/controller_node/controller_security.h"
#include "broker/security/acl/acl_requests.h"
#include "broker/security/quotas/quota_decisions.h"
#include "broker/security/scram/scram_credentials.h"
#include "broker/security/tokens/token_access.h"
#include "broker/security/tokens/token_decisions.h"

namespace cordwood::broker::controller_node {
namespace {

// `decision` has the members `records` and `response`.
template <class Request, class Decision>
void commit_security_change(const Services& services, Exchange exchange, const Request& request, Decision decision) {
  commit(services, std::move(exchange), {{.records = std::move(decision.records)}, std::move(decision.response)},
         error_response(request, {kNotWritten, std::nullopt}));
}

// `decide` returns an AclChange. `verb` is for the log: "created".
template <class Request, class Decide>
void change_acls(const Services& services, Exchange exchange, const Request& request, std::string_view verb,
                 Decide decide) {
  if (has_unknown_element(request)) return exchange.close("an ACL in the request has an UNKNOWN element");
  if (const std::optional<metadata::Refusal> error = authorize_acl_request(exchange)) {
    return exchange.answer(acl_error_response(request, *error));
  }
  auto change = decide();
  const std::size_t count = change.records.size();
  if (!services.committer.write({.records = std::move(change.records)})) {
    change.response = acl_error_response(request, {kNotWritten, std::nullopt});
  } else if (count > 0) {
    services.environment.logger->info("{} at {} {} {} ACL{}", escape_for_log(exchange.peer().principal),
                                      exchange.peer().remote_host, verb, count, count == 1 ? "" : "s");
  }
  respond_when_flushed(services, std::move(exchange), std::move(change.response));
}

// Only the forwarding broker knows the security protocol of its client, and it has checked that.
bool may_change_tokens(const Services& services, const protocol::Peer& client) {
  return services.is_forwarded ? !client.is_token_authenticated : may_request_tokens(client);
}

TokenContext token_context(const Services& services, const metadata::Image& image, const Exchange& exchange) {
  return {services.security.tokens(), image, exchange.peer().principal, services.environment.clock->now(),
          &services.security.token_ids()};
}

template <class Request, class Response>
void change_token_expiry(const Services& services, const metadata::Image& image, Exchange exchange,
                         const Request& request,
                         TokenDecision<Response> (*decide)(const TokenContext&, const Request&)) {
  if (!may_change_tokens(services, exchange.peer())) {
    return exchange.answer(
        Response{.error_code = protocol::ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, .expiry_timestamp_ms = -1});
  }
  TokenDecision<Response> decision = decide(token_context(services, image, exchange), request);
  commit_security_change(services, std::move(exchange), request, std::move(decision));
}

}  // namespace

void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::CreateAclsRequest& request) {
  change_acls(services, std::move(exchange), request, "created",
              [&] { return decide_acl_change(image, services.log.index(), request, *services.environment.random); });
}

void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::DeleteAclsRequest& request) {
  change_acls(services, std::move(exchange), request, "deleted",
              [&] { return decide_acl_change(image, services.log.index(), request); });
}

void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::AlterClientQuotasRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  std::set<std::string> names = quota_host_names(request);
  if (names.empty()) {
    return commit_security_change(services, std::move(exchange), request, decide_quota_changes(image, request, {}));
  }
  auto decide = [services, request,
                 waiting = std::make_shared<Exchange>(std::move(exchange))](const std::set<std::string>& known) {
    commit_security_change(services, std::move(*waiting), request,
                           decide_quota_changes(*services.log.newest(), request, known));
  };
  services.security.resolve_hosts(std::move(names), services.executor, std::move(decide));
}

void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::AlterUserScramCredentialsRequest& request) {
  if (!admit_cluster_request(exchange, request)) return;
  commit_security_change(services, std::move(exchange), request, decide_scram_alteration(image, request));
}

void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::CreateDelegationTokenRequest& request) {
  using protocol::ErrorCode;
  const auto reject = [&](ErrorCode error) {
    exchange.answer(token_creation_error(request, exchange.peer().principal, error));
  };
  if (!may_change_tokens(services, exchange.peer())) return reject(ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
  if (!may_create_token(exchange, request)) return reject(ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED);
  auto decision = decide_token_creation(token_context(services, image, exchange), request,
                                        Uuid::random(*services.environment.random));
  commit_security_change(services, std::move(exchange), request, std::move(decision));
}

void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::RenewDelegationTokenRequest& request) {
  change_token_expiry(services, image, std::move(exchange), request, decide_token_renewal);
}

void serve(const Services& services, const metadata::Image& image, Exchange exchange,
           const protocol::ExpireDelegationTokenRequest& request) {
  change_token_expiry(services, image, std::move(exchange), request, decide_token_expiry);
}

}  // namespace cordwood::broker::controller_node
