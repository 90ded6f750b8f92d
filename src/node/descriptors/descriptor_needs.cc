#include "node/descriptors/descriptor_needs.h"

#include <fmt/format.h>

#include <iterator>

#include "net/server.h"

namespace cordwood::node {
namespace {

constexpr std::int64_t kDescriptorsPerLoop = 2;      // epoll and an eventfd
constexpr std::int64_t kDescriptorsPerHttpPort = 4;  // a loop, its timer and the socket
// Heartbeats and the metadata log always have one. Forwarded requests and ISR changes open theirs on demand.
constexpr std::int64_t kIdleControllerConnections = 2;
constexpr std::int64_t kControllerConnections = 4;
// To each other broker: for transactions, for share groups and for consumer lag.
constexpr std::int64_t kCoordinatorConnections = 3;
// The standard streams, signals, the control port, and the controller's loop, listener, lock and log.
constexpr std::int64_t kLocalClusterDescriptors = 14;

// Each fetcher has a loop and a connection.
std::int64_t fetcher_descriptors(const broker::Config& config) {
  return config.num_replica_fetchers * (kDescriptorsPerLoop + 1);
}

}  // namespace

std::int64_t fixed_descriptors(const broker::Config& config, const MemoryBudget* memory) {
  return kDescriptorsPerLoop * net::loop_count(config.num_network_threads, memory) + std::ssize(config.listeners) +
         std::ssize(config.log_dirs);
}

std::int64_t outgoing_descriptors(const broker::Config& config, std::int64_t peers) {
  // The loops are those of the controller's connections and of consumer lag.
  return 2 * kDescriptorsPerLoop + kControllerConnections +
         peers * (fetcher_descriptors(config) + kCoordinatorConnections);
}

Result<DescriptorBudget> budget_for_local_cluster(const DescriptorBudget& budget, const broker::Config& config,
                                                  const MemoryBudget* memory, HttpPorts http, Logger& logger) {
  const std::int64_t brokers = budget.brokers();
  const std::int64_t peers = brokers - 1;
  constexpr std::int64_t kMetadataLog = 1;
  const std::int64_t fixed =
      fixed_descriptors(config, memory) + kMetadataLog + (http == HttpPorts::none ? 0 : kDescriptorsPerHttpPort);
  // The controller's ends of its connections are in this process too.
  const std::int64_t working = fixed + outgoing_descriptors(config, peers) + kControllerConnections;
  const DescriptorBudget result =
      budget.with_cluster_needs({.descriptors = kLocalClusterDescriptors + brokers * working,
                                 .peer_connections = peers * (config.num_replica_fetchers + kCoordinatorConnections)});
  if (result.is_sufficient()) return result;

  // An idle broker, one segment, one client, and one fetcher with both ends of its connection.
  const std::int64_t idle = fixed + kDescriptorsPerLoop + 2 * kIdleControllerConnections;
  const std::int64_t minimal = idle + 2 + (peers > 0 ? kDescriptorsPerLoop + 2 : 0);
  if (budget.limit() < kLocalClusterDescriptors + brokers * minimal) {
    return Error{Errc::limit, fmt::format("{} brokers cannot run with a limit of {} open files; raise it with "
                                          "ulimit -n {}, or start fewer brokers",
                                          brokers, budget.limit(), result.sufficient_limit())};
  }
  logger.warn(
      "with a limit of {} open files, {} brokers can run out of file descriptors when they all replicate from each "
      "other; raise it with ulimit -n {}, or start fewer brokers",
      budget.limit(), brokers, result.sufficient_limit());
  return result;
}

}  // namespace cordwood::node
