// Lets local retention run on a tiered log without a broker.
#pragma once

#include <string>

#include "base/result.h"
#include "datadir/data_directory.h"
#include "offline/replica/membership.h"
#include "remote_log/catalog/partition_catalog.h"
#include "storage/log/partition_log.h"

namespace cordwood::offline {

// Tells an opened log how far its copies reach, so that local retention deletes those segments.
void apply_catalog(storage::PartitionLog& log, const remote_log::PartitionCatalog& catalog);

// Does that for `retain`, unless the catalog may list copies that do not exist. Returns a sentence about what `retain`
// leaves to the broker.
std::string prepare_local_retention(io::FileSystem& fs, const DataDirectory& data, const Membership& membership,
                                    const Result<const remote_log::PartitionCatalog*>& catalog,
                                    storage::PartitionLog& log);

}  // namespace cordwood::offline
