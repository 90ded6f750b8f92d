// A simulated machine with a disk. It runs one broker, the controller, or a single node.
//
// No method waits or steps the scheduler, so timers and interceptors may call them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/random.h"
#include "base/result.h"
#include "broker/broker.h"
#include "broker/config.h"
#include "broker/controller_node/controller_node.h"
#include "broker/simulation/journal.h"
#include "broker/simulation/network.h"
#include "broker/simulation/scheduler.h"
#include "io/faulty_file_system.h"
#include "io/memory_file_system.h"

namespace cordwood::broker::simulation {

enum class MachineState : std::uint8_t {
  stopped,
  starting,  // A broker has opened its directories, but the controller has not unfenced it yet.
  running,
  stopping,  // A broker hands over its leaderships, or a process is ending.
};

enum class Crash : std::uint8_t {
  process,    // kill -9: the page cache survives, and peers see their connections close.
  power_cut,  // A random part of the unsynced writes is lost, and peers see only silence until the next start.
};

// The threads of a process that a test can stall. `remote` stands for all pools that call the remote store.
enum class Thread : std::uint8_t { event_loop, timers, io, background, remote };

class Machine {
 public:
  // The machine runs a broker if `config` is that of a cluster member, and otherwise the controller.
  Machine(Scheduler& scheduler, SimulatedNetwork& network, Journal& journal, Config config);
  enum class Program : std::uint8_t { broker, controller };  // A broker that is no cluster member is a single node.
  Machine(Scheduler& scheduler, SimulatedNetwork& network, Journal& journal, Config config, Program program);
  ~Machine();
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  NodeId id() const { return config_.node_id; }
  const std::string& name() const { return name_; }  // "broker1" or "controller"
  protocol::NodeAddress address() const;
  MachineState state() const { return state_; }
  // Whether the present process has reached the state `running`.
  bool has_become_ready() const { return has_become_ready_; }
  std::int64_t starts() const { return starts_; }
  // Why the last process did not start, or ended by itself or with an error.
  const std::optional<Error>& failure() const { return failure_; }

  // Starts a process on a stopped machine. If that fails, now or later, the machine is stopped and has a failure().
  void start();
  // Begins a controlled shutdown. Does nothing unless the machine is starting or running.
  void stop();
  // Ends the process at once. A power cut also affects a stopped machine.
  void crash(Crash kind = Crash::process);
  // Crashes just before the process's `calls`th next change to the disk, which is in the middle of a function.
  void crash_at_disk_write(std::int64_t calls, Crash kind);
  // Replaces the disk of a stopped machine with an empty one.
  void wipe();
  // Like SIGSTOP and SIGCONT. They do nothing on a stopped machine.
  void freeze();
  void thaw();
  bool is_frozen() const;
  // Pauses one thread of the process.
  void stall(Thread thread, DurationMs duration);
  // Applies to this process and to later ones.
  void set_stalls(Stalls stalls);

  // Null unless the machine runs one. Valid until the process ends.
  Broker* broker() const;
  ControllerNode* controller() const;
  // The process reaches the disk through this file system; arm it to make a call fail. Valid until the process ends.
  io::FaultyFileSystem& disk_faults();
  // Valid until the next crash or wipe.
  io::MemFileSystem& disk() { return *disk_; }
  // Changes apply from the next start.
  Config& config() { return config_; }
  Broker::StartOptions& start_options() { return start_options_; }
  Logger& logger() { return logger_; }

 private:
  struct Running;

  Result<void> start_broker(storage::LogEnvironment environment);
  Result<void> start_controller(storage::LogEnvironment environment);
  void listen(Service service);
  void on_ready(const Result<void>& ready);
  void shut_down();
  void fail(Error error);
  // Stops all effects of the process, and keeps the disk as it is at this instant. The process itself may call this.
  void halt(Crash kind);
  void destroy_process();

  Scheduler& scheduler_;
  SimulatedNetwork& network_;
  Journal& journal_;
  Config config_;
  const bool runs_broker_;
  std::string name_;
  Broker::StartOptions start_options_;
  JournalLogger logger_;
  SeededRandom random_;
  Stalls stalls_;
  Process kernel_;
  SimulatedExecutor reaper_;  // destroys a process that has halted itself
  std::unique_ptr<io::MemFileSystem> disk_;
  std::unique_ptr<io::MemFileSystem> disk_at_halt_;
  std::unique_ptr<Running> running_;
  MachineState state_ = MachineState::stopped;
  bool has_become_ready_ = false;
  std::int64_t starts_ = 0;
  std::optional<Error> failure_;
};

}  // namespace cordwood::broker::simulation
