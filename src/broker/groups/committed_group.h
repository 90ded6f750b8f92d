// One group without the writes that the high watermark has not passed, which a failover could take back.
//
// The members of a classic group are soft state, as in Kafka, so only its creation and deletion are hidden.
// A single node hides nothing (GroupStore::hide_uncommitted_changes()).
// Thread safety: none. It is valid until the store changes.
#pragma once

#include <string>

#include "broker/groups/group_store.h"

namespace cordwood::broker::groups {

class CommittedGroup {
 public:
  CommittedGroup(const GroupStore& store, const std::string& id);
  CommittedGroup(const CommittedGroup&) = delete;
  CommittedGroup& operator=(const CommittedGroup&) = delete;

  // These return null unless the id names a group of that type.
  const Group* classic() const { return classic_; }
  const consumer::Group* consumer() const { return consumer_; }

 private:
  const Group* classic_;
  const consumer::Group* consumer_;
  consumer::Group rewound_;
};

}  // namespace cordwood::broker::groups
