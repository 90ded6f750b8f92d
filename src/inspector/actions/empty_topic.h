// Empties a topic or a partition with DeleteRecords. The topic keeps its settings, and its offsets continue.
//
// Thread safety: safe for all threads. The function blocks.
#pragma once

#include <string>

#include "base/result.h"
#include "inspector/actions/action_context.h"
#include "inspector/api.h"

namespace cordwood::inspector {

// Moves the log start of each partition to its high watermark, on whichever broker leads it.
//
// Fails with Errc::unsupported for an internal topic and for one that is only compacted, with Errc::not_found or
// Errc::invalid for a wrong request, and with the first partition's error if none was emptied. Otherwise the result has
// the errors of single partitions.
Result<api::EmptiedTopic> delete_all_records(const ActionContext& context, const std::string& topic,
                                             const api::RecordDeletion& deletion);

}  // namespace cordwood::inspector
