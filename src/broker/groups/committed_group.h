// One group without the writes that the high watermark has not passed, which a failover could take back.
//
// The members of a classic group are soft state, as in Kafka, so only its creation and deletion are hidden.
// A single node hides nothing (GroupStore::hide_uncommitted_changes()).
// Thread safety: none. It is valid until the store changes.
#pragma once

#include <optional>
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
  const share::Group* share() const { return share_; }
  const streams::Group* streams() const { return streams_; }
  bool exists() const {
    return classic_ != nullptr || consumer_ != nullptr || share_ != nullptr || streams_ != nullptr;
  }

 private:
  const Group* classic_;
  const consumer::Group* consumer_;
  const share::Group* share_;
  const streams::Group* streams_;
  std::optional<consumer::Group> rewound_consumer_;
  std::optional<share::Group> rewound_share_;
  std::optional<streams::Group> rewound_streams_;
};

}  // namespace cordwood::broker::groups
