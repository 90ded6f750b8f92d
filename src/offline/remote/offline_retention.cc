#include "offline/remote/offline_retention.h"

#include "broker/tiering/log_views.h"
#include "remote_log/shared_store_mark.h"
#include "storage/log/tiering/log_tiering.h"

namespace cordwood::offline {

void apply_catalog(storage::PartitionLog& log, const remote_log::PartitionCatalog& catalog) {
  auto&& tiering = log.tiering();
  const auto highest = catalog.highest_offset(broker::tiering::history_of(log), tiering.local_start_offset());
  tiering.set_highest_remote_offset(highest, tiering.truncations());
}

std::string prepare_local_retention(io::FileSystem& fs, const DataDirectory& data, const Membership& membership,
                                    const Result<const remote_log::PartitionCatalog*>& catalog,
                                    storage::PartitionLog& log) {
  const std::string kept = "the topic is tiered, and no segment counts as uploaded, because ";
  if (!catalog) return kept + catalog.error().message();
  if (membership.is_member()) return kept + "a cluster member's catalog may be out of date";
  if (remote_log::SharedStoreMark::read(fs, data.paths(), TimestampMs{0}).is_set()) {
    return kept + "the directory is a copy, and the original may have deleted the objects";
  }
  apply_catalog(log, **catalog);
  return "the topic is tiered, so only local copies are deleted. Remote retention needs a running broker";
}

}  // namespace cordwood::offline
