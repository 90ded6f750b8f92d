#include "node/cluster/local_cluster.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <future>
#include <optional>
#include <utility>

#include "base/resources/descriptor_budget.h"
#include "broker/lifecycle/memory_settings.h"
#include "node/cluster/cluster_layout.h"
#include "node/descriptors/descriptor_needs.h"

namespace cordwood::node {
namespace {

constexpr DurationMs kMetadataTimeout{10'000};

// Returns the outcome of `begin`, which passes it to the function that it is given.
std::future<Result<void>> outcome_of(const std::function<void(ClusterControl::Done)>& begin) {
  // Shared, because set_value() may still be running when get() returns.
  const auto outcome = std::make_shared<std::promise<Result<void>>>();
  begin([outcome](Result<void> result) { outcome->set_value(std::move(result)); });
  return outcome->get_future();
}

}  // namespace

LocalCluster::LocalCluster(const storage::LogEnvironment& environment, std::function<std::string(NodeId)> inspector_url)
    : environment_(environment),
      inspector_url_(std::move(inspector_url)),
      controller_logger_(*environment.logger, "[controller] ") {}

LocalCluster::~LocalCluster() {
  if (const Result<void> stopped = stop(); !stopped) {
    environment_.logger->error("the cluster did not stop cleanly: {}", stopped.error().message());
  }
}

Result<std::unique_ptr<LocalCluster>> LocalCluster::bind(const storage::LogEnvironment& given_environment,
                                                         broker::Config base, Options options) {
  storage::LogEnvironment environment = given_environment;
  if (!environment.memory) environment.memory = TRY(broker::memory_budget_for(base, options.brokers));
  TRY(check_cluster_layout(*environment.fs, base, options.brokers));
  const bool has_http = options.inspector_url && base.inspector_listener != "";
  const DescriptorBudget descriptors = TRY(budget_for_local_cluster(
      environment.descriptors ? *environment.descriptors : DescriptorBudget::for_process(options.brokers), base,
      environment.memory.get(), has_http ? HttpPorts::one_per_broker : HttpPorts::none, *environment.logger));
  environment.descriptors = std::make_shared<DescriptorBudget>(descriptors);
  base = with_cluster_defaults(std::move(base), options.brokers);
  const std::optional<InternalLogin> login =
      is_security_configured(base) ? std::optional(InternalLogin::generate()) : std::nullopt;
  const auto config_of = [&](NodeId id, const broker::ControllerAddress& controller,
                             const std::string& cluster_id) -> Result<broker::Config> {
    const auto own = options.own_configs.find(id);
    broker::Config member =
        member_config(own == options.own_configs.end() ? base : with_cluster_defaults(own->second, options.brokers), id,
                      controller, cluster_id);
    if (login) {
      TRY(secure_inter_broker_traffic(member, *login));
    } else {
      keep_inter_broker_traffic_local(member);
    }
    return member;
  };
  // A trial, because the real settings depend on the controller.
  for (std::int32_t id = 1; id <= options.brokers; ++id) {
    broker::Config config = TRY(config_of(NodeId{id}, {}, ""));
    TRY(Node::bind(environment, std::move(config)));
  }

  std::unique_ptr<LocalCluster> cluster(new LocalCluster(environment, std::move(options.inspector_url)));
  storage::LogEnvironment controller_environment = environment;
  controller_environment.logger = &cluster->controller_logger_;
  cluster->controller_ = TRY(
      ControllerServer::start(controller_environment, controller_config(base), broker::BrokerLocation::same_process));
  if (auto& limit = options.start.max_open_segments) {
    *limit = std::min(*limit, descriptors.segment_files()) / static_cast<std::size_t>(options.brokers);
  }
  options.hooks.before_start = [outer = std::move(options.hooks.before_start)](Node& node) {
    node.set_controller_location(ControllerLocation::same_process);
    if (outer) outer(node);
  };
  options.hooks.after_stop = [&controller = cluster->controller_->controller(),
                              outer = std::move(options.hooks.after_stop)](const broker::Config& config) {
    // The controller need not wait for the session of a broker that is known to be gone.
    outcome_of([&](const Done& done) { controller.expire_session(config.node_id, [done] { done({}); }); }).wait();
    if (outer) outer(config);
  };
  for (std::int32_t id = 1; id <= options.brokers; ++id) {
    broker::Config config = TRY(config_of(NodeId{id}, cluster->controller_->address(), cluster->cluster_id()));
    cluster->controller_->connect_broker(config);
    cluster->members_.push_back(TRY(LocalMember::bind(environment, std::move(config), options.start, options.hooks)));
  }
  return cluster;
}

Result<void> LocalCluster::for_all_members(const std::function<void(LocalMember&, Done)>& action) {
  std::vector<std::future<Result<void>>> outcomes;
  outcomes.reserve(members_.size());
  for (const auto& member : members_) {
    outcomes.push_back(outcome_of([&](Done done) { action(*member, std::move(done)); }));
  }
  Result<void> first_failure;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const Result<void> outcome = outcomes[i].get();
    if (outcome) continue;
    const Error& error = outcome.error();
    // A start that was only abandoned must not hide the one that failed.
    if (!first_failure && (first_failure.error().code != Errc::closed || error.code == Errc::closed)) continue;
    first_failure = Error{error.code, fmt::format("broker {}: {}", i + 1, error.what), error.sys_errno};
  }
  return first_failure;
}

Result<void> LocalCluster::start() {
  TRY(for_all_members([](LocalMember& member, Done done) { member.request(BrokerAction::start, std::move(done)); }));
  wait_for_metadata();
  return {};
}

Result<void> LocalCluster::stop() {
  // Handing over would only move every leadership to the broker that stops last.
  const Result<void> closed = for_all_members([](LocalMember& member, Done done) { member.close(std::move(done)); });
  const Result<void> controller_stopped = controller_ ? controller_->stop() : Result<void>();
  return closed ? controller_stopped : closed;
}

LocalMember* LocalCluster::find(NodeId id) const {
  const bool is_known = id.value >= 1 && id.value <= std::ssize(members_);
  return is_known ? members_[static_cast<std::size_t>(id.value) - 1].get() : nullptr;
}

void LocalCluster::request(NodeId id, BrokerAction action, Done done) {
  LocalMember* member = find(id);
  if (member == nullptr) {
    return done(
        Error{Errc::not_found, fmt::format("there is no broker {}; the ids are 1 to {}", id.value, members_.size())});
  }
  member->request(action, std::move(done));
}

Result<void> LocalCluster::run(NodeId id, BrokerAction action) {
  TRY(outcome_of([&](Done done) { request(id, action, std::move(done)); }).get());
  wait_for_metadata();
  return {};
}

void LocalCluster::wait_for_metadata() const {
  const Offset end_offset = image()->next_offset;
  for (const auto& member : members_) member->wait_for_metadata(end_offset, kMetadataTimeout);
}

std::string LocalCluster::bootstrap_servers() const {
  std::vector<std::string> addresses;
  addresses.reserve(members_.size());
  for (const auto& member : members_) addresses.push_back(member->status().address);
  return fmt::format("{}", fmt::join(addresses, ","));
}

std::vector<LocalBroker> LocalCluster::brokers() const {
  std::vector<LocalBroker> all;
  for (const auto& member : members_) {
    LocalBroker& broker = all.emplace_back(member->status());
    if (inspector_url_) broker.inspector_url = inspector_url_(broker.id);
  }
  return all;
}

bool LocalCluster::use_if_running(NodeId id, const std::function<void(broker::Broker&)>& use) const {
  const LocalMember* member = find(id);
  return member != nullptr && member->use_if_running(use);
}

bool LocalCluster::look_at(NodeId id, const std::function<void(const broker::View&)>& look) const {
  return use_if_running(id, [&](broker::Broker& broker) { look(broker::View(broker)); });
}

}  // namespace cordwood::node
