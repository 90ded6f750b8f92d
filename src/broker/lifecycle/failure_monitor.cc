#include "broker/lifecycle/failure_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "broker/broker.h"
#include "broker/lifecycle/role.h"

namespace cordwood::broker {
namespace {

std::optional<std::string> why_directories_do_not_suffice(const std::vector<storage::LogDirectory>& directories,
                                                          const io::Path& metadata_dir) {
  if (std::ranges::all_of(directories, [](const auto& directory) { return directory.offline.has_value(); })) {
    return "all log directories have failed";
  }
  const auto holder = std::ranges::find(directories, metadata_dir, &storage::LogDirectory::path);
  if (holder == directories.end() || !holder->offline) return std::nullopt;
  return fmt::format("the log directory {}, which holds the metadata log, has failed", metadata_dir);
}

}  // namespace

void FailureMonitor::on_fatal(const std::function<void(const std::string& why)>& stop) {
  std::optional<std::string> reason;
  {
    const MutexLock lock(mu_);
    reason = fatal_reason_;
    stop_ = stop;
  }
  if (reason) stop(*reason);
}

void FailureMonitor::stop_for_good(const std::string& why) {
  std::function<void(const std::string&)> stop;
  {
    const MutexLock lock(mu_);
    if (fatal_reason_) return;
    fatal_reason_ = why;
    stop = stop_;
  }
  if (stop) stop(why);
}

void FailureMonitor::notice_failed_directories(Broker& broker, Role& role) {
  const std::vector<storage::LogDirectory>& directories = broker.logs().directories();
  if (const auto why = why_directories_do_not_suffice(directories, role.metadata_source().metadata_dir())) {
    role.fail({Errc::io, *why});
  }
  for (const storage::LogDirectory& directory : directories) {
    if (!directory.offline) continue;
    {
      const MutexLock lock(mu_);
      if (!noticed_directories_.insert(directory.id).second) continue;
    }
    for (const auto& partition : broker.partitions().all()) {
      if (io::parent_of(partition->log()->directory()) == directory.path) partition->lose_log();
    }
    role.directory_failed(directory.id);
  }
}

}  // namespace cordwood::broker
