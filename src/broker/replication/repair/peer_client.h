// Reads the logs of other replicas, leaders or not, with ListOffsets and Fetch. The peers may be Kafka brokers.
// For a tiered partition, it also reads the remote tier.
//
// Thread safety: use it on its loop only, and destroy it after that loop has stopped. Callbacks run on the loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "broker/replication/leader/replication_quotas.h"
#include "broker/replication/remote_tier.h"
#include "protocol/client_connection.h"
#include "storage/repair/held_log.h"

namespace cordwood::broker {

// One other replica of a partition, as it was when it was asked.
struct PeerReplica {
  NodeId id;
  protocol::NodeAddress address;
  TopicPartition partition;
  Uuid topic_id;
  // Every request names it. A replica truncates only after a change of epoch, so its log cannot change unnoticed.
  LeaderEpoch leader_epoch;
  bool is_leader = false;
  Offset log_start;
  Offset high_watermark;
  storage::LogTip tip;  // Its epoch is -1 if the last batch is corrupt.
  // Set if the replication throttle applies. It never does to a repair that the partition is waiting for.
  ReplicationQuota* quota = nullptr;
  // It has the records from its log start up to this offset, but serves none of them: they are in remote storage.
  Offset local_start;
  std::optional<LeaderEpoch> local_start_epoch;

  // Set if this stands for the remote tier and not for a broker. Without epochs, it has the records of the newest
  // history that does not exceed `leader_epoch`.
  std::optional<remote_log::LogHistory> remote_history;

  bool has_only_remotely(Offset offset) const { return log_start <= offset && offset < local_start; }
  // For messages.
  std::string name() const;
};

struct PeerSurvey {
  std::vector<PeerReplica> replicas;   // those that responded: the leader first, and then the best log
  std::optional<std::string> silence;  // set if one did not, and says why

  const PeerReplica* leader() const {
    return !replicas.empty() && replicas.front().is_leader ? replicas.data() : nullptr;
  }
};

struct PeerBatches {
  storage::ReplicatedBatches valid;  // empty if the peer's copy is corrupt at that offset
  Offset next;                       // in that case, the next offset that is worth asking for
  Offset high_watermark;
  std::shared_ptr<const void> owner;  // of the bytes
  bool is_at_end = false;             // the peer has no batch from that offset on
  bool is_unconfirmed = false;        // the batch lies in a hole there, because no neighbour confirms its offset
};

class PeerClient {
 public:
  enum class Tiering : std::uint8_t { off, on };

  // All must outlive this object. `tier` may be null.
  PeerClient(const Config& config, const Clock& clock, protocol::ClientLoop& loop, RemoteTier* tier)
      : config_(config), clock_(clock), loop_(loop), remote_(tier, loop) {}

  // Asks all other replicas of the partition where their logs start and end. `done` may run before this returns.
  void survey(const metadata::Image& image, const TopicPartition& partition, Tiering tiering,
              std::function<void(PeerSurvey)> done);
  // Reads about a megabyte from the first batch that reaches `from`, which must lie inside the peer's local log.
  void read(const PeerReplica& peer, Offset from, std::function<void(Result<PeerBatches>)> done);

  // These three fail like the RemoteTier, and with Errc::unsupported if the broker has no remote storage.
  // The leader epoch of an offset that the peer has only remotely.
  Result<LeaderEpoch> remote_epoch(const PeerReplica& peer, Offset offset) const;
  Result<Offset> copied_end(const remote_log::TopicIdPartition& partition, const remote_log::LogHistory& history,
                            Offset from) const;
  // See RemotePartition::start_at(). `done` may run before this returns.
  void find_remote_start(const remote_log::TopicIdPartition& partition, Offset next_offset, LeaderEpoch last_epoch,
                         Offset log_start, std::function<void(Result<RemoteStart>)> done);

  // Closes the connections. No request may be outstanding.
  void disconnect() { connections_.clear(); }

 private:
  struct Listed {
    Offset offset;
    std::optional<LeaderEpoch> epoch;
  };

  void probe(PeerReplica peer, Tiering tiering, std::function<void(Result<PeerReplica>)> done);
  Result<PeerReplica> with_remote_tip(PeerReplica peer) const;
  void read_remote(const PeerReplica& source, Offset from, std::function<void(Result<PeerBatches>)> done);
  Result<RemoteTier*> tier() const;
  // The last batch ends at or above `low`, and at or below `high`.
  struct TipSearch {
    Offset low;
    Offset high;
    Offset next;
  };
  void find_last_batch(PeerReplica peer, TipSearch search, std::function<void(Result<PeerReplica>)> done);
  void request_batches(const PeerReplica& peer, Offset from, std::function<void(Result<PeerBatches>)> done);
  void list_offset(const PeerReplica& peer, std::int64_t timestamp, std::function<void(Result<Listed>)> done);
  protocol::ClientConnection& connection_to(const PeerReplica& peer);
  DurationMs timeout() const;

  const Config& config_;
  const Clock& clock_;
  protocol::ClientLoop& loop_;
  RemoteCalls remote_;
  std::map<protocol::NodeAddress, std::unique_ptr<protocol::ClientConnection>> connections_;
};

}  // namespace cordwood::broker
