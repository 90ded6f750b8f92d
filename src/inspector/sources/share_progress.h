// Collects how far share groups have got in each partition, from the share coordinator's records and from the windows
// of partition leaders. Thread safety: none.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "base/clock.h"
#include "broker/metadata/image.h"
#include "broker/share_fetch/manager.h"
#include "broker/share_state/partition_state.h"
#include "broker/view.h"
#include "inspector/api.h"
#include "inspector/sources/source.h"

namespace cordwood::inspector {

class ShareProgress {
 public:
  // The most ranges that are kept for one partition. The later ones are left out.
  static constexpr std::size_t kMaxRanges = 1'000;

  // Skips a partition whose topic has been deleted.
  void add_stored(const broker::share_state::Key& key, const broker::share_state::PartitionState& state,
                  const broker::metadata::Image& image);
  // A window takes precedence over the stored state.
  void add_window(const broker::share_fetch::WindowView& view, const Clock& clock);
  // These add what a running broker knows: the stored state of all groups, or the state and the windows of one.
  void add_stored_on(const broker::View& broker);
  void add_group_on(const broker::View& broker, const std::string& group, const Clock& clock);

  // Returns the group's partitions by topic and number, without the fields that add_log_bounds() sets.
  std::vector<api::SharePartition> take(const std::string& group);

 private:
  std::map<std::string, std::map<TopicPartition, api::SharePartition>> groups_;
};

// Sets `log_start`, `log_end` and `lag`.
void add_log_bounds(api::SharePartition& partition, const PartitionBounds& bounds);

}  // namespace cordwood::inspector
