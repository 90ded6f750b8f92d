#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace cordwood::broker::groups {

// Whether the sender of a request is authorized for a topic. An empty filter allows all topics. It is called only
// before the coordinator's method returns, possibly under a shard's lock.
using TopicFilter = std::function<bool(std::string_view topic)>;

// The client that sent a request, and the version of that request.
struct Caller {
  std::int16_t version = 0;
  std::string client_id;
  std::string client_host;              // "127.0.0.1"; a group stores it with the leading slash that Java prints
  TopicFilter may_use_topic = nullptr;  // for the requests about offsets
};

inline bool is_allowed(const TopicFilter& filter, std::string_view topic) {
  return !filter || filter(topic);
}

}  // namespace cordwood::broker::groups
