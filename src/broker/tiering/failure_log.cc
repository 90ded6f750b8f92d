#include "broker/tiering/failure_log.h"

#include <fmt/format.h>

#include <algorithm>

namespace cordwood::broker::tiering {
namespace {

constexpr DurationMs kFailureLogInterval{60'000};

}  // namespace

void FailureLog::failed(const std::string& activity, const Error& error) {
  const MonotonicNs now = clock_.monotonic();
  const auto [entry, is_first] = kinds_.try_emplace(error.code);
  Kind& kind = entry->second;
  if (!is_first && now - kind.logged_at < to_ns(kFailureLogInterval)) {
    ++kind.unlogged;
    return;
  }
  logger_.warn("Cannot {}, and will retry: {}{}", activity, error.message(),
               kind.unlogged > 0 ? fmt::format(" ({} similar failures were not logged)", kind.unlogged) : "");
  kind = {now, activity};
}

void FailureLog::recovered(const std::string& activity) {
  if (std::ranges::none_of(kinds_, [&](const auto& entry) { return entry.second.activity == activity; })) return;
  logger_.info("The broker can {} again", activity);
  for (auto& [code, kind] : kinds_) {
    if (kind.activity == activity) kind.activity.clear();
  }
}

}  // namespace cordwood::broker::tiering
