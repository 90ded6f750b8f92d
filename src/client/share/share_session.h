// The client's side of a share session with one leader (KIP-932). It builds requests and does no I/O.
//
// 1. A ShareFetch with epoch 0 opens the session. It cannot carry acknowledgements.
// 2. Each later request has the next epoch, and names only the partitions that are new or have acknowledgements.
// 3. A ShareAcknowledge with epoch -1 closes the session. The leader then releases the unacknowledged records, as it
//    does when the connection breaks.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "client/share/acknowledgements.h"
#include "protocol/messages/share_acknowledge.h"
#include "protocol/messages/share_fetch.h"

namespace cordwood::client {

class ShareSession {
 public:
  bool is_open() const { return epoch_ != 0; }

  // The next request carries these.
  Acknowledgements& acknowledgements(const SharePartition& partition) { return unsent_[partition]; }
  bool has_acknowledgements() const;
  std::int64_t unsent_record_count() const;

  // These fill in the epoch and the topics, and advance the session. If the request fails, start a new session.
  protocol::ShareFetchRequest next_fetch(const std::set<SharePartition>& wanted);
  // The session must be open for these two.
  protocol::ShareAcknowledgeRequest next_acknowledge();
  protocol::ShareAcknowledgeRequest close();

 private:
  std::int32_t take_epoch();
  template <class Request>
  void add_partitions(Request& request);

  std::int32_t epoch_ = 0;  // of the next request
  std::set<SharePartition> partitions_;
  std::map<SharePartition, Acknowledgements> unsent_;
};

}  // namespace cordwood::client
