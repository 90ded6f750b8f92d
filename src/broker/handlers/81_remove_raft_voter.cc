// RemoveRaftVoter (key 81), version 0, on a single node. A cluster member forwards it.
//
// It always fails, because the embedded controller is the only voter.
#include "broker/admin/cluster_access.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/metadata/controller/cluster/quorum_changes.h"

namespace cordwood::broker {

void handle_remove_raft_voter(Broker& broker, Exchange exchange) {
  protocol::RemoveRaftVoterRequest request;
  if (!exchange.decode(request) || !admit_cluster_request(exchange, request)) return;
  exchange.answer(metadata::reject_voter_removal(*broker.image(), broker.metadata_source().cluster_id(), request));
}

}  // namespace cordwood::broker
