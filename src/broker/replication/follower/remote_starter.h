// Finds where a follower continues when the leader has the next records only in remote storage, and fetches the leader
// epochs and the producer state at that offset (KIP-405, KIP-1023).
//
// It has a connection of its own, and the store is called on another thread, so the fetcher's other partitions wait
// for neither. Design: docs/contributing/internals/cluster.md.
//
// Thread safety: use it on its loop only, and destroy it after that loop has stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "broker/config.h"
#include "broker/replication/remote_tier.h"
#include "protocol/client_connection.h"

namespace cordwood::broker {

// Where a follower's log restarts. Without `remote`, the leader has all its records locally.
struct FollowerStart {
  Offset log_start;  // the leader's
  std::optional<RemoteStart> remote;
};

class RemoteStarter {
 public:
  struct Request {
    remote_log::TopicIdPartition partition;
    LeaderEpoch leader_epoch;
    protocol::NodeAddress leader;
    std::int16_t metadata_version = 0;
    bool skips_uploaded = false;  // start at the first record that has no copy, and not at the leader's local start
  };
  // Errors: those of the leader, the catalog and the store. All are worth a retry.
  using Done = std::function<void(Result<FollowerStart>)>;

  // The references must outlive this object.
  RemoteStarter(const Config& config, RemoteTier& tier, protocol::ClientLoop& loop, std::string client_id);

  // `done` runs once on the loop, and never before this returns.
  void find_start(const Request& request, Done done);

 private:
  struct Listed {
    Offset offset;  // -1 if the leader has none
    LeaderEpoch epoch;
  };
  struct Search {
    Request request;
    Done done;
    Offset log_start;
  };
  using SearchPtr = std::shared_ptr<Search>;

  void find_last_uploaded(const SearchPtr& search);
  void find_local_start(const SearchPtr& search);
  void find_last_epoch(const SearchPtr& search, Listed first_local);
  void download(const SearchPtr& search, Offset next_offset, LeaderEpoch last_epoch);
  // Ends the search instead of calling `then` if the request fails.
  void list_offset(const SearchPtr& search, std::int64_t timestamp, std::function<void(Listed)> then);
  void end(const SearchPtr& search, Result<FollowerStart> result);
  protocol::ClientConnection& connection_to(const protocol::NodeAddress& leader);

  const Config& config_;
  protocol::ClientLoop& loop_;
  const std::string client_id_;
  RemoteCalls remote_;
  std::size_t searches_ = 0;
  std::map<protocol::NodeAddress, std::unique_ptr<protocol::ClientConnection>>
      connections_;  // while there are searches
};

}  // namespace cordwood::broker
