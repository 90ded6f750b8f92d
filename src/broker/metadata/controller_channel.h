// Carries the requests of a cluster member to the active controller.
//
// The channel finds the active controller, negotiates the version of each request, and sends the request again after a
// lost connection or NOT_CONTROLLER until its timeout expires. A request may therefore be executed more than once.
//
// Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "base/result.h"
#include "base/types.h"
#include "protocol/client_connection.h"
#include "protocol/response_summary.h"

namespace cordwood::broker::metadata {

// Each lane has a connection of its own, so that a slow request never delays a heartbeat. A lane sends one request at a
// time, in order.
enum class ControllerLane : std::uint8_t { heartbeat, alter_partition, directories, forwarding };

struct VersionRange {
  std::int16_t min = 0;
  std::int16_t max = 0;  // inclusive
};

class ControllerChannel {
 public:
  enum class Verdict : std::uint8_t { finished, not_controller };

  // Its functions run on the broker's control loop, and must not block.
  struct Call {
    std::int16_t api_key = 0;
    VersionRange versions;
    DurationMs timeout;  // for all attempts together, including the time in the lane's queue
    std::function<protocol::Payload(std::int16_t version)> encode;
    // With `not_controller`, the channel looks for the active controller and sends the request again.
    std::function<Verdict(protocol::ResponseBody, std::int16_t version)> on_response;
    // Errc::io if the timeout expired, with the last cause; Errc::unsupported if there is no common version.
    std::function<void(const Error&)> on_failure;
  };

  virtual ~ControllerChannel() = default;

  // Ends with on_failure() or with an on_response() that returns `finished`, and never before this call returns. If the
  // broker stops first, the call is dropped.
  virtual void send(ControllerLane lane, Call call) = 0;
  // The versions of an API that the controller supports. Absent if it lacks the API or no controller has responded yet.
  virtual std::optional<VersionRange> versions_of(std::int16_t api_key) const = 0;
};

// Sends `request` in the highest version that both sides support. `done` runs once, on the broker's control loop.
template <class Response, class Request>
void call_controller(ControllerChannel& channel, ControllerLane lane, Request request, DurationMs timeout,
                     std::function<void(Result<protocol::Reply<Response>>)> done) {
  const auto on_response = [done](protocol::ResponseBody body, std::int16_t version) {
    Result<protocol::Reply<Response>> reply = protocol::decode_reply<Response>(std::move(body), version);
    if (reply) {
      protocol::ErrorCounts errors;
      count_errors(reply->message, version, errors);
      for (const protocol::ErrorCounts::Entry& error : errors.errors()) {
        if (error.code == protocol::ErrorCode::NOT_CONTROLLER) return ControllerChannel::Verdict::not_controller;
      }
    }
    done(std::move(reply));
    return ControllerChannel::Verdict::finished;
  };
  channel.send(lane, {.api_key = Request::kApiKey,
                      .versions = {Request::kMinVersion, Request::kMaxVersion},
                      .timeout = timeout,
                      .encode = [request = std::move(request)](
                                    std::int16_t version) { return protocol::encode_body(request, version); },
                      .on_response = on_response,
                      .on_failure = [done = std::move(done)](const Error& error) { done(error); }});
}

}  // namespace cordwood::broker::metadata
