#include "broker/preflight/preflight.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/preflight/directory_survey.h"
#include "broker/preflight/identity_check.h"
#include "broker/preflight/metadata_check.h"
#include "broker/preflight/settings_check.h"
#include "broker/preflight/tiered_storage.h"
#include "broker/preflight/unserved_state.h"
#include "broker/preflight/voter_log.h"
#include "storage/directory_files.h"

namespace cordwood::broker::preflight {
namespace {

// The files of a running broker change while they are read, so any other finding about them could be wrong.
Result<void> require_unlocked(io::FileSystem& fs, const Config& config) {
  for (const io::Path& directory : directories_of(config)) {
    const Result<bool> locked = fs.is_locked(io::join(directory, storage::kLockFile));
    if (!locked || !*locked) continue;
    return Error{Errc::locked,
                 fmt::format("log directory {} is in use by another process (its .lock is held)", directory)};
  }
  return {};
}

}  // namespace

Report examine(io::FileSystem& fs, const Config& config) {
  Report report;
  if (config.log_dirs.empty()) return report;
  Findings& findings = report.findings;
  check_broker_settings(config.given, findings);

  const std::vector<SurveyedDirectory> directories = survey_directories(fs, config);
  const SurveyedDirectory& metadata_dir = *std::ranges::find_if(directories, &SurveyedDirectory::is_metadata_dir);
  std::optional<metadata::LoadedMetadata> loaded = read_metadata(fs, metadata_dir, findings);
  const bool is_ours = check_identity(directories, config.node_id, loaded ? &loaded->image : nullptr, findings);
  report.is_member_directory = loaded && metadata_dir.meta && is_observers_copy(*loaded, metadata_dir.meta->node_id);
  if (config.is_cluster_member) {
    // The local copy of the metadata may be out of date, so ClusterWatch checks the cluster's.
    const std::size_t earlier = findings.size();
    if (is_ours && metadata_dir.meta) {
      if (loaded) check_controller_was_handed_over(*loaded, *metadata_dir.meta, findings);
      if (findings.size() == earlier) reject_voters_log(fs, metadata_dir.path, *metadata_dir.meta, findings);
    }
    if (findings.size() == earlier) advise_fetching_metadata_again(fs, metadata_dir.path, config.node_id, findings);
  } else if (loaded) {
    check_features(*loaded, findings);
    if (is_ours && metadata_dir.meta) check_sole_node(*loaded, *metadata_dir.meta, findings);
    check_stored_settings(config, loaded->image, loaded->directory, findings);
    report_unserved_state(config, loaded->image, loaded->directory, findings);
  }
  if (loaded && loaded->has_records) report.image = std::make_shared<const metadata::Image>(std::move(loaded->image));
  if (!config.is_cluster_member) {
    const TieredTopics unserved = find_unserved_tiered_topics(fs, directories, report.image.get(), config);
    check_tiered_topics(unserved, metadata_dir.path, findings);
  }

  std::ranges::stable_sort(findings, std::greater(), &Finding::impact);
  return report;
}

Result<Report> examine_for_start(storage::LogEnvironment environment, const Config& config) {
  TRY(require_unlocked(*environment.fs, config));
  Report report = examine(*environment.fs, config);
  TRY(reject_at(Impact::stops_broker, report.findings));
  for (const Finding& finding : report.findings) {
    if (finding.impact == Impact::warning) environment.logger->warn("{}", finding.text());
  }
  return report;
}

}  // namespace cordwood::broker::preflight
