#include "server/control/control_port.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/text/log_escape.h"
#include "command/options.h"
#include "net/http/slow_call.h"
#include "node/http/http_settings.h"
#include "server/control/control_request.h"
#include "server/control/fault_routes.h"
#include "server/control/json_body.h"

namespace cordwood::server {
namespace {

int control_status_of(Errc code) {
  switch (code) {
    case Errc::invalid:
    case Errc::limit:
      return 400;
    case Errc::not_found:
      return 404;
    case Errc::unsupported:
    case Errc::locked:
    case Errc::exists:
      return 409;
    case Errc::closed:
      return 503;
    default:
      return 500;
  }
}

std::optional<node::BrokerAction> broker_action_named(std::string_view name) {
  if (name == "start") return node::BrokerAction::start;
  if (name == "stop") return node::BrokerAction::stop;
  if (name == "kill") return node::BrokerAction::kill;
  return std::nullopt;
}

std::optional<StorageTask> storage_task_named(std::string_view name) {
  if (name == "roll") return StorageTask::roll;
  if (name == "retain") return StorageTask::retain;
  if (name == "compact") return StorageTask::compact;
  return std::nullopt;
}

// Returns ACTION for a POST of /GROUP/NAME/ACTION, and an empty text for any other request.
std::string_view posted_action(const ControlRequest& request) {
  return request.is_post && request.path.size() == 3 ? std::string_view(request.path[2]) : std::string_view();
}

Result<std::string> handle_broker_request(const ControlRequest& request, ControlledBrokers& brokers) {
  const std::optional<node::BrokerAction> action = broker_action_named(posted_action(request));
  const auto id = action ? cli::parse_number<std::int32_t>(request.path[1]) : std::nullopt;
  if (!id) return Error{Errc::not_found, "use POST with /brokers/ID/stop, /brokers/ID/kill or /brokers/ID/start"};
  TRY(brokers.run(NodeId{*id}, *action));
  return std::string("done\n");
}

Result<std::string> handle_topic_request(const ControlRequest& request, StorageTasks& storage) {
  const std::optional<StorageTask> task = storage_task_named(posted_action(request));
  if (!task) {
    return Error{Errc::not_found, "use POST with /topics/NAME/roll, /topics/NAME/retain or /topics/NAME/compact"};
  }
  const JsonBody body = TRY(JsonBody::parse(request.body, {"partition"}));
  const std::optional<std::int64_t> number = TRY(body.integer("partition", 0, INT32_MAX));
  const auto partition = number ? std::optional(PartitionId{static_cast<std::int32_t>(*number)}) : std::nullopt;
  TRY(storage.run(*task, request.path[1], partition));
  return std::string("{}");
}

class ControlService final : public node::MonitoringService {
 public:
  ControlService(node::GuardRules guard_rules, ControlledBrokers& brokers, StorageTasks& storage,
                 broker::FaultRules* faults)
      : MonitoringService(std::move(guard_rules), [] { return std::string(); }),
        brokers_(brokers),
        storage_(storage),
        faults_(faults) {}

 private:
  net::HttpAnswer answer_other_route(const GuardedRequest& guarded) override {
    const ControlRequest request{guarded.http.method == "POST", guarded.target.path, guarded.http.body};
    const std::string group = request.path.empty() ? "" : request.path.front();
    Result<std::string> body = route(group, request);
    if (!body) return error_answer(control_status_of(body.error().code), escape_for_log(body.error().message()));
    if (group == "brokers") return node::text_answer(200, *std::move(body));
    return node::text_answer(200, *std::move(body), "application/json");
  }

  Result<std::string> route(const std::string& group, const ControlRequest& request) {
    if (group == "faults") return handle_fault_request(request, faults_, brokers_.ids());
    // The other routes wait, which must not hold up a request that removes a fault. Their waits are bounded, so they
    // also run if they are not admitted.
    const net::SlowCall slow_call;
    if (group == "brokers") return handle_broker_request(request, brokers_);
    if (group == "topics") return handle_topic_request(request, storage_);
    return Error{Errc::not_found, "there is no such route; the routes begin with /faults, /topics or /brokers"};
  }

  ControlledBrokers& brokers_;
  StorageTasks& storage_;
  broker::FaultRules* const faults_;
};

}  // namespace

ControlPort::ControlPort(std::unique_ptr<ControlledBrokers> brokers, const Clock& clock)
    : brokers_(std::move(brokers)), storage_(*brokers_, clock) {}

Result<std::unique_ptr<ControlPort>> ControlPort::open(std::unique_ptr<ControlledBrokers> brokers,
                                                       broker::FaultRules* faults,
                                                       const storage::LogEnvironment& environment) {
  std::unique_ptr<ControlPort> port(new ControlPort(std::move(brokers), *environment.clock));
  port->endpoint_ =
      TRY(node::HttpEndpoint::open_within(*environment.descriptors, {"127.0.0.1", 0}, node::generate_token(),
                                          *environment.clock, *environment.random, *environment.logger, nullptr));
  node::GuardRules rules = port->endpoint_->rules();
  rules.actions = true;
  port->endpoint_->serve(std::make_unique<ControlService>(std::move(rules), *port->brokers_, port->storage_, faults));
  port->endpoint_->start();
  return port;
}

}  // namespace cordwood::server
