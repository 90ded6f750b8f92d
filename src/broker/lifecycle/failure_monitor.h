// Reacts to failed log directories, and reports the failures after which a broker cannot go on.
//
// Thread safety: safe for all threads. No callback runs under its lock.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "base/mutex.h"
#include "base/uuid.h"

namespace cordwood::broker {

class Broker;
class Role;

class FailureMonitor {
 public:
  // Behaves as Broker::on_fatal(). If the broker has already failed, `stop` is called at once.
  void on_fatal(const std::function<void(const std::string& why)>& stop);
  // Calls the function that was given to on_fatal(). Only the first call has an effect.
  void stop_for_good(const std::string& why);

  // Takes the partitions of each newly failed directory out of service and tells `role`. Fails the role if no log
  // directory is left, or if the failed one holds the metadata log.
  void notice_failed_directories(Broker& broker, Role& role);

 private:
  Mutex mu_;
  std::set<Uuid> noticed_directories_ GUARDED_BY(mu_);
  std::function<void(const std::string&)> stop_ GUARDED_BY(mu_);
  std::optional<std::string> fatal_reason_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
