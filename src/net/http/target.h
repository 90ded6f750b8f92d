// The target of an HTTP request, such as "/api/v1/topics?search=or%20ders", split and percent-decoded.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace cordwood::net {

struct Target {
  std::vector<std::string> path;  // the non-empty segments between the slashes
  std::vector<std::pair<std::string, std::string>> query;
};

// Fails with Errc::invalid for a malformed escape, and with Errc::limit for a target longer than 8 KiB.
Result<Target> parse_target(std::string_view target);

}  // namespace cordwood::net
