#include "offline/preflight_gate.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/preflight/preflight.h"
#include "broker/preflight/tiered_storage.h"
#include "datadir/broker_directories.h"

namespace cordwood::offline {
namespace {

Result<void> reject_findings(io::FileSystem& fs, const broker::Config& config, broker::preflight::Impact threshold) {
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

Result<void> require_complete_partitions(cli::Session& session, std::span<const io::Path> partition_dirs,
                                         std::span<const io::Path> related_dirs) {
  namespace preflight = broker::preflight;
  io::FileSystem& fs = session.files;
  std::vector<io::Path> log_dirs(related_dirs.begin(), related_dirs.end());
  for (const io::Path& partition_dir : partition_dirs) {
    if (io::Path parent(io::parent_of(partition_dir)); std::ranges::count(log_dirs, parent) == 0) {
      log_dirs.push_back(std::move(parent));
    }
  }
  std::set<std::string> incomplete;
  for (const std::vector<io::Path>& directories : group_by_broker(fs, log_dirs)) {
    const broker::Config config = config_for_directories(fs, directories, {});
    const preflight::TieredTopics tiered = preflight::find_tiered_topics(fs, preflight::survey_directories(fs, config),
                                                                         preflight::examine(fs, config).image.get());
    for (const io::Path& partition_dir : partition_dirs) {
      const auto name = storage::parse_partition_directory(io::file_name(partition_dir));
      if (name && std::ranges::count(directories, io::parent_of(partition_dir)) > 0 &&
          tiered.contains(name->partition.topic)) {
        incomplete.insert(partition_dir);
      }
    }
  }
  if (incomplete.empty()) return {};
  return Error{Errc::unsupported,
               fmt::format("{}: the topic uses tiered storage, so its older records may not be in this directory. Copy "
                           "the topic with Kafka. To take only the local records, copy the partition directories to "
                           "an empty directory and run `cordwood import` on the copies.",
                           preflight::list_of(std::vector(incomplete.begin(), incomplete.end())))};
}

}  // namespace cordwood::offline
