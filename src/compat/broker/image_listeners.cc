// The released listeners that take two images. Each compares them.
#include <memory>

#include "broker/groups/coordinator.h"
#include "broker/lifecycle/role.h"
#include "broker/metadata/image_delta.h"
#include "broker/preflight/cluster_watch.h"
#include "broker/replication/partition_table.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_fetch/session_cache.h"
#include "broker/share_state/coordinator.h"

namespace cordwood::broker {
namespace {

// The partition table follows `topics_by_id`, with which `topics` may disagree in an image that a program has built.
std::shared_ptr<const metadata::Image> with_topics_from_ids(const metadata::Image& image) {
  auto copy = std::make_shared<metadata::Image>(image);
  copy->topics = {};
  for (const auto& [id, topic] : image.topics_by_id) copy->topics.insert_or_assign(topic->name, topic);
  return copy;
}

}  // namespace

void PartitionTable::apply_image(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after) {
  const auto from = with_topics_from_ids(before);
  const auto to = with_topics_from_ids(*after);
  apply({*from, to, metadata::compare_images(*from, *to)});
}

void Role::update_partitions(const metadata::Image& before, const std::shared_ptr<const metadata::Image>& after) const {
  const auto from = with_topics_from_ids(before);
  const auto to = with_topics_from_ids(*after);
  apply_to_partitions({*from, to, metadata::compare_images(*from, *to)});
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

void share_fetch::SessionCache::on_image(const metadata::Image& /*before*/, const metadata::Image& after) {
  recount(after);
}

Result<void> preflight::ClusterWatch::check_change(const metadata::Image& before, const metadata::Image& after) {
  return check_image_change(
      {before, std::make_shared<const metadata::Image>(after), metadata::compare_images(before, after)});
}

}  // namespace cordwood::broker
