#include "node/monitoring_service.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace cordwood::node {
namespace {

// Removes the `token` parameter and returns its value, or an empty string.
std::string take_token_parameter(net::Target& target) {
  const auto found = std::ranges::find_if(target.query, [](const auto& entry) { return entry.first == "token"; });
  if (found == target.query.end()) return {};
  std::string token = std::move(found->second);
  target.query.erase(found);
  return token;
}

}  // namespace

net::HttpAnswer text_answer(int status, std::string text, std::string content_type) {
  net::HttpAnswer answer;
  answer.status = status;
  answer.content_type = std::move(content_type);
  answer.body = std::move(text);
  return answer;
}

MonitoringService::MonitoringService(GuardRules rules, std::function<std::string()> metrics)
    : rules_(std::move(rules)), metrics_(std::move(metrics)) {}

std::optional<net::HttpAnswer> MonitoringService::answer_at_once(const net::HttpRequest& request) {
  if (request.method == "POST") return std::nullopt;
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  if (path == "/live") return text_answer(200, "alive\n");
  if (path == "/ready") return ready_ ? text_answer(200, "ready\n") : text_answer(503, "not ready\n");
  return std::nullopt;
}

net::HttpAnswer MonitoringService::answer(const net::HttpRequest& request) {
  Result<net::Target> target = net::parse_target(request.target);
  if (!target) return error_answer(target.error().code == Errc::limit ? 414 : 400, target.error().what);
  std::string path;
  for (const std::string& segment : target->path) path += "/" + segment;
  if (path.empty()) path = "/";

  const std::string token = take_token_parameter(*target);
  if (const std::optional<Refusal> refusal = refusal_of(rules_, request, path, token)) {
    if (refusal->status != 401) return error_answer(refusal->status, refusal->why);
    net::HttpAnswer answer = answer_without_token(request, path, *refusal);
    if (answer.status == 401) answer.headers.emplace_back("WWW-Authenticate", "Bearer");
    return answer;
  }
  if (path == "/metrics" && request.method != "POST") {
    return text_answer(200, metrics_(), "text/plain; version=0.0.4; charset=utf-8");
  }
  return answer_other_route({request, *std::move(target), std::move(path), !token.empty()});
}

std::vector<std::string> MonitoringService::tick(std::span<const std::shared_ptr<net::EventStream>> streams) {
  return std::vector<std::string>(streams.size());
}

net::HttpAnswer MonitoringService::answer_other_route(const GuardedRequest& /*request*/) {
  return error_answer(404, "there is no such route; use GET with /metrics, /ready or /live");
}

net::HttpAnswer MonitoringService::answer_without_token(const net::HttpRequest& /*request*/, std::string_view /*path*/,
                                                        const Refusal& refusal) const {
  return error_answer(refusal.status, refusal.why);
}

net::HttpAnswer MonitoringService::error_answer(int status, const std::string& message) const {
  return text_answer(status, message + "\n");
}

}  // namespace cordwood::node
