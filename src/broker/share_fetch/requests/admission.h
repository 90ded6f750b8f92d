// Admits a ShareFetch or ShareAcknowledge request to its share session, and turns it into a ShareRequest.
//
// Thread safety: safe for all threads.
#pragma once

#include <optional>
#include <string>

#include "broker/exchange.h"
#include "broker/groups/feature_activation.h"
#include "broker/share_fetch/delayed_request.h"
#include "broker/share_fetch/manager.h"
#include "protocol/messages/share_acknowledge.h"
#include "protocol/messages/share_fetch.h"

namespace cordwood::broker::share_fetch {

// Checks the feature, the group with its ACL, and the member ID. Returns the error for the whole request.
protocol::ErrorCode check_share_member(const groups::FeatureGate& features, const Exchange& exchange,
                                       const std::optional<std::string>& group_id,
                                       const std::optional<std::string>& member_id);

bool has_acknowledgement_batches(const protocol::ShareFetchRequest& request);

// The request must have passed check_share_member(). Both authorize its partitions and fill in `work`, whose
// acknowledgements point into `request`. They return the error of a request that must be rejected at once.
protocol::ErrorCode admit_to_session(Manager& manager, const Exchange& exchange,
                                     const protocol::ShareFetchRequest& request, ShareRequest& work);
protocol::ErrorCode admit_to_session(Manager& manager, const Exchange& exchange,
                                     const protocol::ShareAcknowledgeRequest& request, ShareRequest& work);

}  // namespace cordwood::broker::share_fetch
