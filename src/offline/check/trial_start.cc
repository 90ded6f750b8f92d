#include "offline/check/trial_start.h"

#include <sys/resource.h>

#include <algorithm>
#include <set>

#include "broker/broker.h"
#include "broker/configs/config_providers.h"
#include "broker/configs/topic_configs.h"
#include "broker/directory_claim.h"
#include "broker/dynamic_settings.h"
#include "broker/preflight/cluster_watch.h"
#include "broker/preflight/settings_check.h"
#include "datadir/remote/tiering_settings.h"
#include "storage/health/replica_health.h"

namespace cordwood::offline {
namespace {

constexpr std::size_t kMaxTrialOpenSegments = 64;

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
      report_(broker::preflight::examine(session.files, config)),
      node_id_(config.node_id) {
  // A member fetches a corrupt or missing metadata log again.
  const Result<bool> is_marked = session.files.exists(io::join(config.log_dirs.front(), storage::kMemberFile));
  if (report_.is_member_directory || (!report_.image && is_marked && *is_marked)) {
    config.is_cluster_member = true;
    report_ = broker::preflight::examine(session.files, config);
    report_.is_member_directory = true;
  }
  if (std::ranges::none_of(report_.findings, &broker::preflight::Finding::rejects_start)) {
    start(session, std::move(config));
  }
}

TrialStart::~TrialStart() = default;

void TrialStart::start(cli::Session& session, broker::Config config) {
  allow_all_descriptors();
  const io::Path first_directory = config.log_dirs.front();
  config.given["log.cleaner.enable"] = "false";
  config.log_initial_task_delay_ms = DurationMs{INT64_MAX};
  config.min_free_bytes = ByteCount{0};
  const auto catalog = report_.image ? report_.image->topic(broker::kRemoteLogMetadataTopic) : nullptr;
  if (catalog && !config.given.contains(kCatalogPartitionsKey)) {
    config.remote_log.metadata_topic_num_partitions = static_cast<std::int32_t>(catalog->partitions.size());
  }

  broker::Broker::StartOptions options;
  options.max_open_segments = kMaxTrialOpenSegments;
  options.serves_clients = false;
  options.resolves_transactions = false;
  options.stop_requested = [&session] { return session.interrupted.load(); };
  options.progress = [this](const storage::LoadProgress&) { lines_until_loaded_ = logger_.lines().size(); };
  const storage::LogEnvironment environment{&overlay_, &clock_, &session.random, &logger_};
  const Result<void> started = [&]() -> Result<void> {
    if (config.is_cluster_member) {
      return load_member_logs(environment, config,
                              {.progress = options.progress, .stop_requested = options.stop_requested});
    }
    broker_ = TRY(broker::Broker::start(environment, std::move(config), std::move(options)));
    return {};
  }();
  if (started) return;
  report_.findings.insert(report_.findings.begin(), {broker::preflight::Impact::stops_broker,
                                                     "start_failed",
                                                     first_directory,
                                                     started.error().message(),
                                                     {},
                                                     started.error().code});
}

Result<void> TrialStart::load_member_logs(const storage::LogEnvironment& environment, const broker::Config& config,
                                          storage::LogManager::LoadCallbacks callbacks) {
  // A member that was stopped during its first fetch has no metadata yet.
  const auto image = report_.image ? report_.image : std::make_shared<const broker::metadata::Image>();
  TRY(broker::preflight::ClusterWatch(environment, config).check_first(*image));
  storage::LogManagerOptions options;
  options.log_dirs = config.log_dirs;
  options.max_open_segments = kMaxTrialOpenSegments;
  options.producer.expiration_ms = broker::producer_id_expiration(config, *image);
  std::unique_ptr<storage::LogManager> logs = TRY(storage::LogManager::open(environment, std::move(options)));
  callbacks.config_of = [config, image](const std::string& topic) {
    return broker::configs::make_log_config(config, *image, topic);
  };
  if (report_.image) {
    callbacks.claim = [us = node_id_, image](const TopicPartition& partition, std::optional<Uuid> topic_id, Uuid) {
      return broker::claim_of(*image, us, partition, topic_id);
    };
  }
  TRY(logs->load(std::move(callbacks)));
  member_logs_ = std::move(logs);
  return {};
}

storage::LogManager* TrialStart::logs() {
  return broker_ ? &broker_->logs() : member_logs_.get();
}

std::string TrialStart::cluster_id() {
  for (const storage::LogDirectory& directory : logs()->directories()) {
    if (directory.meta) return directory.meta->cluster_id;
  }
  return broker_ ? broker_->metadata_source().cluster_id() : std::string();
}

std::vector<std::string> TrialStart::warnings(Phase phase) const {
  std::set<std::string> seen;
  for (const broker::preflight::Finding& finding : findings()) seen.insert("WARN " + finding.text());
  const std::vector<std::string> lines = logger_.lines();
  std::vector<std::string> warnings;
  for (std::size_t i = phase == Phase::after_loading ? lines_until_loaded_ : 0; i < lines.size(); ++i) {
    // The trial has none of the broker's listeners, so it cannot tell whether their settings have an effect.
    if (lines[i].starts_with("WARN dynamic setting 'listener.name.")) continue;
    const bool is_warning = lines[i].starts_with("WARN") || lines[i].starts_with("ERROR");
    if (is_warning && seen.insert(lines[i]).second) warnings.push_back(lines[i]);
  }
  return warnings;
}

}  // namespace cordwood::offline
