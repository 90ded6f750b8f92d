// The broker behind a Store, with everything that it borrows.
//
// A Store without listeners is a whole broker too. A directory of bare logs would have no metadata, so it could not
// keep topic settings, and a broker that opened it later would set its partitions aside as strays.
#pragma once

#include <atomic>
#include <filesystem>
#include <memory>
#include <shared_mutex>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "base/result.h"
#include "broker/broker.h"
#include "cordwood/cordwood.h"
#include "io/file_system.h"
#include "node/node.h"

namespace cordwood::embedding {

// Thread safety: safe for all threads.
class Engine {
 public:
  enum class Listeners : std::uint8_t { none, bound };

  // Keeps the broker open while it exists. A thread must not hold two, or call close() while it holds one.
  struct Lease {
    std::shared_lock<std::shared_mutex> lock;
    broker::Broker& broker;
  };

  static Result<std::shared_ptr<Engine>> open(const std::filesystem::path& directory, const StoreOptions& options,
                                              Listeners listeners);
  ~Engine();
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  // Fails with Errc::closed once close() has been called.
  Result<Lease> lease();
  Result<void> close();

  // Empty with Listeners::none.
  const std::string& bootstrap_servers() const { return bootstrap_servers_; }

 private:
  Engine(std::string directory, Logger* logger);
  Result<void> start(const Settings& settings, Listeners listeners);

  const std::string directory_;
  SystemClock clock_;
  SystemRandom random_;
  StderrLogger default_logger_{clock_};
  Logger& logger_;
  io::PosixFileSystem files_;
  std::string bootstrap_servers_;

  // Set before close() waits for the lock, so that a stream of new leases cannot starve it.
  std::atomic<bool> is_closing_ = false;
  // Leases share it, and close() takes it alone. One of the two pointers is set until then.
  std::shared_mutex mu_;
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<broker::Broker> broker_;
};

}  // namespace cordwood::embedding
