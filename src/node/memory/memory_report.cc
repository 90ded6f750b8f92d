#include "node/memory/memory_report.h"

#include <fmt/format.h>

#include <cstdint>
#include <vector>

#include "base/metrics/text_writer.h"
#include "base/resources/memory_budget.h"
#include "broker/lifecycle/memory_settings.h"
#include "broker/replication/fetch_session.h"

namespace cordwood::node {

void log_small_memory_budget(broker::Broker& broker) {
  const MemoryBudget& budget = broker.memory();
  if (budget.total().value >= 1 * GiB) return;
  broker.logger().info("the memory budget is {} MiB ({}), which allows {} connections", budget.total().value / MiB,
                       budget.source(), broker::affordable_connections(budget, broker.config()));
}

std::string memory_metrics_text(broker::Broker& broker, const net::Server& server) {
  struct Share {
    const char* use;
    ByteCount used;
    ByteCount limit;
  };
  const net::Server::MemoryUse network = server.memory_use();
  const MemoryPool& large_work = *broker.memory().large_work();
  std::vector shares{
      Share{"requests", network.requests, network.request_limit},
      Share{"responses", network.responses, network.response_limit},
      Share{"sessions", broker.fetch_sessions().bytes(), broker.fetch_sessions().max_bytes()},
      Share{"large_work", large_work.used(), large_work.capacity()},
  };
  if (broker.config().remote_log.is_enabled) {
    const MemoryPool& reads = *broker.memory().remote_reads();
    const MemoryPool& uploads = *broker.memory().remote_uploads();
    shares.push_back({"remote_reads", reads.used(), reads.capacity()});
    shares.push_back({"remote_uploads", uploads.used(), uploads.capacity()});
  }
  metrics::TextWriter text;
  text.family("cordwood_memory_budget_bytes", "gauge", "The memory budget of the process, in bytes.");
  text.sample("", broker.memory().total().value);
  text.family("cordwood_memory_used_bytes", "gauge", "Memory in use in one share of the budget, in bytes.");
  for (const Share& share : shares) text.sample(fmt::format(R"(use="{}")", share.use), share.used.value);
  text.family("cordwood_memory_limit_bytes", "gauge", "The use of one share at which clients have to wait, in bytes.");
  for (const Share& share : shares) text.sample(fmt::format(R"(use="{}")", share.use), share.limit.value);
  return text.take();
}

}  // namespace cordwood::node
