#include "broker/lifecycle/memory_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace cordwood::broker {

Result<std::shared_ptr<MemoryBudget>> memory_budget_for(const Config& config, int brokers) {
  const ByteCount setting = config.max_memory_bytes;
  if (setting.value > 0 && setting < MemoryBudget::kMinTotal) {
    const auto origin = config.origins.find("cordwood.max.memory.bytes");
    return Error{
        Errc::invalid,
        fmt::format("{}cordwood.max.memory.bytes is {}, but it counts bytes and must be at least {} (32 MiB)",
                    origin == config.origins.end() ? "" : origin->second + ": ", setting, MemoryBudget::kMinTotal)};
  }
  return MemoryBudget::for_process(setting, brokers);
}

std::int64_t affordable_connections(const MemoryBudget& budget, const Config& config) {
  constexpr std::int64_t kPlaintextBytes = 8 * KiB;
  constexpr std::int64_t kTlsBytes = 32 * KiB;
  const bool has_tls = std::ranges::any_of(config.listeners, [](const ListenerAddress& listener) {
    return (listener.protocol.empty() ? listener.name : listener.protocol).ends_with("SSL");
  });
  return budget.connections().value / (has_tls ? kTlsBytes : kPlaintextBytes);
}

}  // namespace cordwood::broker
