#include "node/descriptors/connection_share.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/resources/descriptor_budget.h"
#include "broker/role/cluster_role.h"
#include "node/descriptors/descriptor_needs.h"
#include "storage/manager/log_manager.h"
#include "storage/segment/open_files.h"

namespace cordwood::node {
namespace {

std::int64_t own_connection_share(const DescriptorBudget& budget, broker::Broker& broker, std::int64_t peers) {
  if (budget.has_cluster_needs()) return budget.connections(0);
  const broker::Config& config = broker.config();
  const std::int64_t share = budget.connections(fixed_descriptors(config, &broker.memory()));
  if (!broker.cluster_role().has_other_brokers()) return share;
  // A member of a large cluster may work with only a few of its peers, so clients always keep half of their share.
  const std::int64_t outgoing = outgoing_descriptors(config, peers);
  if (outgoing > share / 2) {
    broker.logger().warn(
        "with a limit of {} open files, this broker can run out of file descriptors when it replicates from {} other "
        "brokers; raise it with ulimit -n {}",
        budget.limit(), peers,
        budget.limit_for_connections(2 * outgoing + fixed_descriptors(config, &broker.memory())));
  }
  return share - std::min(outgoing, share / 2);
}

}  // namespace

net::ConnectionLimits::Settings within_descriptor_budget(net::ConnectionLimits::Settings limits, broker::Broker& broker,
                                                         std::int64_t peers) {
  const auto& given = broker.environment().descriptors;
  const DescriptorBudget budget = given ? *given : DescriptorBudget::for_process();
  limits.max_delayed_closes = budget.delayed_closes();
  limits.claim_descriptors = [own = own_connection_share(budget, broker, peers),
                              files = broker.logs().open_files()](std::int64_t wanted) {
    const std::size_t borrowed = files->lend(static_cast<std::size_t>(std::max<std::int64_t>(wanted - own, 0)));
    return std::min(wanted, own) + static_cast<std::int64_t>(borrowed);
  };
  return limits;
}

}  // namespace cordwood::node
