#include "server/process_run.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <utility>

#include "base/resources/descriptor_budget.h"
#include "broker/pipeline/faults/fault_rules.h"
#include "inspector/broker_inspector.h"
#include "inspector/contents/schema_settings.h"
#include "node/cluster/internal_login.h"
#include "node/http/http_settings.h"
#include "server/lifecycle/service_notify.h"
#include "server/prepared/prepared_data.h"
#include "server/process.h"
#include "server/settings/container_defaults.h"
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

const char* stop_reason(std::optional<int> signal_number) {
  return signal_number ? signal_name(*signal_number) : "the parent process has exited";
}

bool needs_generated_token(const broker::Config& config, const RunBroker& command) {
  if (config.inspector_token || config.inspector_listener == "") return false;
  return command.brokers ? node::is_security_configured(config) : node::is_secured_broker(config);
}

}  // namespace

ProcessRun::ProcessRun(const RunBroker& command, Clock& clock, MonotonicNs began, Logger& logger)
    : command_(command),
      clock_(clock),
      began_(began),
      logger_(logger),
      parent_(command.ephemeral ? std::make_unique<ParentWatch>() : nullptr),
      faults_(command.faults ? std::make_shared<broker::FaultRules>() : nullptr) {}

Result<BrokerSettings> ProcessRun::load_settings() {
  std::optional<io::Path> directory;
  if (needs_temporary_directory(command_)) {
    const std::string parent = find_variable(variables_, "TMPDIR").value_or("");
    temporary_ = TRY(TemporaryDirectory::create(parent.empty() ? "/tmp" : parent));
    directory = temporary_->path();
  }
  std::optional<PreparedData> prepared;
  if (command_.from_dir) {
    const offline::CopyEnvironment copying{unsynced_disk_, clock_, random_, logger_,
                                           [this] { return is_stop_requested(); }};
    prepared.emplace(TRY(PreparedData::copy(command_, *directory, copying)));
  }
  const SettingSources sources{.files = disk_, .variables = variables_, .prepared = prepared ? &*prepared : nullptr};
  BrokerSettings settings = TRY(load_broker_settings(command_, sources, directory, logger_));
  if (prepared) object_store_ = TRY(prepared->isolate(settings.config));
  if (command_.properties_file.empty()) apply_log_level(variables_, logger_);
  if (settings.config.inspector_listener != "") {
    schema_settings_ = TRY(inspector::read_schema_settings(settings.config, {disk_, clock_, logger_}));
  }
  if (needs_generated_token(settings.config, command_)) {
    generated_token_ = node::generate_token();
    settings.config.inspector_token = generated_token_;
    for (auto& [id, config] : settings.own_configs) config.inspector_token = generated_token_;
  }
  return settings;
}

std::string ProcessRun::publish_generated_token(const broker::Config& config) {
  if (!generated_token_) return {};
  // The broker can run with any directory offline except the one that holds its metadata.
  const std::string& directory = config.metadata_log_dir.empty() ? config.log_dirs.front() : config.metadata_log_dir;
  Result<std::unique_ptr<TokenFile>> file = TokenFile::create(directory, *generated_token_);
  if (!file) {
    logger_.warn(
        "the inspector stays locked, because its generated token cannot be saved: {}; set cordwood.inspector.token",
        file.error().message());
    return {};
  }
  token_file_ = *std::move(file);
  return token_file_->path();
}

storage::LogEnvironment ProcessRun::environment(const broker::Config& config) {
  const bool is_disposable = temporary_ && (config.metadata_log_dir.empty() || command_.from_dir);
  io::FileSystem* files = is_disposable ? static_cast<io::FileSystem*>(&unsynced_disk_) : &disk_;
  storage::LogEnvironment environment{files, &clock_, &random_, &logger_};
  environment.descriptors =
      std::make_shared<DescriptorBudget>(DescriptorBudget::for_process(command_.brokers.value_or(1)));
  return environment;
}

broker::Broker::StartOptions ProcessRun::start_options() const {
  broker::Broker::StartOptions options;
  options.loading_grace = kLoadingGrace;
  options.faults = faults_;
  options.object_store = object_store_;
  options.stop_requested = [this] { return is_stop_requested(); };
  options.max_open_segments = DescriptorBudget::for_process(command_.brokers.value_or(1)).segment_files();
  const bool is_watched = command_.log_format == LogFormat::text && ::isatty(STDERR_FILENO) == 1;
  if (is_watched && !command_.brokers) options.progress = show_loading_progress;
  return options;
}

Result<std::unique_ptr<ControlPort>> ProcessRun::open_control_port(std::unique_ptr<ControlledBrokers> brokers,
                                                                   const broker::Config& config) {
  if (!command_.ephemeral) return std::unique_ptr<ControlPort>();
  return ControlPort::open(std::move(brokers), faults_.get(), environment(config));
}

node::MonitoringOptions ProcessRun::inspector_options(node::ClusterControl* cluster) {
  node::MonitoringOptions monitoring;
  monitoring.version = version_text();
  monitoring.started = clock_.now() - DurationMs{elapsed().value / 1'000'000};
  monitoring.make_service = [this, cluster](node::ServiceContext context) {
    context.cluster = cluster;
    return inspector::make_broker_inspector(std::move(context), clock_, random_, schema_settings_);
  };
  return monitoring;
}

std::optional<int> ProcessRun::exit_code_if_interrupted(const Error& start_error) {
  if (start_error.code != Errc::closed || !is_stop_requested()) return std::nullopt;
  const std::optional<int> number = wait_for_stop_request();
  logger_.info("{}: {}", stop_reason(number), start_error.message());
  return number ? 128 + *number : 0;
}

void ProcessRun::serve_until_stop_request(const std::string& ready_line) {
  const bool is_read = (std::fputs(ready_line.c_str(), stdout) != EOF && std::fflush(stdout) == 0) || errno != EPIPE;
  // An orphan cannot always be recognized by its parent, but then nobody reads its output.
  const bool is_abandoned = !is_read && command_.ephemeral;
  if (!is_abandoned) notify("READY=1");
  if (is_in_container(variables_)) log_kafka_ready_phrases(logger_);
  logger_.info("{}: stopping", stop_reason(is_abandoned ? std::nullopt : wait_for_stop_request()));
  notify("STOPPING=1");
  // Before the directory is unlocked, because the next broker writes the same file.
  token_file_.reset();
}

void ProcessRun::halt() {
  if (temporary_) temporary_->remove();
  server::halt();
}

void ProcessRun::notify(std::string_view state) {
  const std::string socket = find_variable(variables_, "NOTIFY_SOCKET").value_or("");
  if (socket.empty()) return;
  if (const Result<void> sent = notify_service_manager(socket, state); !sent) {
    logger_.warn("the service manager was not notified of {}: {}", state, sent.error().message());
  }
}

bool ProcessRun::is_stop_requested() const {
  return stop_signal_is_pending() || (parent_ && parent_->has_exited());
}

std::optional<int> ProcessRun::wait_for_stop_request() {
  const std::optional<int> number = wait_for_stop_signal(parent_.get());
  // Ctrl-C and a test fixture often both send a signal, and the second one must not leave the directory behind.
  if (!temporary_ && number) end_on_next_stop_signal();
  return number;
}

}  // namespace cordwood::server
