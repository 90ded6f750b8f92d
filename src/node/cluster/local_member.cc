#include "node/cluster/local_member.h"

#include <fmt/format.h>

#include <chrono>
#include <mutex>
#include <utility>

#include "node/connectable_address.h"

namespace cordwood::node {
namespace {

using State = LocalBroker::State;

Result<void> kill_node(Node& node) {
  node.kill();
  return {};
}

}  // namespace

LocalMember::LocalMember(const storage::LogEnvironment& environment, broker::Config config,
                         broker::Broker::StartOptions options, Hooks hooks)
    : logger_(*environment.logger, fmt::format("[broker {}] ", config.node_id.value)),
      environment_(environment),
      options_(std::move(options)),
      hooks_(std::move(hooks)),
      config_(std::move(config)),
      status_{.id = config_.node_id, .log_dirs = config_.log_dirs},
      thread_(*environment.clock, "broker-control") {
  environment_.logger = &logger_;
  options_.stop_requested = [this, outer = std::move(options_.stop_requested)] {
    return is_closed_ || (outer && outer());
  };
}

LocalMember::~LocalMember() {
  is_closed_ = true;
  thread_.stop();
  node_.reset();
}

Result<std::unique_ptr<LocalMember>> LocalMember::bind(const storage::LogEnvironment& environment,
                                                       broker::Config config, broker::Broker::StartOptions options,
                                                       Hooks hooks) {
  std::unique_ptr<LocalMember> member(
      new LocalMember(environment, std::move(config), std::move(options), std::move(hooks)));
  TRY(member->reserve_ports());
  return member;
}

Result<void> LocalMember::reserve_ports() {
  node_ = TRY(Node::bind(environment_, config_));
  config_ = node_->config();
  const MutexLock lock(status_mu_);
  status_.address = connectable_address(node_->listeners().front());
  return {};
}

void LocalMember::request(BrokerAction action, ClusterControl::Done done) {
  thread_.post([this, action, done = std::move(done)] {
    if (is_closed_) return done(Error{Errc::closed, "the cluster has stopped"});
    if (action == BrokerAction::start) return done(start());
    done(action == BrokerAction::kill ? stop(kill_node) : stop(&Node::stop));
  });
}

void LocalMember::close(ClusterControl::Done done) {
  is_closed_ = true;
  thread_.post([this, done = std::move(done)] {
    Result<void> stopped = stop(&Node::stop_without_hand_over);
    node_.reset();
    done(std::move(stopped));
  });
}

Result<void> LocalMember::start() {
  if (running_ != nullptr) return {};
  set_state(State::starting);
  Result<void> started = node_ ? Result<void>() : reserve_ports();
  if (started) {
    if (hooks_.before_start) hooks_.before_start(*node_);
    started = node_->start(options_);
  }
  if (!started) {
    discard_node(started);
    return started;
  }
  broker::Broker* broker = &node_->broker();
  {
    const std::unique_lock lock(running_mu_);
    running_ = broker;
  }
  watch(*broker);
  set_state(State::running);
  return {};
}

void LocalMember::watch(broker::Broker& broker) {
  broker.on_fatal([this, failed = &broker](const std::string& why) {
    thread_.post([this, failed, why] {
      if (running_ == failed) fail(why);
    });
  });
  const auto note = [this](const broker::metadata::Image& image) {
    const MutexLock lock(status_mu_);
    metadata_end_ = image.next_offset;
    status_changed_.notify_all();
  };
  // The broker's own listener was added earlier, so it has created the partitions of an image when this one runs.
  broker.metadata_source().add_listener([note](const auto& /*before*/, const auto& after) { note(*after); });
  broker.metadata_source().run_between_changes(note);
}

void LocalMember::wait_for_metadata(Offset end_offset, DurationMs timeout) const {
  const MutexLock lock(status_mu_);
  status_changed_.wait_for(status_mu_, std::chrono::milliseconds(timeout.value), [&] {
    status_mu_.assert_held();
    return status_.state != State::running || metadata_end_ >= end_offset;
  });
}

Result<void> LocalMember::stop(const Stop& how) {
  if (running_ == nullptr) return {};
  set_state(State::stopping);
  {
    const std::unique_lock lock(running_mu_);
    running_ = nullptr;
  }
  Result<void> stopped = how(*node_);
  discard_node(stopped);
  return stopped;
}

void LocalMember::fail(const std::string& why) {
  logger_.error("{}; the broker stops", why);
  stop([&why](Node& node) -> Result<void> {
    node.kill();
    return Error{Errc::closed, why};
  }).has_value();
}

void LocalMember::discard_node(const Result<void>& outcome) {
  node_.reset();
  if (!is_closed_) {
    // Otherwise an outgoing connection could take one of the ports. If this fails, the next start tries again.
    reserve_ports().has_value();
    if (hooks_.after_stop) hooks_.after_stop(config_);
  }
  set_state(State::stopped, outcome);
}

void LocalMember::set_state(State state, const Result<void>& outcome) {
  const MutexLock lock(status_mu_);
  status_.state = state;
  status_.failure = outcome ? "" : outcome.error().message();
  if (state == State::stopped) metadata_end_ = Offset{0};
  status_changed_.notify_all();
}

bool LocalMember::use_if_running(const std::function<void(broker::Broker&)>& use) const {
  const std::shared_lock lock(running_mu_);
  if (running_ == nullptr) return false;
  use(*running_);
  return true;
}

LocalBroker LocalMember::status() const {
  const MutexLock lock(status_mu_);
  return status_;
}

}  // namespace cordwood::node
