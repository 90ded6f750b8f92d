// What the groups of routes of the control API (docs/reference/control-api.md) have in common.
//
// A group takes a ControlRequest and returns Result<std::string>: the JSON body of a 200 response, or an error. The
// service sends the error's message as plain text, with this status:
//
//   invalid, limit               400  a bad value
//   not_found                    404  an unknown route, topic, partition, rule or broker
//   unsupported, locked, exists  409  the state of the process or the topic does not allow the request
//   closed                       503  the process or a broker is stopping
//   any other code               500
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace cordwood::server {

// A request that has passed the guard.
struct ControlRequest {
  bool is_post = false;               // otherwise it is a GET or a HEAD
  std::span<const std::string> path;  // decoded, and with the group's own name: {"faults", "3", "remove"}
  std::string_view body;
};

}  // namespace cordwood::server
