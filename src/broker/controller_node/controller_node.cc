#include "broker/controller_node/controller_node.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "broker/configs/broker_configs.h"
#include "broker/controller_node/closable_executor.h"
#include "broker/controller_node/controller_apis.h"
#include "broker/controller_node/controller_security.h"
#include "broker/controller_node/first_scram_users.h"
#include "broker/metadata/controller/cluster/fencing.h"
#include "broker/metadata/controller/cluster/leadership.h"
#include "broker/security/tokens/token_decisions.h"

namespace cordwood::broker {
namespace {

constexpr DurationMs kControllerMaintenanceInterval{60'000};

}  // namespace

class ControllerNode::Impl {
 public:
  Impl(storage::LogEnvironment environment, Executor& executor, Config config,
       std::unique_ptr<controller_node::ControllerLog> log,
       std::unique_ptr<controller_node::ControllerSecurity> security)
      : environment_(std::move(environment)),
        config_(std::move(config)),
        log_(std::move(log)),
        executor_(executor),
        security_(std::move(security)),
        log_service_(config_, *log_, executor_, *environment_.clock, *environment_.logger),
        committer_(*log_, executor_, *environment_.logger, [this] { log_service_.complete_fetches(); }),
        sessions_(config_.broker_session_timeout_ms, *log_->newest(), now()) {}

  void start() {
    security_->on_image(log_->committed());
    log_->on_commit([this](const metadata::ImageChange& change) { security_->apply(change); });
    executor_.post([this] { start_timers(); });
  }

  void handle(protocol::Request request) {
    executor_.post([this, request = std::make_shared<protocol::Request>(std::move(request))] {
      controller_node::dispatch_request(
          {environment_, config_, *log_, committer_, log_service_, sessions_, *security_, executor_},
          std::move(*request));
    });
  }

  void disconnected(std::uint64_t connection_id) {
    executor_.post([this, connection_id] { log_service_.drop_fetches(connection_id); });
  }

  void expire_session(NodeId broker, std::function<void()> done) {
    const std::optional<std::uint64_t> ticket = queue_expiry(std::move(done));
    if (!ticket) return;
    executor_.post([this, broker, ticket = *ticket] {
      const std::shared_ptr<const metadata::Image> image = log_->newest();
      if (const auto at = image->brokers.find(broker); at != image->brokers.end()) {
        sessions_.end(at->second);
        committer_.write(metadata::cluster::decide_fencing(config_, *image, {broker}));
      }
      committer_.when_flushed([this, ticket](bool /*is_committed*/) { finish_expiries(ticket, ticket); });
    });
  }

  Result<void> shut_down() {
    {
      MutexLock lock(mu_);
      if (std::exchange(is_shut_down_, true)) return {};
    }
    executor_.close();
    committer_.flush();
    Result<void> closed = log_->close();
    log_service_.complete_fetches();
    finish_expiries(0, UINT64_MAX);
    return closed;
  }

  const controller_node::ControllerLog& log() const { return *log_; }

 private:
  MonotonicNs now() const { return environment_.clock->monotonic(); }

  void remove_expired_tokens() {
    std::vector<metadata::MetadataRecord> records = decide_token_removals(*log_->newest(), environment_.clock->now());
    const bool has_more = records.size() == kMaxTokenRemovals;
    if (committer_.write({.records = std::move(records)}) && has_more) {
      executor_.post([this] { remove_expired_tokens(); });
    }
  }

  void start_timers() {
    const auto unclean_interval =
        configs::effective_broker_value(config_, *log_->newest(), "unclean.leader.election.interval.ms");
    repeat(DurationMs{unclean_interval.value().integer},
           [this] { committer_.write(metadata::cluster::decide_unclean_elections(config_, *log_->newest())); });
    if (config_.auto_leader_rebalance_enable) {
      const std::int64_t seconds = std::min(config_.leader_imbalance_check_interval_seconds, INT64_MAX / 1000);
      repeat(DurationMs{seconds * 1000},
             [this] { committer_.write(metadata::cluster::decide_leader_rebalance(config_, *log_->newest())); });
    }
    repeat(kControllerMaintenanceInterval, [this] { log_->maintain(); });
    if (const TokenSettings& tokens = security_->tokens(); tokens.is_enabled()) {
      repeat(tokens.expiry_check_interval, [this] { remove_expired_tokens(); });
    }
    watch_sessions();
  }

  void repeat(DurationMs interval, std::function<void()> task) {
    const DurationNs delay = to_ns(std::max(interval, DurationMs{1}));
    executor_.schedule(now() + delay, [this, interval, task = std::move(task)] {
      task();
      repeat(interval, task);
    });
  }

  void watch_sessions() {
    const MonotonicNs checked_at = now();
    const std::shared_ptr<const metadata::Image> image = log_->newest();
    const std::vector<NodeId> expired = sessions_.expired(*image, checked_at);
    if (!expired.empty() && committer_.write(metadata::cluster::decide_fencing(config_, *image, expired))) {
      for (NodeId broker : expired) {
        environment_.logger->warn("Broker {} has sent no heartbeat for {} ms (broker.session.timeout.ms)", broker,
                                  config_.broker_session_timeout_ms);
      }
    }
    executor_.schedule(sessions_.next_expiry(checked_at), [this] { watch_sessions(); });
  }

  // Keeps `done` where shut_down() finds it. If the node has shut down already, calls it and returns no ticket.
  std::optional<std::uint64_t> queue_expiry(std::function<void()> done) {
    {
      MutexLock lock(mu_);
      if (!is_shut_down_) {
        if (done) expiry_callbacks_.emplace(next_ticket_, std::move(done));
        return next_ticket_++;
      }
    }
    if (done) done();
    return std::nullopt;
  }

  void finish_expiries(std::uint64_t first_ticket, std::uint64_t last_ticket) {
    std::vector<std::function<void()>> finished;
    {
      MutexLock lock(mu_);
      auto at = expiry_callbacks_.lower_bound(first_ticket);
      for (; at != expiry_callbacks_.end() && at->first <= last_ticket; at = expiry_callbacks_.erase(at)) {
        finished.push_back(std::move(at->second));
      }
    }
    for (const auto& done : finished) done();
  }

  const storage::LogEnvironment environment_;
  const Config config_;
  const std::unique_ptr<controller_node::ControllerLog> log_;
  controller_node::ClosableExecutor executor_;
  const std::unique_ptr<controller_node::ControllerSecurity> security_;  // its thread posts to executor_
  controller_node::LogService log_service_;
  controller_node::Committer committer_;
  metadata::cluster::BrokerSessions sessions_;

  Mutex mu_;
  bool is_shut_down_ GUARDED_BY(mu_) = false;
  std::uint64_t next_ticket_ GUARDED_BY(mu_) = 0;
  std::map<std::uint64_t, std::function<void()>> expiry_callbacks_ GUARDED_BY(mu_);
};

ControllerNode::ControllerNode(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

ControllerNode::~ControllerNode() = default;

Result<std::unique_ptr<ControllerNode>> ControllerNode::open(storage::LogEnvironment environment, Executor& executor,
                                                             Config config, BrokerLocation brokers) {
  auto security = TRY(controller_node::ControllerSecurity::open(config, *environment.clock, *environment.logger));
  std::unique_ptr<controller_node::ControllerLog> log = TRY(controller_node::ControllerLog::open(environment, config));
  if (brokers == BrokerLocation::same_process) {
    TRY(log->append(metadata::cluster::decide_cluster_restart(config, *log->newest()).records));
    TRY(log->append(controller_node::first_scram_users(config, *log->newest(),
                                                       {*environment.fs, *environment.clock, *environment.logger})));
  }
  TRY(log->flush());
  auto impl =
      std::make_unique<Impl>(std::move(environment), executor, std::move(config), std::move(log), std::move(security));
  impl->start();
  return std::unique_ptr<ControllerNode>(new ControllerNode(std::move(impl)));
}

void ControllerNode::handle(protocol::Request request) {
  impl_->handle(std::move(request));
}

void ControllerNode::disconnected(const protocol::Peer& peer) {
  impl_->disconnected(peer.connection_id);
}

void ControllerNode::expire_session(NodeId broker, std::function<void()> done) {
  impl_->expire_session(broker, std::move(done));
}

Result<void> ControllerNode::shut_down() {
  return impl_->shut_down();
}

std::shared_ptr<const metadata::Image> ControllerNode::image() const {
  return impl_->log().committed();
}

const std::string& ControllerNode::cluster_id() const {
  return impl_->log().cluster_id();
}

NodeId ControllerNode::node_id() const {
  return impl_->log().options().node_id;
}

}  // namespace cordwood::broker
