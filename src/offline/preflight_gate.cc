#include "offline/preflight_gate.h"

#include "broker/preflight/preflight.h"
#include "datadir/broker_directories.h"

namespace cordwood::offline {
namespace {

Result<void> reject_findings(io::FileSystem& fs, broker::Config config, broker::preflight::Impact threshold) {
  // The tools keep a tiered log intact without its store.
  config.remote_log.is_enabled = true;
  return broker::preflight::reject_at(threshold, broker::preflight::examine(fs, config).findings);
}

}  // namespace

Result<void> require_safe_change(io::FileSystem& fs, const DataDirectory& data) {
  return reject_findings(fs, config_for_directories(fs, data.paths(), data.config),
                         broker::preflight::Impact::stops_all);
}

Result<void> require_safe_change(cli::Session& session, std::string_view command, std::span<const io::Path> log_dirs,
                                 const std::optional<std::string>& config_file) {
  broker::Config settings;
  if (config_file) settings = TRY(read_log_settings(session.files, *config_file));
  for (const std::vector<io::Path>& directories : group_by_broker(session.files, log_dirs)) {
    Result<void> safe = reject_findings(session.files, config_for_directories(session.files, directories, settings),
                                        broker::preflight::Impact::stops_all);
    if (safe) continue;
    if (command != "repair") return safe;
    return Error{safe.error().code, safe.error().what + " `cordwood repair --output` repairs a copy instead."};
  }
  return {};
}

Result<void> require_safe_metadata_change(cli::Session& session, const DataDirectory& data) {
  return reject_findings(session.files, config_for_directories(session.files, data.paths(), data.config),
                         broker::preflight::Impact::stops_broker);
}

}  // namespace cordwood::offline
