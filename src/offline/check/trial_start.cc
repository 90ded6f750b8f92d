#include "offline/check/trial_start.h"

#include <sys/resource.h>

#include <algorithm>
#include <set>

#include "broker/broker.h"
#include "broker/configs/config_providers.h"
#include "broker/preflight/settings_check.h"

namespace cordwood::offline {
namespace {

// A trial start gets as many descriptors as a broker does.
void allow_all_descriptors() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace

Result<broker::preflight::Findings> check_config_file(io::FileSystem& fs, const std::string& path) {
  using broker::preflight::Impact;
  const ByteVector text = TRY(io::read_file(fs, path));
  broker::preflight::Findings findings;
  MemoryLogger logger;
  const Result<broker::Config> config = [&]() -> Result<broker::Config> {
    std::vector<broker::Setting> settings = TRY(broker::read_settings(as_text(text), path));
    TRY(broker::configs::resolve_placeholders(settings, {fs, broker::configs::process_variable}));
    return broker::Config::from_settings(settings, logger);
  }();
  if (!config) {
    findings.push_back(
        {Impact::stops_broker, "configuration", path, config.error().message(), {}, config.error().code});
    return findings;
  }
  broker::preflight::check_broker_settings(config->given, findings);
  for (const std::string& line : logger.lines()) {
    findings.push_back({Impact::warning, "configuration", path, line.substr(line.find(' ') + 1)});
  }
  for (broker::preflight::Finding& finding : findings) finding.path = path;
  return findings;
}

TrialStart::TrialStart(cli::Session& session, broker::Config config)
    : clock_(session.clock),
      overlay_(session.files, clock_),
      report_(broker::preflight::examine(session.files, config)) {
  if (std::ranges::none_of(report_.findings, &broker::preflight::Finding::rejects_start)) {
    start(session, std::move(config));
  }
}

TrialStart::~TrialStart() = default;

void TrialStart::start(cli::Session& session, broker::Config config) {
  constexpr std::size_t kMaxOpenSegments = 64;
  allow_all_descriptors();
  const io::Path first_directory = config.log_dirs.front();
  config.given["log.cleaner.enable"] = "false";
  config.log_initial_task_delay_ms = DurationMs{INT64_MAX};
  config.min_free_bytes = ByteCount{0};

  broker::Broker::StartOptions options;
  options.max_open_segments = kMaxOpenSegments;
  options.stop_requested = [&session] { return session.interrupted.load(); };
  options.progress = [this](const storage::LoadProgress&) { lines_until_loaded_ = logger_.lines().size(); };
  auto started =
      broker::Broker::start({&overlay_, &clock_, &session.random, &logger_}, std::move(config), std::move(options));
  if (started) {
    broker_ = *std::move(started);
    return;
  }
  report_.findings.insert(report_.findings.begin(), {broker::preflight::Impact::stops_broker,
                                                     "start_failed",
                                                     first_directory,
                                                     started.error().message(),
                                                     {},
                                                     started.error().code});
}

std::vector<std::string> TrialStart::warnings(Phase phase) const {
  std::set<std::string> seen;
  for (const broker::preflight::Finding& finding : findings()) seen.insert("WARN " + finding.text());
  const std::vector<std::string> lines = logger_.lines();
  std::vector<std::string> warnings;
  for (std::size_t i = phase == Phase::after_loading ? lines_until_loaded_ : 0; i < lines.size(); ++i) {
    const bool is_warning = lines[i].starts_with("WARN") || lines[i].starts_with("ERROR");
    if (is_warning && seen.insert(lines[i]).second) warnings.push_back(lines[i]);
  }
  return warnings;
}

}  // namespace cordwood::offline
