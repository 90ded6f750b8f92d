#include "broker/metadata/observer/remote_controller_channel.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "broker/metadata/observer/active_controller.h"
#include "broker/metadata/observer/controller_connection.h"

namespace cordwood::broker::metadata {
namespace {

constexpr DurationMs kMinLaneBackoff{20};
constexpr DurationMs kMaxLaneBackoff{500};

}  // namespace

// A queue of calls with its connection. Only the first call can be in flight. It lives on the control loop.
class RemoteControllerChannel::Lane {
 public:
  Lane(const Clock& clock, protocol::ClientLoop& loop, const ActiveController& controller, std::string client_id)
      : clock_(clock), loop_(loop), controller_(controller), client_id_(std::move(client_id)) {}

  void add(Call call, MonotonicNs deadline) {
    const std::uint64_t id = ++last_id_;
    queue_.emplace(id, Queued{std::move(call), loop_.schedule(deadline, [this, id] { expire(id); })});
    send_first();
  }

  void on_controller_found() {
    // A frozen or isolated controller never responds, so a request that is in flight to it is abandoned. A connection
    // to the same address is only renewed, in case the controller was restarted with other versions.
    if (connection_ && (!in_flight_ || connection_->address() != controller_.address())) disconnect();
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
    if (!connection_) connection_ = std::make_unique<ControllerConnection>(clock_, loop_, *address, client_id_);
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
        return retry_later(fmt::format("{} is not the active controller", connection_->address().to_string()));
      }
    } else if (body.error().code == Errc::unsupported) {
      first.call.on_failure(body.error());
    } else {
      return retry_later(body.error().message());
    }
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

  void expire(std::uint64_t id) {
    if (in_flight_ && id == queue_.begin()->first) {
      last_cause_ = fmt::format("{} did not respond", connection_->address().to_string());
      disconnect();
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
  const ActiveController& controller_;
  const std::string client_id_;
  std::map<std::uint64_t, Queued> queue_;  // by the order of arrival
  std::uint64_t last_id_ = 0;
  std::unique_ptr<ControllerConnection> connection_;
  bool in_flight_ = false;
  TimerId backoff_timer_ = 0;
  DurationMs backoff_ = kMinLaneBackoff;
  std::string last_cause_;
};

RemoteControllerChannel::RemoteControllerChannel(const Clock& clock, protocol::ClientLoop& control_loop,
                                                 ActiveController& controller, NodeId node_id)
    : clock_(clock), loop_(control_loop), controller_(controller) {
  for (auto& lane : lanes_) lane = std::make_unique<Lane>(clock, loop_, controller, std::to_string(node_id.value));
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
