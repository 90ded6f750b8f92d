#include "server/run_broker.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/log.h"
#include "base/random.h"
#include "broker/broker.h"
#include "broker/config.h"
#include "inspector/broker_inspector.h"
#include "io/file_system.h"
#include "node/node.h"
#include "server/lifecycle/json_logger.h"
#include "server/lifecycle/parent_watch.h"
#include "server/lifecycle/ready_line.h"
#include "server/lifecycle/service_notify.h"
#include "server/lifecycle/setting_warnings.h"
#include "server/lifecycle/start_errors.h"
#include "server/lifecycle/startup_topics.h"
#include "server/lifecycle/temporary_directory.h"
#include "server/lifecycle/unsynced_file_system.h"
#include "server/process.h"
#include "server/settings/broker_settings.h"
#include "server/settings/kafka_variables.h"
#include "storage/manager/log_manager.h"

namespace cordwood::server {
namespace {

// A partition that recovers for longer than this no longer keeps the others waiting.
constexpr DurationMs kLoadingGrace{2'000};

void show_loading_progress(const storage::LoadProgress& progress) {
  // Nobody needs to see what is over in a moment. A line of its own comes over it when all is done.
  if (progress.elapsed < to_ns({500})) return;
  std::fprintf(stderr, "\r\x1b[Kloading %s\r", progress.to_string().c_str());
  if (progress.logs_done == progress.logs_total) std::fputs("\x1b[K", stderr);
}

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

// One run of a broker, from reading its settings to removing its temporary directory.
class BrokerRun {
 public:
  BrokerRun(const RunBroker& command, Clock& clock, MonotonicNs began, Logger& logger)
      : command_(command),
        clock_(clock),
        began_(began),
        logger_(logger),
        parent_(command.ephemeral ? std::make_unique<ParentWatch>() : nullptr) {}

  Result<int> run() {
    BrokerSettings settings = TRY(load_settings());
    TRY(bind(std::move(settings)));
    TRY(reject_backup_directories(disk_, node_->config()));
    TRY(check_data_directories(node_->config()));
    if (auto started = node_->start(start_options()); !started) {
      if (started.error().code != Errc::closed || !is_stop_requested()) return explain_start_error(started.error());
      const std::optional<int> number = wait_for_stop_request();
      logger_.info("{}: {}", stop_reason(number), started.error().message());
      return number ? 128 + *number : 0;
    }
    // As Kafka: without an orderly stop, since there is nothing left that it could be written to.
    node_->broker().on_fatal([this](const std::string& why) {
      logger_.error("{}; the broker exits", why);
      if (temporary_) temporary_->remove();
      halt();
    });
    TRY(create_startup_topics(node_->broker(), command_.topics));
    warn_about_replication_factors(node_->broker());

    // An orphan cannot always be recognized by its parent, but then nobody reads its output.
    const bool is_abandoned = !print_ready_line() && command_.ephemeral;
    if (!is_abandoned) notify("READY=1");
    logger_.info("{}: stopping", stop_reason(is_abandoned ? std::nullopt : wait_for_stop_request()));
    notify("STOPPING=1");
    TRY(node_->stop());
    logger_.info("stopped");
    return 0;
  }

 private:
  Result<BrokerSettings> load_settings() {
    std::optional<io::Path> directory;
    if (needs_temporary_directory(command_)) {
      const std::string parent = find_variable(variables_, "TMPDIR").value_or("");
      temporary_ = TRY(TemporaryDirectory::create(parent.empty() ? "/tmp" : parent));
      directory = temporary_->path();
    }
    BrokerSettings settings = TRY(load_broker_settings(command_, {disk_, variables_}, directory, logger_));
    if (command_.properties_file.empty()) apply_log_level(variables_, logger_);
    return settings;
  }

  // The ports before the data: a second broker started by mistake must not touch the first one's directories.
  Result<void> bind(BrokerSettings settings) {
    const bool is_disposable = temporary_ && settings.config.metadata_log_dir.empty();
    io::FileSystem* files = is_disposable ? static_cast<io::FileSystem*>(&unsynced_disk_) : &disk_;
    auto bound = node::Node::bind({files, &clock_, &random_, &logger_}, std::move(settings.config));
    if (!bound) return explain_listener_error(bound.error());
    node_ = *std::move(bound);

    const bool has_default_inspector = settings.inspector_is_optional || !node_->config().inspector_listener;
    if (has_default_inspector && needs_default_inspector_port(node_->config())) {
      logger_.warn(
          "starting without the inspector and /metrics, because a Kafka listener uses their default port; set "
          "cordwood.inspector.listener to another address");
      return {};
    }
    auto http = node::HttpEndpoint::open_configured(node_->config(), clock_, random_, logger_);
    if (!http) {
      const Error error = explain_inspector_error(http.error());
      if (!settings.inspector_is_optional || error.code == Errc::invalid) return error;
      logger_.warn("starting without the inspector: {}", error.message());
    } else if (*http != nullptr) {
      inspector_port_ = (*http)->rules().port;
      node::MonitoringOptions monitoring;
      monitoring.version = version_text();
      monitoring.started = clock_.now() - DurationMs{(clock_.monotonic() - began_).value / 1'000'000};
      monitoring.make_service = [this](node::ServiceContext context) {
        return inspector::make_broker_inspector(std::move(context), clock_, random_);
      };
      node_->serve_http(*std::move(http), std::move(monitoring));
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

  broker::Broker::StartOptions start_options() const {
    broker::Broker::StartOptions options;
    options.loading_grace = kLoadingGrace;
    options.stop_requested = [this] { return is_stop_requested(); };
    options.max_open_segments = segments_that_may_be_open();
    if (command_.log_format == LogFormat::text && ::isatty(STDERR_FILENO) == 1) options.progress = show_loading_progress;
    return options;
  }

  // Returns false if standard output is a pipe without a reader.
  bool print_ready_line() {
    const bool is_for_programs = command_.ephemeral || command_.log_format == LogFormat::json;
    const std::string line = is_for_programs ? json_ready_line(*node_) : ready_line(clock_.monotonic() - began_, *node_);
    return (std::fputs(line.c_str(), stdout) != EOF && std::fflush(stdout) == 0) || errno != EPIPE;
  }

  void notify(std::string_view state) {
    const std::string socket = find_variable(variables_, "NOTIFY_SOCKET").value_or("");
    if (socket.empty()) return;
    if (const Result<void> sent = notify_service_manager(socket, state); !sent) {
      logger_.warn("the service manager was not notified of {}: {}", state, sent.error().message());
    }
  }

  bool is_stop_requested() const { return stop_signal_is_pending() || (parent_ && parent_->has_exited()); }

  // Returns the signal, or nullopt if the parent has exited.
  std::optional<int> wait_for_stop_request() {
    const std::optional<int> number = wait_for_stop_signal(parent_.get());
    // Ctrl-C and a test fixture often both send a signal, and the second one must not leave the directory behind.
    if (!temporary_ && number) end_on_next_stop_signal();
    return number;
  }

  static const char* stop_reason(std::optional<int> number) {
    return number ? signal_name(*number) : "the parent process has exited";
  }

  const RunBroker& command_;
  Clock& clock_;
  const MonotonicNs began_;
  Logger& logger_;
  const std::unique_ptr<ParentWatch> parent_;  // null unless ephemeral
  const Variables variables_ = own_variables();
  SystemRandom random_;
  io::PosixFileSystem disk_;
  UnsyncedFileSystem unsynced_disk_{disk_};
  std::unique_ptr<TemporaryDirectory> temporary_;
  std::optional<std::uint16_t> inspector_port_;
  std::unique_ptr<node::Node> node_;  // last, because it uses the members above until it is destroyed
};

}  // namespace

Result<int> run_broker(const RunBroker& command, Clock& clock, MonotonicNs began) {
  take_over_signals();
  raise_open_files_limit();
  if (command.log_format == LogFormat::text) {
    StderrLogger logger(clock);
    return BrokerRun(command, clock, began, logger).run();
  }
  JsonLogger logger(clock);
  const Result<int> code = BrokerRun(command, clock, began, logger).run();
  if (code) return *code;
  logger.error("{}", code.error().message());
  return 1;
}

}  // namespace cordwood::server
