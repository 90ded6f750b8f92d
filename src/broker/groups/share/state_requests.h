// Sends one request per partition of a share group to the share coordinator, and collects the results.
//
// Thread safety: as share_state::Persister. `done` runs once, before the function returns or later on any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/types.h"
#include "base/uuid.h"
#include "broker/groups/share/state_partitions.h"
#include "broker/share_state/persister.h"

namespace cordwood::broker::groups::share {

struct StateRequest {
  Uuid topic_id;
  std::int32_t partition = 0;
  // The input of initialize_states(), and the output of read_state_summaries(). It has no batches.
  share_state::PartitionState state = {};
  share_state::Status status = {};
};
using StateRequests = std::vector<StateRequest>;
using StateRequestsDone = std::function<void(StateRequests)>;

// One request for each partition, in order.
StateRequests to_state_requests(const PartitionsByTopic& topics);
// The first request that failed, or null.
const StateRequest* find_failure(const StateRequests& requests);

void initialize_states(share_state::Persister& persister, const std::string& group_id, StateRequests requests,
                       StateRequestsDone done);
void read_state_summaries(share_state::Persister& persister, const std::string& group_id, StateRequests requests,
                          StateRequestsDone done);
void remove_states(share_state::Persister& persister, const std::string& group_id, StateRequests requests,
                   StateRequestsDone done);

}  // namespace cordwood::broker::groups::share
