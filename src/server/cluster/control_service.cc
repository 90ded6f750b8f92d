#include "server/cluster/control_service.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "command/options.h"

namespace cordwood::server {
namespace {

std::optional<node::BrokerAction> broker_action_named(std::string_view name) {
  if (name == "start") return node::BrokerAction::start;
  if (name == "stop") return node::BrokerAction::stop;
  if (name == "kill") return node::BrokerAction::kill;
  return std::nullopt;
}

class ControlService final : public node::MonitoringService {
 public:
  ControlService(node::GuardRules guard_rules, node::LocalCluster& cluster)
      : MonitoringService(std::move(guard_rules), [] { return std::string(); }), cluster_(cluster) {}

 private:
  net::HttpAnswer answer_other_route(const GuardedRequest& request) override {
    const std::vector<std::string>& path = request.target.path;
    const bool has_shape = request.http.method == "POST" && path.size() == 3 && path[0] == "brokers";
    const auto id = has_shape ? cli::parse_number<std::int32_t>(path[1]) : std::nullopt;
    const auto action = has_shape ? broker_action_named(path[2]) : std::nullopt;
    if (!id || !action)
      return error_answer(404, "use POST with /brokers/ID/stop, /brokers/ID/kill or /brokers/ID/start");
    const Result<void> outcome = cluster_.run(NodeId{*id}, *action);
    if (outcome) return node::text_answer(200, "done\n");
    return error_answer(outcome.error().code == Errc::not_found ? 404 : 500, outcome.error().message());
  }

  node::LocalCluster& cluster_;
};

}  // namespace

Result<std::unique_ptr<node::HttpEndpoint>> serve_cluster_control(node::LocalCluster& cluster,
                                                                  const storage::LogEnvironment& environment) {
  Random& random = *environment.random;
  const std::string token = fmt::format("{:016x}{:016x}", random.next(), random.next());
  auto endpoint = TRY(node::HttpEndpoint::open_within(*environment.descriptors, {"127.0.0.1", 0}, token,
                                                      *environment.clock, random, *environment.logger, nullptr));
  node::GuardRules rules = endpoint->rules();
  rules.actions = true;
  endpoint->serve(std::make_unique<ControlService>(std::move(rules), cluster));
  endpoint->start();
  return endpoint;
}

}  // namespace cordwood::server
