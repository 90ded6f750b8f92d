// Resets the offsets of a group, and deletes a group.
//
// The requests go to the group's coordinator and to the partitions' leaders, which may be other brokers. Every function
// fails with Errc::not_found for an unknown group, with Errc::locked while the group has members, and with Errc::closed
// if a broker does not respond in time.
// Thread safety: safe for all threads. The functions block.
#pragma once

#include <string>

#include "base/result.h"
#include "inspector/actions/action_context.h"
#include "inspector/api.h"

namespace cordwood::inspector {

// Changes nothing. Also fails with Errc::not_found for an unknown topic, and with Errc::invalid for a share group.
Result<api::ResetPreview> preview_offset_reset(const ActionContext& context, const std::string& group,
                                               const api::OffsetReset& reset);

// Commits the offsets that a preview would show at this moment.
Result<api::Done> reset_group_offsets(const ActionContext& context, const std::string& group,
                                      const api::OffsetReset& reset);

Result<api::Done> delete_idle_group(const ActionContext& context, const std::string& group,
                                    const api::GroupDeletion& deletion);

}  // namespace cordwood::inspector
