// Runs the preflight check and the real Broker::start() with all changes kept in memory, for `verify` and
// `explain start`. The broker has no listener, and neither cleans logs nor applies retention. Its settings come from
// read_log_settings() and name no remote store, so it opens none.
//
// A cluster member cannot start without its controller, which a tool must not contact. For a member's directory, the
// trial therefore only loads the logs, and judges them by the local copy of the metadata.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "broker/config.h"
#include "broker/preflight/preflight.h"
#include "command/session.h"
#include "datadir/session_clock.h"
#include "io/overlay_file_system.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker {
class Broker;
}

namespace cordwood::offline {

// Returns what a start would reject or warn about in a server.properties, apart from the directories that it names.
// Fails if the file cannot be read.
Result<broker::preflight::Findings> check_config_file(io::FileSystem& fs, const std::string& path);

// Thread safety: use it from one thread.
class TrialStart {
 public:
  // `session` must outlive this object.
  TrialStart(cli::Session& session, broker::Config config);
  ~TrialStart();

  // The findings of the preflight check, preceded by one of kind "start_failed" if the start failed after the check.
  const broker::preflight::Findings& findings() const { return report_.findings; }

  // The metadata before the start. Null if there is no usable metadata log.
  const broker::metadata::Image* image() const { return report_.image.get(); }

  bool is_cluster_member() const { return report_.is_member_directory; }

  // The loaded logs, or null if the start was rejected or failed.
  storage::LogManager* logs();
  // These two require logs().
  NodeId node_id() const { return node_id_; }
  std::string cluster_id();

  enum class Phase {
    whole_start,
    after_loading,  // Leaves out the recovery of logs. What remains concerns partitions, transactions and groups.
  };
  // Returns the distinct WARN and ERROR lines that the start logged, except those that repeat findings().
  std::vector<std::string> warnings(Phase phase) const;

 private:
  void start(cli::Session& session, broker::Config config);
  Result<void> load_member_logs(const storage::LogEnvironment& environment, const broker::Config& config,
                                storage::LogManager::LoadCallbacks callbacks);

  SessionClock clock_;
  io::OverlayFileSystem overlay_;
  MemoryLogger logger_;
  broker::preflight::Report report_;
  std::size_t lines_until_loaded_ = 0;
  NodeId node_id_;
  // Last, because they use the members above. At most one is set.
  std::unique_ptr<broker::Broker> broker_;
  std::unique_ptr<storage::LogManager> member_logs_;
};

}  // namespace cordwood::offline
