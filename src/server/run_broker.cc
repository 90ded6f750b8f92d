#include "server/run_broker.h"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/log.h"
#include "broker/broker.h"
#include "broker/config.h"
#include "broker/preflight/directory_names.h"
#include "node/cluster/cluster_layout.h"
#include "node/http/http_settings.h"
#include "node/node.h"
#include "server/lifecycle/json_logger.h"
#include "server/lifecycle/ready_line.h"
#include "server/lifecycle/setting_warnings.h"
#include "server/lifecycle/start_errors.h"
#include "server/lifecycle/startup_topics.h"
#include "server/cluster/run_cluster.h"
#include "server/process.h"
#include "server/process_run.h"
#include "server/settings/broker_settings.h"

namespace cordwood::server {
namespace {

// Whether a listener overlaps the inspector's default address, which is on loopback or, in a container, on all interfaces.
// A bound socket does not reserve its port until it listens, so the inspector would otherwise take the port from it.
bool needs_default_inspector_port(const broker::Config& config) {
  const auto inspector = net::HttpAddress::parse(config.inspector_listener.value_or(node::HttpEndpoint::kDefaultListener));
  return inspector && std::ranges::any_of(config.listeners, [&](const broker::ListenerAddress& listener) {
           const std::string host = local_host_of(listener);
           const bool is_wildcard = host != listener.host;
           return listener.port == inspector->port &&
                  (is_wildcard || host == "localhost" || host == inspector->host || inspector->host == "0.0.0.0");
         });
}

// One run of a broker, from binding its ports to closing its logs.
class BrokerRun {
 public:
  explicit BrokerRun(ProcessRun& process) : process_(process) {}

  Result<int> run(BrokerSettings settings) {
    TRY(bind(std::move(settings)));
    TRY(broker::preflight::check_new_directory_names(process_.disk(), node_->config(), process_.logger()));
    TRY(reject_backup_directories(process_.disk(), node_->config()));
    TRY(node::reject_cluster_directories(process_.disk(), node_->config()));
    TRY(check_data_directories(node_->config()));
    node_->run_before_serving([this](broker::Broker& broker) -> Result<void> {
      TRY(create_startup_topics(broker, process_.command().topics));
      return wait_for_startup_topics(broker, process_.command().topics, process_.start_options().stop_requested);
    });
    if (auto started = node_->start(process_.start_options()); !started) {
      if (const std::optional<int> code = process_.exit_code_if_interrupted(started.error())) return *code;
      return explain_start_error(started.error());
    }
    // As Kafka: without an orderly stop, since there is nothing left that it could be written to.
    node_->broker().on_fatal([this](const std::string& why) {
      logger_.error("{}; the broker exits", why);
      process_.halt();
    });
    warn_about_replication_factors(node_->broker());

    const std::string token_file = node_->http() == nullptr ? "" : process_.publish_generated_token(node_->config());
    auto control = TRY(process_.open_control_port(ControlledBrokers::of_broker(node_->broker()), node_->config()));
    process_.serve_until_stop_request(process_.prints_json() ? json_ready_line(*node_, control.get(), token_file)
                                                             : ready_line(process_.elapsed(), *node_, token_file));
    control.reset();
    TRY(node_->stop());
    logger_.info("stopped");
    return 0;
  }

 private:
  // The ports before the data: a second broker started by mistake must not touch the first one's directories.
  Result<void> bind(BrokerSettings settings) {
    const storage::LogEnvironment environment = process_.environment(settings.config);
    auto bound = node::Node::bind(environment, std::move(settings.config));
    if (!bound) return explain_listener_error(bound.error());
    node_ = *std::move(bound);

    const bool has_default_inspector = settings.inspector_is_optional || !node_->config().inspector_listener;
    if (has_default_inspector && needs_default_inspector_port(node_->config())) {
      logger_.warn(
          "starting without the inspector and /metrics, because a Kafka listener uses their default port; set "
          "cordwood.inspector.listener to another address");
      return {};
    }
    const auto tls = TRY(node::open_https_context_if_set(node_->config(), {*environment.fs, *environment.clock, logger_}));
    auto http = node::HttpEndpoint::open_configured(node_->config(), *environment.clock, *environment.random, logger_, tls);
    if (!http) {
      const Error error = explain_inspector_error(http.error());
      if (!settings.inspector_is_optional || error.code == Errc::invalid) return error;
      logger_.warn("starting without the inspector: {}", error.message());
    } else if (*http != nullptr) {
      inspector_port_ = (*http)->rules().port;
      node_->serve_http(*std::move(http), process_.inspector_options(nullptr));
    }
    return {};
  }

  // The listeners begin to listen at the end of the start, so a port can turn out to be taken even then.
  Error explain_start_error(const Error& error) const {
    if (error.sys_errno != EADDRINUSE) return explain_directory_error(error);
    const bool is_conflict = std::ranges::any_of(node_->config().listeners,
                                                 [&](const auto& listener) { return inspector_port_ == listener.port; });
    return is_conflict ? explain_port_conflict(error) : explain_listener_error(error);
  }

  ProcessRun& process_;
  Logger& logger_ = process_.logger();
  std::optional<std::uint16_t> inspector_port_;
  std::unique_ptr<node::Node> node_;
};

Result<int> run_with_logger(const RunBroker& command, Clock& clock, MonotonicNs began, Logger& logger) {
  ProcessRun process(command, clock, began, logger);
  Result<BrokerSettings> settings = process.load_settings();
  if (!settings) {
    if (const std::optional<int> code = process.exit_code_if_interrupted(settings.error())) return *code;
    return settings.error();
  }
  return command.brokers ? run_cluster(process, *settings) : BrokerRun(process).run(*std::move(settings));
}

}  // namespace

Result<int> run_broker(const RunBroker& command, Clock& clock, MonotonicNs began) {
  take_over_signals();
  raise_open_files_limit();
  shrink_thread_stacks_if_limited();
  if (command.log_format == LogFormat::text) {
    StderrLogger logger(clock);
    return run_with_logger(command, clock, began, logger);
  }
  JsonLogger logger(clock);
  const Result<int> code = run_with_logger(command, clock, began, logger);
  if (code) return *code;
  logger.error("{}", code.error().message());
  return 1;
}

}  // namespace cordwood::server
