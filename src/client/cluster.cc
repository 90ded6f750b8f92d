#include "client/cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cerrno>
#include <limits>

#include "base/text/strings.h"
#include "client/open_link.h"
#include "protocol/messages/describe_cluster.h"
#include "protocol/messages/find_coordinator.h"
#include "security/transport/address.h"

namespace cordwood::client {
namespace {

using protocol::ErrorCode;

DurationMs smaller(DurationMs a, DurationMs b) { return {std::min(a.value, b.value)}; }

// "host:port", "[::1]:port", and with a protocol in front ("PLAINTEXT://host:port") as Kafka's clients take it.
bool is_digit(char c) { return c >= '0' && c <= '9'; }

bool may_be_in_host(char c) {
  return is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || std::string_view("-._%:").contains(c);
}

// Errors: invalid with Kafka's text.
Result<HostPort> parse_server(std::string_view server) {
  std::string_view text = server;
  if (auto scheme = text.find("://"); scheme != std::string_view::npos) text.remove_prefix(scheme + 3);
  const auto colon = text.rfind(':');
  std::string_view host = text.substr(0, colon);
  const std::string_view digits = colon == std::string_view::npos ? std::string_view() : text.substr(colon + 1);
  if (host.starts_with('[')) host.remove_prefix(1);
  if (host.ends_with(']')) host.remove_suffix(1);
  if (digits.empty() || !std::ranges::all_of(digits, is_digit) || !std::ranges::all_of(host, may_be_in_host)) {
    return Error{Errc::invalid, fmt::format("Invalid url in bootstrap.servers: {}", server)};
  }
  std::uint16_t port = 0;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), port).ec != std::errc()) {
    return Error{Errc::invalid, fmt::format("Invalid port in bootstrap.servers: {}", server)};
  }
  return HostPort{host.empty() ? "localhost" : std::string(host), port};
}

}  // namespace

std::string HostPort::to_string() const { return net::to_text(host, port); }

Result<std::vector<HostPort>> parse_bootstrap_servers(std::string_view text) {
  constexpr std::string_view kSpaceAndTab = " \t";
  if (trim_characters(text, kSpaceAndTab).empty()) {
    return Error{Errc::invalid, "No resolvable bootstrap urls given in bootstrap.servers"};
  }
  std::vector<HostPort> servers;
  for (const std::string_view piece : split_at(text, ',')) {
    const std::string_view server = trim_characters(piece, kSpaceAndTab);
    if (server.empty()) return Error{Errc::invalid, "Configuration 'bootstrap.servers' values must not be empty."};
    HostPort parsed = TRY(parse_server(server));
    if (std::ranges::find(servers, parsed) == servers.end()) servers.push_back(std::move(parsed));
  }
  return servers;
}

std::optional<std::int16_t> Link::common_version(std::int16_t api_key, std::int16_t min, std::int16_t max) const {
  auto found = std::ranges::find(versions_, api_key, &protocol::ApiVersionsResponse::ApiKey::api_key);
  if (found == versions_.end()) return {};
  std::int16_t version = std::min(max, found->max_version);
  if (version < std::max(min, found->min_version)) return {};
  return version;
}

Failure Link::no_common_version(const char* request) const {
  std::string_view name(request);
  if (name.ends_with("Request")) name.remove_suffix(std::string_view("Request").size());
  std::string upper;
  for (char c : name) {
    if (c >= 'A' && c <= 'Z' && !upper.empty()) upper += '_';
    upper += ascii_upper(c);
  }
  return {ErrorCode::UNSUPPORTED_VERSION, fmt::format("The node does not support {}", upper)};
}

Failure Link::broken_by(const Error& error, const char* request) {
  broken_ = true;
  if (error.sys_errno == ETIMEDOUT) {
    return {ErrorCode::REQUEST_TIMED_OUT, fmt::format("{} timed out without a response", request)};
  }
  return {ErrorCode::NETWORK_EXCEPTION, error.message()};
}

void Link::throttle(DurationMs pause) {
  throttled_until_ = std::max(throttled_until_, clock_->monotonic() + to_ns(pause));
}

void Link::wait_while_throttled() {
  if (throttled_until_.value == 0) return;
  const DurationMs left{(throttled_until_ - clock_->monotonic()).value / 1'000'000};
  if (left.value > 0) (void)options_->pause(smaller(left, options_->api_timeout));
}

Cluster::Cluster(ClusterOptions options, const Clock& clock, ClusterListener& listener)
    : options_(std::move(options)), clock_(clock), listener_(listener) {
  std::int32_t id = -1;
  for (const HostPort& server : options_.bootstrap) bootstrap_.push_back({id--, server.host, server.port, {}});
}

MonotonicNs Cluster::deadline() const { return clock_.monotonic() + to_ns(options_.api_timeout); }

DurationMs Cluster::remaining(MonotonicNs deadline) const {
  return {std::max<std::int64_t>(0, (deadline - clock_.monotonic()).value / 1'000'000)};
}

Failure Cluster::no_node(std::string_view call) const {
  return {ErrorCode::REQUEST_TIMED_OUT, fmt::format("Timed out waiting for a node assignment. Call: {}", call)};
}

bool Cluster::resolvable() {
  bool any = false;
  for (const HostPort& server : options_.bootstrap) {
    if (options_.resolve(server.host, server.port)) {
      any = true;
    } else {
      listener_.unresolvable(server);
    }
  }
  return any;
}

Link* Cluster::link_to(std::int32_t id) {
  auto found = links_.find(id);
  if (found == links_.end()) return nullptr;
  if (!found->second->broken()) return found->second.get();
  // A broker that has never listed the cluster's nodes may be waiting for a login.
  if (found->second->broke_at_once() && nodes_.empty() && !std::exchange(has_probed_for_sasl_, true)) {
    probe_for_sasl(found->second->node(), options_, listener_);
  }
  links_.erase(found);
  return nullptr;
}

// Failures: NETWORK_EXCEPTION (told to the listener already), UNSUPPORTED_VERSION and authentication failures.
Outcome<Link*> Cluster::connect(const Node& node, MonotonicNs deadline) {
  const auto rejected = rejections_.find(node.id);
  if (rejected != rejections_.end() && clock_.monotonic() < rejected->second.until) return rejected->second.failure;
  Outcome<Link> opened = open_link(node, options_, clock_, deadline, listener_, FailedHandshake::quiet);
  if (!opened && is_authentication_failure(opened.error().code)) {
    rejections_[node.id] = {opened.error(), clock_.monotonic() + to_ns(kAuthenticationRetryDelay)};
  }
  if (!opened) return opened.error();
  auto& link = links_[node.id];
  link = std::make_unique<Link>(*std::move(opened));
  return link.get();
}

Outcome<Link*> Cluster::any(std::string_view call, MonotonicNs deadline) {
  Link* link = TRY(any_link(call, deadline));
  if (options_.endpoints == Endpoints::controllers && nodes_.empty()) TRY(learn_controllers(*link));
  return link;
}

Outcome<Link*> Cluster::any_link(std::string_view call, MonotonicNs deadline) {
  DurationMs wait = options_.reconnect_backoff;
  for (;;) {
    for (const auto& [id, node] : nodes_) {
      if (Link* link = link_to(id)) return link;
    }
    for (const Node& node : bootstrap_) {
      if (Link* link = link_to(node.id)) return link;
    }
    std::vector<Node> candidates;
    for (const auto& [id, node] : nodes_) candidates.push_back(node);
    if (candidates.empty()) candidates = bootstrap_;
    for (std::size_t tried = 0; tried < candidates.size(); ++tried) {
      auto link = connect(candidates[failed_candidates_ % candidates.size()], deadline);
      if (link || link.error().code != ErrorCode::NETWORK_EXCEPTION) return link;
      ++failed_candidates_;
      if (remaining(deadline).value == 0) return no_node(call);
    }
    // All brokers known from metadata are gone: the addresses given may lead to others.
    nodes_.clear();
    failed_candidates_ = 0;
    if (!options_.pause(smaller(wait, remaining(deadline)))) return no_node(call);
    if (remaining(deadline).value == 0) return no_node(call);
    wait = smaller({wait.value * 2}, options_.reconnect_backoff_max);
  }
}

void Cluster::learn(const protocol::MetadataResponse& metadata) {
  nodes_.clear();
  for (const auto& broker : metadata.brokers) nodes_[broker.node_id] = {broker.node_id, broker.host, broker.port, broker.rack};
  controller_id_ = metadata.controller_id;
  cluster_id_ = metadata.cluster_id.value_or("");
}

// Failures: MISMATCHED_ENDPOINT_TYPE, told to the listener, when a broker answers.
Outcome<Nothing> Cluster::learn_controllers(Link& link) {
  protocol::DescribeClusterRequest request;
  request.endpoint_type = static_cast<std::int8_t>(Endpoints::controllers);
  auto answer = link.ask<protocol::DescribeClusterResponse>(request);
  if (!answer) return answer.error();
  if ((*answer)->error_code != ErrorCode::NONE) {
    Failure failure = failure_of((*answer)->error_code, (*answer)->error_message);
    listener_.wrong_endpoint(failure);
    return failure;
  }
  nodes_.clear();
  for (const auto& node : (*answer)->brokers) nodes_[node.broker_id] = {node.broker_id, node.host, node.port, node.rack};
  controller_id_ = (*answer)->controller_id;
  cluster_id_ = (*answer)->cluster_id;
  return Nothing{};
}

Outcome<protocol::MetadataResponse> Cluster::metadata(const std::optional<std::vector<std::string>>& topics,
                                                      std::string_view call, MonotonicNs deadline) {
  if (options_.endpoints == Endpoints::controllers) {
    if (!topics || !topics->empty()) {
      return Failure{ErrorCode::UNSUPPORTED_ENDPOINT_TYPE,
                     "This Admin API is not yet supported when communicating directly with the controller quorum."};
    }
    Link* link = TRY(any(call, deadline));
    TRY(learn_controllers(*link));
    return protocol::MetadataResponse{};
  }
  for (int attempt = 0;; ++attempt) {
    Link* link = TRY(any(call, deadline));
    protocol::MetadataRequest request;
    request.allow_auto_topic_creation = false;
    if (topics) {
      request.topics.emplace();
      for (const std::string& topic : *topics) request.topics->push_back({{}, topic});
    }
    auto answer = link->ask<protocol::MetadataResponse>(request);
    if (answer) {
      learn(**answer);
      return std::move(answer->message);
    }
    if (!protocol::is_retriable(answer.error().code)) return answer.error();
    TRY(back_off(attempt, call, deadline));
  }
}

Outcome<Link*> Cluster::broker(std::int32_t id, std::string_view call, MonotonicNs deadline) {
  return broker_while([] { return true; }, id, call, deadline);
}

Outcome<Link*> Cluster::leader(std::int32_t id, std::string_view call, MonotonicNs deadline) {
  return broker_while([&] { return nodes_.contains(id); }, id, call, deadline);
}

Outcome<Link*> Cluster::broker_while(const std::function<bool()>& is_wanted, std::int32_t id, std::string_view call,
                                     MonotonicNs deadline) {
  DurationMs wait = options_.reconnect_backoff;
  for (;;) {
    if (Link* link = link_to(id)) return link;
    auto node = nodes_.find(id);
    if (node != nodes_.end()) {
      auto link = connect(Node(node->second), deadline);
      if (link || link.error().code != ErrorCode::NETWORK_EXCEPTION) return link;
    }
    if (remaining(deadline).value == 0 || !options_.pause(smaller(wait, remaining(deadline)))) return no_node(call);
    wait = smaller({wait.value * 2}, options_.reconnect_backoff_max);
    if (remaining(deadline).value == 0) return no_node(call);
    auto fresh = metadata(std::vector<std::string>(), call, deadline);
    if (!fresh) return fresh.error();
    if (!is_wanted()) return static_cast<Link*>(nullptr);
  }
}

Outcome<Link*> Cluster::controller(std::string_view call, MonotonicNs deadline) {
  if (controller_id_ < 0 || !nodes_.contains(controller_id_)) {
    auto fresh = metadata(std::vector<std::string>(), call, deadline);
    if (!fresh) return fresh.error();
  }
  for (;;) {
    const std::int32_t id = controller_id_;
    if (!nodes_.contains(id)) return any(call, deadline);
    if (Link* link = TRY(broker_while([&] { return controller_id_ == id; }, id, call, deadline))) return link;
  }
}

Outcome<Link*> Cluster::coordinator(CoordinatorType type, const std::string& key, std::string_view call, MonotonicNs deadline) {
  for (int attempt = 0;; ++attempt) {
    if (auto known = coordinators_.find({type, key}); known != coordinators_.end()) {
      if (Link* link = TRY(leader(known->second, call, deadline))) return link;
      forget_coordinator(type, key);
    }
    Link* link = TRY(any(call, deadline));
    protocol::FindCoordinatorRequest request;
    request.key = key;
    request.key_type = static_cast<std::int8_t>(type);
    request.coordinator_keys = {key};
    auto answer = link->ask<protocol::FindCoordinatorResponse>(request);
    Failure failure;
    if (!answer) {
      failure = answer.error();
    } else {
      ErrorCode code = (*answer)->error_code;
      std::optional<std::string> message = (*answer)->error_message;
      Node node{(*answer)->node_id, (*answer)->host, (*answer)->port, {}};
      if (!(*answer)->coordinators.empty()) {
        const auto& found = (*answer)->coordinators.front();
        code = found.error_code;
        message = found.error_message;
        node = {found.node_id, found.host, found.port, {}};
      }
      if (code == ErrorCode::NONE) {
        coordinators_[{type, key}] = node.id;
        nodes_.try_emplace(node.id, node);
        continue;
      }
      failure = failure_of(code, message);
      if (code == ErrorCode::GROUP_AUTHORIZATION_FAILED || code == ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED) {
        const bool is_group = code == ErrorCode::GROUP_AUTHORIZATION_FAILED;
        failure.message = fmt::format(
            "FindCoordinator request for {} `CoordinatorKey(idValue='{}', type={})` failed due to authorization failure",
            is_group ? "groupId" : "transactionalId", key, is_group ? "GROUP" : "TRANSACTION");
      }
    }
    if (!protocol::is_retriable(failure.code)) return failure;
    TRY(back_off(attempt, call, deadline));
  }
}

Failure Cluster::leader_lookup_denied(const std::string& topic, std::int32_t partition) {
  listener_.leader_lookup_denied(topic);
  return {ErrorCode::TOPIC_AUTHORIZATION_FAILED,
          fmt::format("Failed to fetch metadata for partition {}-{} due to topic authorization failure", topic, partition)};
}

Outcome<Nothing> Cluster::back_off(int attempt, std::string_view call, MonotonicNs deadline) {
  constexpr int kMostDoublings = 10;
  constexpr DurationMs kLongest{1'000};  // retry.backoff.max.ms
  DurationMs wait = smaller({options_.retry_backoff.value << std::min(attempt, kMostDoublings)}, kLongest);
  if (remaining(deadline).value == 0 || !options_.pause(smaller(wait, remaining(deadline))) || remaining(deadline).value == 0) {
    const TimestampMs now = clock_.now();
    const std::int64_t over_since = (clock_.monotonic() - deadline).value / to_ns({1}).value;
    return Failure{ErrorCode::REQUEST_TIMED_OUT,
                   fmt::format("Call(callName={}, deadlineMs={}, tries={}, nextAllowedTryMs={}) timed out at {} after {} attempt(s)", call,
                               now.value - over_since, attempt + 1, now.value + wait.value, now.value, attempt + 1)};
  }
  return Nothing{};
}

}  // namespace cordwood::client
