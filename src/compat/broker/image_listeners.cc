// The released listeners that take two images. Each compares them.
#include <memory>

#include "broker/groups/coordinator.h"
#include "broker/lifecycle/role.h"
#include "broker/metadata/image_delta.h"
#include "broker/preflight/cluster_watch.h"
#include "broker/replication/partition_table.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_state/coordinator.h"

namespace cordwood::broker {

void PartitionTable::apply_image(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after) {
  apply({before, after, metadata::compare_images(before, *after)});
}

void Role::update_partitions(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after) const {
  apply_to_partitions({before, after, metadata::compare_images(before, *after)});
}

void Role::update_coordinators(const metadata::Image& before,
                               const std::shared_ptr<const metadata::Image>& after) const {
  apply_to_coordinators({before, after, metadata::compare_images(before, *after)});
}

void groups::Coordinator::on_image(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after) {
  apply({before, after, metadata::compare_images(before, *after)});
}

void share_state::Coordinator::on_image(const metadata::Image& before, const metadata::Image& after) {
  apply({before, std::make_shared<const metadata::Image>(after), metadata::compare_images(before, after)});
}

void share_fetch::Manager::on_image(const metadata::Image& before, const metadata::Image& after) {
  apply({before, std::make_shared<const metadata::Image>(after), metadata::compare_images(before, after)});
}

Result<void> preflight::ClusterWatch::check_change(const metadata::Image& before, const metadata::Image& after) {
  return check_image_change(
      {before, std::make_shared<const metadata::Image>(after), metadata::compare_images(before, after)});
}

}  // namespace cordwood::broker
