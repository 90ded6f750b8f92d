#include "broker/api/served_apis.h"

#include <algorithm>
#include <array>

namespace cordwood::broker {
namespace {

// Enough to name every partition of a broker with 100,000 of them, each in a topic of its own.
constexpr std::int64_t kLongList = 250'000;
// For requests that name only topics.
constexpr std::int64_t kTopicList = 100'000;
// For requests that name no topics, groups or members.
constexpr std::int64_t kShortList = 100;
// An event loop handles this many entries in about a millisecond.
constexpr std::int64_t kLoopList = 1'000;
// For APIs where a single entry can stand for much stored data, or for disk I/O.
constexpr std::int64_t kNeverOnLoop = RequestLimits::kNeverOnLoop;
// A fetch waits on the timers of its event loop, and the state of a login belongs to that loop.
constexpr std::int64_t kAlwaysOnLoop = RequestLimits::kAlwaysOnLoop;

constexpr std::array kApis = {
#define SERVED_API(key, name, min_advertised, min_version, max_version, handler, ...) \
  ApiEntry{key, name, min_advertised, min_version, max_version, {__VA_ARGS__}},
#include "broker/api/served_apis.inc"
#undef SERVED_API
};
static_assert(std::ranges::is_sorted(kApis, {}, &ApiEntry::key));

}  // namespace

std::span<const ApiEntry> api_table() {
  return kApis;
}

const ApiEntry* find_api(std::int16_t key) {
  const auto* found = std::ranges::lower_bound(kApis, key, {}, &ApiEntry::key);
  return found != kApis.end() && found->key == key ? found : nullptr;
}

}  // namespace cordwood::broker
