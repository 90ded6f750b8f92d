#include "broker/metadata/observer/remote_controller_channel.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "broker/metadata/observer/active_controller.h"
#include "broker/metadata/observer/controller_connection.h"

namespace cordwood::broker::metadata {
namespace {

constexpr DurationMs kMinLaneBackoff{20};
constexpr DurationMs kMaxLaneBackoff{500};
// A new leader responds with NOT_CONTROLLER for a moment, until it has replayed its log.
constexpr DurationMs kFirstLaneReport{3'000};
constexpr DurationMs kLaneReportInterval{10'000};
// A lane without requests cannot show that it works again.
constexpr DurationMs kLaneFailureExpiry{15'000};

}  // namespace

// A queue of calls with its connection. Only the first call can be in flight. It lives on the control loop.
class RemoteControllerChannel::Lane {
 public:
  Lane(const Clock& clock, protocol::ClientLoop& loop, ActiveController& controller, ControllerLane name,
       std::string client_id)
      : clock_(clock), loop_(loop), controller_(controller), name_(name), client_id_(std::move(client_id)) {}

  void add(Call call, MonotonicNs deadline) {
    const std::uint64_t id = ++last_id_;
    queue_.emplace(id, Queued{std::move(call), loop_.schedule(deadline, [this, id] { expire(id); })});
    send_first();
  }

  void on_controller_found() {
    // A frozen or isolated controller never responds, so a request that is in flight to it is abandoned. A connection
    // to the same node is only renewed, in case the controller was restarted with other versions.
    const bool is_same_node =
        connection_ && connection_->address() == controller_.address() && connected_id_ == controller_.status().id;
    if (!in_flight_ || !is_same_node) disconnect();
    if (!has_reported_) next_report_.reset();
    loop_.cancel(std::exchange(backoff_timer_, 0));
    backoff_ = kMinLaneBackoff;
    send_first();
  }

 private:
  struct Queued {
    Call call;
    TimerId timer = 0;
  };

  void send_first() {
    const std::optional<protocol::NodeAddress>& address = controller_.address();
    if (in_flight_ || backoff_timer_ != 0 || queue_.empty() || !address) return;
    if (!connection_ || connection_->address() != *address) {
      connection_ = std::make_unique<ControllerConnection>(clock_, loop_, *address, client_id_);
      connected_id_ = controller_.status().id;
    }
    in_flight_ = true;
    const Call& call = queue_.begin()->second.call;
    connection_->send({.api_key = call.api_key,
                       .versions = call.versions,
                       .timeout = call.timeout,
                       .encode = [&call](std::int16_t version) { return call.encode(version); },
                       .done = [this](Result<protocol::ResponseBody> body,
                                      std::int16_t version) { on_response(std::move(body), version); }});
  }

  void on_response(Result<protocol::ResponseBody> body, std::int16_t version) {
    in_flight_ = false;
    const Queued& first = queue_.begin()->second;
    if (body) {
      if (first.call.on_response(std::move(*body), version) == Verdict::not_controller) {
        retry_later(fmt::format("{} is not the active controller", connection_->address().to_string()));
        return note_failure();
      }
    } else if (body.error().code == Errc::unsupported) {
      first.call.on_failure(body.error());
    } else {
      // A connection that breaks after the negotiation may be due to this one request.
      const bool was_connected = !connection_->versions().empty();
      retry_later(body.error().message());
      if (!was_connected) note_failure();
      return;
    }
    forget_failures();
    loop_.cancel(first.timer);
    queue_.erase(queue_.begin());
    last_cause_.clear();
    backoff_ = kMinLaneBackoff;
    // Posted, because a long run of unsupported calls would otherwise recurse.
    if (!queue_.empty()) loop_.post([this] { send_first(); });
  }

  void retry_later(std::string cause) {
    last_cause_ = std::move(cause);
    disconnect();
    backoff_timer_ = loop_.schedule(clock_.monotonic() + to_ns(backoff_), [this] {
      backoff_timer_ = 0;
      send_first();
    });
    backoff_ = std::min(DurationMs{2 * backoff_.value}, kMaxLaneBackoff);
  }

  // The request did not reach the active controller, for the reason in `last_cause_`.
  void note_failure() {
    const MonotonicNs now = clock_.monotonic();
    loop_.cancel(expiry_timer_);
    expiry_timer_ = loop_.schedule(now + to_ns(kLaneFailureExpiry), [this] { forget_failures(); });
    // The fetcher reports an outage of the controller itself.
    if (!next_report_ || !controller_.problem().empty())
      next_report_ = std::max(next_report_.value_or(now), now + to_ns(kFirstLaneReport));
    if (now < *next_report_) return;
    next_report_ = now + to_ns(kLaneReportInterval);
    has_reported_ = true;
    controller_.report_failing_requests(name_, last_cause_);
  }

  void forget_failures() {
    next_report_.reset();
    if (expiry_timer_ != 0) loop_.cancel(std::exchange(expiry_timer_, 0));
    if (std::exchange(has_reported_, false)) controller_.clear_failing_requests(name_);
  }

  void expire(std::uint64_t id) {
    if (in_flight_ && id == queue_.begin()->first) {
      const bool was_connected = !connection_->versions().empty();
      last_cause_ = fmt::format("{} did not respond", connection_->address().to_string());
      disconnect();
      if (!was_connected) note_failure();
    }
    const auto expired = queue_.extract(id);
    if (expired.empty()) return;
    const Call& call = expired.mapped().call;
    call.on_failure(
        {Errc::io, fmt::format("no response from the active controller within {} ms: {}", call.timeout, cause())});
    send_first();
  }

  std::string cause() const {
    if (!controller_.problem().empty()) return controller_.problem();
    return last_cause_.empty() ? "it is still busy with earlier requests" : last_cause_;
  }

  void disconnect() {
    connection_.reset();
    in_flight_ = false;
  }

  const Clock& clock_;
  protocol::ClientLoop& loop_;
  ActiveController& controller_;
  const ControllerLane name_;
  const std::string client_id_;
  std::map<std::uint64_t, Queued> queue_;  // by the order of arrival
  std::uint64_t last_id_ = 0;
  std::unique_ptr<ControllerConnection> connection_;
  std::optional<NodeId> connected_id_;  // the leader when `connection_` was made
  bool in_flight_ = false;
  TimerId backoff_timer_ = 0;
  DurationMs backoff_ = kMinLaneBackoff;
  std::string last_cause_;
  std::optional<MonotonicNs> next_report_;  // set while requests fail
  bool has_reported_ = false;
  TimerId expiry_timer_ = 0;
};

RemoteControllerChannel::RemoteControllerChannel(const Clock& clock, protocol::ClientLoop& control_loop,
                                                 ActiveController& controller, NodeId node_id)
    : clock_(clock), loop_(control_loop), controller_(controller) {
  for (std::size_t index = 0; index < kLanes; ++index) {
    lanes_.at(index) = std::make_unique<Lane>(clock, loop_, controller, static_cast<ControllerLane>(index),
                                              std::to_string(node_id.value));
  }
  loop_.post([this] {
    controller_.on_found([this] {
      for (const auto& lane : lanes_) lane->on_controller_found();
    });
  });
}

RemoteControllerChannel::~RemoteControllerChannel() = default;

void RemoteControllerChannel::send(ControllerLane lane, Call call) {
  const MonotonicNs deadline = clock_.monotonic() + to_ns(call.timeout);
  loop_.post([&queue = *lanes_.at(static_cast<std::size_t>(lane)), call = std::move(call), deadline]() mutable {
    queue.add(std::move(call), deadline);
  });
}

std::optional<VersionRange> RemoteControllerChannel::versions_of(std::int16_t api_key) const {
  return controller_.versions_of(api_key);
}

}  // namespace cordwood::broker::metadata
