#include "node/descriptors/connection_share.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>

#include "base/cpus.h"
#include "base/resources/descriptor_budget.h"
#include "storage/manager/log_manager.h"
#include "storage/segment/open_files.h"

namespace cordwood::node {
namespace {

// Each event loop has two, each listener its socket, and each log directory its lock.
std::int64_t fixed_descriptors(const broker::Config& config) {
  const std::int64_t loops = config.num_network_threads > 0 ? config.num_network_threads : available_cpus();
  return 2 * loops + std::ssize(config.listeners) + std::ssize(config.log_dirs);
}

}  // namespace

net::ConnectionLimits::Settings within_descriptor_budget(net::ConnectionLimits::Settings limits,
                                                         broker::Broker& broker) {
  const auto& given = broker.environment().descriptors;
  const DescriptorBudget budget = given ? *given : DescriptorBudget::for_process();
  limits.max_delayed_closes = budget.delayed_closes();
  limits.claim_descriptors = [own = budget.connections(fixed_descriptors(broker.config())),
                              files = broker.logs().open_files()](std::int64_t wanted) {
    const std::size_t borrowed = files->lend(static_cast<std::size_t>(std::max<std::int64_t>(wanted - own, 0)));
    return std::min(wanted, own) + static_cast<std::int64_t>(borrowed);
  };
  return limits;
}

}  // namespace cordwood::node
