#include "broker/cluster/controller_session.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>

#include "broker/broker.h"
#include "broker/common/node_errors.h"
#include "broker/configs/cluster_settings.h"
#include "broker/lifecycle/role.h"
#include "broker/metadata/controller_channel.h"
#include "broker/metadata/cordon_change.h"
#include "broker/metadata/features.h"
#include "broker/replication/leader/forgotten_batches.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/broker_heartbeat.h"
#include "protocol/messages/broker_registration.h"

namespace cordwood::broker {
namespace {

using metadata::ControllerLane;
using protocol::ErrorCode;

constexpr DurationNs kWaitingWarningInterval = to_ns({10'000});
constexpr DurationMs kMinSessionRequestTimeout{2'000};
constexpr const char* kFeatureAdvice =
    "Cordwood supports the feature levels of Apache Kafka 4.4. Use a newer Cordwood, or lower the level with "
    "kafka-features";

std::string controller_list(const Config& config) {
  std::vector<std::string> addresses;
  for (const ControllerAddress& controller : config.controllers) {
    addresses.push_back(protocol::NodeAddress{controller.host, controller.port}.to_string());
  }
  return fmt::format("{}", fmt::join(addresses, ", "));
}

Error explain_rejection(ErrorCode error, const Config& config, const MemberDirectories& directories) {
  const std::string rejected =
      fmt::format("the controller rejected broker {} with {}", config.node_id, describe_node_error(error));
  switch (error) {
    case ErrorCode::INCONSISTENT_CLUSTER_ID:
      return {Errc::invalid, fmt::format("{}: this broker has the cluster id {}, but the controller at {} belongs to "
                                         "another cluster. Check the controller addresses, log.dirs and CLUSTER_ID",
                                         rejected, directories.cluster_id(), controller_list(config))};
    case ErrorCode::DUPLICATE_BROKER_REGISTRATION:
      return {Errc::invalid, fmt::format("{}: another broker with node.id={} is running. Stop it, or give this broker "
                                         "its own node.id and directories",
                                         rejected, config.node_id)};
    case ErrorCode::INVALID_REGISTRATION:
      return {Errc::invalid, fmt::format("{}. Check that no other broker has the directory.id in {}, as a copied "
                                         "directory would; the controller's log has the details",
                                         rejected, io::join(config.log_dirs.front(), storage::kMetaProperties))};
    case ErrorCode::CLUSTER_AUTHORIZATION_FAILED:
      return {Errc::invalid, rejected};
    default:
      return {Errc::io, rejected + "; the controller's log has the details"};
  }
}

}  // namespace

ControllerSession::ControllerSession(Broker& broker, const MemberDirectories& directories, Uuid incarnation,
                                     Callbacks callbacks)
    : broker_(broker),
      directories_(directories),
      incarnation_(incarnation),
      callbacks_(std::move(callbacks)),
      membership_(broker.config(), directories.clean_shutdown_epoch(), broker.clock().monotonic()) {}

void ControllerSession::start() {
  broker_.logger().info("joining cluster {} as broker {} through {}", directories_.cluster_id(),
                        broker_.config().node_id, controller_list(broker_.config()));
  advance();
}

void ControllerSession::on_image(const metadata::Image& image) {
  const auto own = image.brokers.find(broker_.config().node_id);
  const bool is_registered = own != image.brokers.end() && own->second.incarnation == incarnation_;
  const bool is_unfenced = is_registered && !own->second.fenced && membership_.is_unfencing_allowed();
  if (is_unfenced && !is_unfenced_) callbacks_.on_unfenced();
  if (!is_unfenced && is_unfenced_ && membership_.phase() == Membership::Phase::joined) {
    broker_.logger().warn("the controller has fenced this broker and moved its leaderships; asking to be unfenced");
  }
  is_unfenced_ = is_unfenced;

  // The controller waits for our metadata offset before it unfences us, and before it lets any broker shut down.
  const bool is_any_leaving = std::ranges::any_of(
      image.brokers, [](const auto& entry) { return entry.second.in_controlled_shutdown && !entry.second.fenced; });
  if ((!is_unfenced && membership_.is_unfencing_allowed()) || is_any_leaving) membership_.hurry();
  if (is_unfenced && metadata::cordon_change(image, own->first, broker_.logs().cordoned_directories())) {
    membership_.hurry();
  }

  // The controller drops the directories of a registration below this metadata.version.
  if (is_registered && own->second.log_dirs.empty() && image.metadata_version() >= metadata::kDirectoryIdsFrom &&
      !std::exchange(has_registered_directories_again_, true)) {
    membership_.register_again(broker_.clock().monotonic());
  }
  advance();
}

void ControllerSession::allow_unfencing() {
  membership_.allow_unfencing();
  advance();
}

void ControllerSession::directory_failed(Uuid directory) {
  membership_.directory_failed(directory, broker_.clock().monotonic());
  advance();
}

void ControllerSession::hand_over(std::function<void()> done) {
  hand_over_waiters_.push_back(std::move(done));
  membership_.hand_over(broker_.clock().monotonic());
  advance();
}

void ControllerSession::advance() {
  const MonotonicNs now = broker_.clock().monotonic();
  if (const std::optional<Membership::Request> request = membership_.take_request(now)) {
    std::visit([this](const auto& message) { send(message); }, *request);
  }
  while (const std::optional<Uuid> directory = membership_.take_overdue_directory(now)) {
    check_unreported_directory(*directory);
  }
  Executor& loop = broker_.control_loop();
  loop.cancel(std::exchange(timer_, 0));
  if (const std::optional<MonotonicNs> wake = membership_.wake_time()) {
    timer_ = loop.schedule(*wake, [this] { advance(); });
  }
  if (membership_.phase() != Membership::Phase::ended || hand_over_waiters_.empty()) return;
  if (membership_.ending() == Membership::Ending::hand_over_timed_out) {
    broker_.logger().warn(
        "the controller did not confirm the controlled shutdown in time; stopping anyway. Partitions that this broker "
        "leads are unavailable until the controller fences it");
  }
  for (const std::function<void()>& done : std::exchange(hand_over_waiters_, {})) done();
}

// A request that gets no response must leave time for another before the session expires, and must not
// outlast the time limit of a registration.
DurationMs ControllerSession::request_timeout() const {
  const Config& config = broker_.config();
  const DurationMs shortest = std::min({DurationMs{config.broker_session_timeout_ms.value / 3},
                                        config.initial_broker_registration_timeout_ms, config.request_timeout_ms});
  return std::max(shortest, kMinSessionRequestTimeout);
}

void ControllerSession::send(const Membership::Registration& registration) {
  const Config& config = broker_.config();
  protocol::BrokerRegistrationRequest request;
  request.broker_id = config.node_id.value;
  request.cluster_id = directories_.cluster_id();
  request.incarnation_id = incarnation_;
  for (const ListenerAddress& listener : configs::effective_advertised_listeners(config)) {
    const metadata::Endpoint endpoint = endpoint_of(listener);
    request.listeners.push_back({endpoint.name, endpoint.host, endpoint.port, endpoint.security_protocol});
  }
  for (const metadata::SupportedFeature& feature : metadata::supported_features()) {
    request.features.push_back({std::string(feature.name), feature.min, feature.max});
  }
  request.features.push_back({std::string(kBatchSearchFeature), 0, 1});
  request.rack = config.rack;
  request.log_dirs = directories_.online_directory_ids();
  request.previous_broker_epoch = registration.previous_broker_epoch;

  const auto on_reply = [this](Result<protocol::Reply<protocol::BrokerRegistrationResponse>> reply) {
    const Membership::Outcome outcome = reply ? std::optional(reply->message.error_code) : std::nullopt;
    membership_.on_registration(outcome, reply ? reply->message.broker_epoch : -1, broker_.clock().monotonic());
    if (outcome == ErrorCode::NONE) {
      last_warning_.reset();
      broker_.logger().info("registered with the controller in broker epoch {}", membership_.broker_epoch());
      callbacks_.on_registered(membership_.broker_epoch());
    } else {
      on_registration_failure(outcome,
                              reply ? explain_rejection(*outcome, broker_.config(), directories_) : reply.error());
    }
    advance();
  };
  metadata::call_controller<protocol::BrokerRegistrationResponse>(
      broker_.controller_channel(), ControllerLane::heartbeat, std::move(request), request_timeout(), on_reply);
}

void ControllerSession::on_registration_failure(Membership::Outcome outcome, const Error& cause) {
  const Config& config = broker_.config();
  if (membership_.phase() == Membership::Phase::registering) {
    if (outcome != ErrorCode::DUPLICATE_BROKER_REGISTRATION) {
      return warn_while_waiting(fmt::format("cannot register yet: {}", cause.message()));
    }
    return warn_while_waiting(fmt::format(
        "cannot register yet: the controller still has a session for node.id={} (DUPLICATE_BROKER_REGISTRATION). After "
        "a restart, the old session ends within broker.session.timeout.ms; otherwise another broker has this id",
        config.node_id));
  }
  if (membership_.phase() != Membership::Phase::ended || membership_.ending() != Membership::Ending::not_registered) {
    return;
  }
  if (outcome == ErrorCode::UNSUPPORTED_VERSION) return report_unsupported_features();
  if (outcome) return callbacks_.on_fatal(cause);
  callbacks_.on_fatal(
      {Errc::io, fmt::format("no controller accepted this broker within "
                             "initial.broker.registration.timeout.ms ({} ms): {}. Check that the "
                             "controllers are running and that {} are their controller listeners. This broker connects "
                             "with the settings of the listener {}, which uses {}",
                             config.initial_broker_registration_timeout_ms, cause.message(), controller_list(config),
                             config.controller_listener.name, config.controller_listener.protocol)});
}

// The rejection does not name the feature, but ApiVersions lists the finalized levels.
void ControllerSession::report_unsupported_features() {
  protocol::ApiVersionsRequest request;
  request.client_software_name = "cordwood";
  request.client_software_version = "broker";
  const auto on_reply = [this](Result<protocol::Reply<protocol::ApiVersionsResponse>> reply) {
    std::string cause = "the cluster uses a feature level that this broker lacks";
    if (reply) {
      std::map<std::string, std::int16_t> levels;
      for (const auto& feature : reply->message.finalized_features) levels[feature.name] = feature.max_version_level;
      const Result<void> checked = metadata::check_finalized_features(levels, "the cluster");
      if (!checked && checked.error().code == Errc::unsupported) cause = checked.error().what;
    }
    callbacks_.on_fatal({Errc::unsupported, fmt::format("the controller rejected broker {} with UNSUPPORTED_VERSION: "
                                                        "{}. {}",
                                                        broker_.config().node_id, cause, kFeatureAdvice)});
  };
  metadata::call_controller<protocol::ApiVersionsResponse>(broker_.controller_channel(), ControllerLane::heartbeat,
                                                           std::move(request), request_timeout(), on_reply);
}

void ControllerSession::send(const Membership::Heartbeat& heartbeat) {
  protocol::BrokerHeartbeatRequest request;
  request.broker_id = broker_.config().node_id.value;
  request.broker_epoch = heartbeat.broker_epoch;
  request.current_metadata_offset = callbacks_.applied_offset();
  request.want_fence = heartbeat.want_fence;
  request.want_shut_down = heartbeat.want_shut_down;
  request.offline_log_dirs = heartbeat.offline_directories;
  if (!heartbeat.want_fence) request.cordoned_log_dirs = broker_.logs().cordoned_directories();

  const auto on_reply = [this](Result<protocol::Reply<protocol::BrokerHeartbeatResponse>> reply) {
    const Membership::Outcome outcome = reply ? std::optional(reply->message.error_code) : std::nullopt;
    membership_.on_heartbeat(outcome, reply && reply->message.should_shut_down, broker_.clock().monotonic());
    if (!reply) {
      warn_while_waiting(fmt::format("cannot send a heartbeat: {}", reply.error().message()));
    } else if (outcome != ErrorCode::NONE) {
      const bool registers = membership_.phase() == Membership::Phase::registering;
      warn_while_waiting(fmt::format("the controller rejected a heartbeat with {}{}", describe_node_error(*outcome),
                                     registers ? "; registering again" : ""));
    } else if (std::exchange(last_warning_, std::nullopt)) {
      broker_.logger().info("the controller accepts heartbeats again");
    }
    advance();
  };
  metadata::call_controller<protocol::BrokerHeartbeatResponse>(broker_.controller_channel(), ControllerLane::heartbeat,
                                                               std::move(request), request_timeout(), on_reply);
}

// The partitions that we lead there get a new leader only if the controller fences us (KIP-858).
void ControllerSession::check_unreported_directory(Uuid directory) const {
  const auto failed = std::ranges::find(broker_.logs().directories(), directory, &storage::LogDirectory::id);
  const std::shared_ptr<const metadata::Image> image = broker_.image();
  const bool leads_there = std::ranges::any_of(broker_.partitions().all(), [&](const auto& partition) {
    const metadata::PartitionState* state = image->partition(partition->name());
    return state != nullptr && state->leader == broker_.config().node_id &&
           io::parent_of(partition->log()->directory()) == failed->path;
  });
  if (!leads_there) return;
  callbacks_.on_fatal({Errc::io, fmt::format("the log directory {} has failed, and the controller could not be told "
                                             "within log.dir.failure.timeout.ms ({} ms)",
                                             failed->path, broker_.config().log_dir_failure_timeout_ms)});
}

void ControllerSession::warn_while_waiting(const std::string& line) {
  const MonotonicNs now = broker_.clock().monotonic();
  if (last_warning_ && now - *last_warning_ < kWaitingWarningInterval) return;
  last_warning_ = now;
  broker_.logger().warn("{}", line);
}

}  // namespace cordwood::broker
