#include "broker/simulation/machine.h"

#include <utility>

#include "base/check.h"

namespace cordwood::broker::simulation {

// One process. The members are destroyed in reverse order, so the broker's loops end before the process does.
struct Machine::Running {
  explicit Running(Machine& machine)
      : process(machine.scheduler_, machine.name_),
        files(*machine.disk_),
        network(machine.network_, process, machine.id()) {
    process.set_stalls(machine.stalls_);
  }

  ~Running() {
    process.kill();
    listener.reset();
    process.discard_functions();
    broker.reset();
    controller.reset();
    process.discard_functions();
  }

  Process process;
  io::FaultyFileSystem files;
  NetworkInterface network;
  SimulatedExecutor main{process, "main"};
  SimulatedExecutor event_loop{process, "event loop"};
  SimulatedExecutor timers{process, "timers"};
  SimulatedExecutor io{process, "io"};
  SimulatedExecutor background{process, "background"};
  SimulatedExecutor remote{process, "remote"};
  std::unique_ptr<Broker> broker;
  std::unique_ptr<ControllerNode> controller;
  std::optional<Listener> listener;
};

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature is part of a release.
Machine::Machine(Scheduler& scheduler, SimulatedNetwork& network, Journal& journal, Config config)
    : Machine(scheduler, network, journal, config, config.is_cluster_member ? Program::broker : Program::controller) {}

Machine::Machine(Scheduler& scheduler, SimulatedNetwork& network, Journal& journal, Config config, Program program)
    : scheduler_(scheduler),
      network_(network),
      journal_(journal),
      config_(std::move(config)),
      runs_broker_(program == Program::broker),
      name_(runs_broker_ ? fmt::format("broker{}", config_.node_id) : "controller"),
      logger_(journal, name_),
      random_(scheduler.random().next()),
      kernel_(scheduler, name_),
      reaper_(kernel_, "kernel"),
      disk_(std::make_unique<io::MemFileSystem>(&scheduler)) {
  network_.add_host(address(), id());
}

Machine::~Machine() {
  network_.close_sockets(id(), Closing::silent);
  if (running_ != nullptr) running_->files.before_each_call(nullptr);
}

protocol::NodeAddress Machine::address() const {
  const ListenerAddress& listener = runs_broker_ ? config_.listeners.front() : config_.controller_listener;
  return {listener.host, listener.port};
}

void Machine::start() {
  CHECK(state_ == MachineState::stopped, "{} is stopped before it starts", name_);
  journal_.note("start " + name_);
  ++starts_;
  failure_.reset();
  state_ = MachineState::starting;
  network_.links().set_powered(id(), true);
  running_ = std::make_unique<Running>(*this);
  const storage::LogEnvironment environment{&running_->files, &scheduler_, &random_, &logger_};
  const Result<void> started = runs_broker_ ? start_broker(environment) : start_controller(environment);
  if (started) return;
  fail(started.error());
  crash();
}

Result<void> Machine::start_broker(storage::LogEnvironment environment) {
  Running& running = *running_;
  Broker::StartOptions options = start_options_;
  options.timer_executor = &running.timers;
  options.io_executor = &running.io;
  options.background_executor = &running.background;
  options.remote_executor = &running.remote;
  options.network = &running.network;
  running.broker = TRY(Broker::start(std::move(environment), config_, std::move(options)));
  Broker& broker = *running.broker;
  listen({.handle = [&broker](protocol::Request request) { broker.handle(std::move(request)); },
          .disconnected = [&broker](const protocol::Peer& peer) { broker.disconnected(peer); }});
  broker.on_fatal([this, &running](const std::string& why) {
    if (running.process.is_killed()) return;
    fail({Errc::io, why});
    halt(Crash::process);
  });
  broker.when_ready(
      [this, &running](const Result<void>& ready) { running.main.post([this, ready] { on_ready(ready); }); });
  return {};
}

Result<void> Machine::start_controller(storage::LogEnvironment environment) {
  running_->controller = TRY(ControllerNode::open(std::move(environment), running_->background, config_));
  ControllerNode& controller = *running_->controller;
  listen({.handle = [&controller](protocol::Request request) { controller.handle(std::move(request)); },
          .disconnected = [&controller](const protocol::Peer& peer) { controller.disconnected(peer); }});
  on_ready({});
  return {};
}

void Machine::listen(Service service) {
  protocol::Peer local;
  local.listener_name = runs_broker_ ? config_.listeners.front().name : config_.controller_listener.name;
  local.local_host = address().host;
  local.local_port = address().port;
  running_->listener.emplace(running_->event_loop, logger_, std::move(local), std::move(service));
  network_.listen(id(), *running_->listener);
}

void Machine::on_ready(const Result<void>& ready) {
  if (state_ != MachineState::starting) return;
  if (!ready) {
    fail(ready.error());
    return shut_down();
  }
  state_ = MachineState::running;
  has_become_ready_ = true;
  running_->listener->set_serving(true);
}

void Machine::stop() {
  if (state_ != MachineState::starting && state_ != MachineState::running) return;
  journal_.note("stop " + name_);
  state_ = MachineState::stopping;
  Running& running = *running_;
  running.main.post([this, &running] {
    if (running.broker == nullptr) return shut_down();
    running.broker->hand_over([this, &running] { running.main.post([this] { shut_down(); }); });
  });
}

void Machine::shut_down() {
  Running& running = *running_;
  state_ = MachineState::stopping;
  running.listener->set_serving(false);
  const Result<void> closed = running.broker != nullptr ? running.broker->shut_down() : running.controller->shut_down();
  if (running.process.is_killed()) return;
  if (!closed) fail(closed.error());
  for (SimulatedExecutor* executor : {&running.timers, &running.io, &running.background, &running.remote})
    executor->stop();
  // The responses that the shutdown gave are ahead of this function in the loop's queue.
  running.event_loop.post([this, &running] {
    running.listener->disconnect_all();
    journal_.note(name_ + " has stopped");
    halt(Crash::process);
  });
}

void Machine::fail(Error error) {
  journal_.note(fmt::format("{} failed: {}", name_, error.message()));
  failure_ = std::move(error);
}

void Machine::crash(Crash kind) {
  journal_.note((kind == Crash::process ? "kill " : "cut the power of ") + name_);
  if (running_ != nullptr && !running_->process.is_killed()) {
    halt(kind);
    return destroy_process();
  }
  if (running_ != nullptr) destroy_process();
  if (kind == Crash::process) return;
  disk_ = disk_->crash_clone(scheduler_.random().next());
  network_.links().set_powered(id(), false);
}

void Machine::crash_at_disk_write(std::int64_t calls, Crash kind) {
  if (running_ == nullptr) return;
  running_->files.before_each_call(
      [this, kind, remaining = calls](io::FileCall call, const std::string& subject) mutable {
        if (!io::contains(io::FileCall::changing, call) || --remaining != 0 || running_->process.is_killed()) return;
        journal_.note(fmt::format("{} {} before: {} {}", kind == Crash::process ? "kill" : "cut the power of", name_,
                                  io::to_string(call), subject));
        halt(kind);
      });
}

void Machine::halt(Crash kind) {
  if (running_->process.is_killed()) return;
  state_ = MachineState::stopping;
  running_->process.kill();
  if (kind == Crash::process) {
    network_.close_sockets(id(), Closing::orderly);
    disk_at_halt_ = disk_->process_crash_clone();
  } else {
    network_.close_sockets(id(), Closing::silent);
    network_.links().set_powered(id(), false);
    disk_at_halt_ = disk_->crash_clone(scheduler_.random().next());
  }
  reaper_.post([this] {
    if (disk_at_halt_ != nullptr) destroy_process();
  });
}

void Machine::destroy_process() {
  running_->files.before_each_call(nullptr);
  running_.reset();
  disk_ = std::move(disk_at_halt_);
  has_become_ready_ = false;
  state_ = MachineState::stopped;
}

void Machine::wipe() {
  CHECK(state_ == MachineState::stopped, "{} is stopped before its disk is replaced", name_);
  journal_.note("wipe " + name_);
  disk_ = std::make_unique<io::MemFileSystem>(&scheduler_);
}

void Machine::freeze() {
  if (running_ == nullptr || is_frozen()) return;
  journal_.note("freeze " + name_);
  running_->process.set_frozen(true);
}

void Machine::thaw() {
  if (!is_frozen()) return;
  journal_.note("thaw " + name_);
  running_->process.set_frozen(false);
}

bool Machine::is_frozen() const {
  return running_ != nullptr && running_->process.is_frozen();
}

void Machine::stall(Thread thread, DurationMs duration) {
  if (running_ == nullptr) return;
  switch (thread) {
    case Thread::event_loop:
      return running_->event_loop.stall(duration);
    case Thread::timers:
      return running_->timers.stall(duration);
    case Thread::io:
      return running_->io.stall(duration);
    case Thread::background:
      return running_->background.stall(duration);
    case Thread::remote:
      return running_->remote.stall(duration);
  }
}

void Machine::set_stalls(Stalls stalls) {
  stalls_ = stalls;
  if (running_ != nullptr) running_->process.set_stalls(stalls);
}

Broker* Machine::broker() const {
  return running_ == nullptr || running_->process.is_killed() ? nullptr : running_->broker.get();
}

ControllerNode* Machine::controller() const {
  return running_ == nullptr || running_->process.is_killed() ? nullptr : running_->controller.get();
}

io::FaultyFileSystem& Machine::disk_faults() {
  CHECK(running_ != nullptr, "{} has a process", name_);
  return running_->files;
}

}  // namespace cordwood::broker::simulation
