#pragma once

#include <cstdint>
#include <string>

namespace cordwood::broker::groups {

// The client that sent a request, and the version of that request.
struct Caller {
  std::int16_t version = 0;
  std::string client_id;
  std::string client_host;  // "127.0.0.1"; a group stores it with the leading slash that Java prints
};

}  // namespace cordwood::broker::groups
