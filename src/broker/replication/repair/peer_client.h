// Reads the logs of other replicas, leaders or not, with ListOffsets and Fetch. The peers may be Kafka brokers.
//
// Thread safety: use it on its loop only, and destroy it after that loop has stopped. Callbacks run on the loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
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
  storage::LogTip tip;
  bool has_corrupt_tip = false;  // its epoch is then unknown
  bool has_diverged = false;     // from the committed log; see mark_diverged_logs()
};

struct PeerSurvey {
  std::vector<PeerReplica> replicas;  // those that responded: the leader first, and then the best log
  std::string silence;                // why one did not; empty if all did

  const PeerReplica* leader() const {
    return !replicas.empty() && replicas.front().is_leader ? replicas.data() : nullptr;
  }
};

struct PeerBatches {
  storage::ReplicatedBatches valid;  // empty if the peer's copy is corrupt at that offset
  Offset next;                       // in that case, the next offset that is worth asking for
  Offset high_watermark;
  std::shared_ptr<protocol::Frame> frame;  // owns the bytes
  bool is_at_end = false;                  // the peer has no batch from that offset on
};

class PeerClient {
 public:
  // Both must outlive this object.
  PeerClient(const Config& config, protocol::ClientLoop& loop) : config_(config), loop_(loop) {}

  // Asks all other replicas of the partition where their logs start and end. `done` may run before this returns.
  void survey(const metadata::Image& image, const TopicPartition& partition, std::function<void(PeerSurvey)> done);
  // Reads about a megabyte from the first batch that reaches `from`, which must lie inside the peer's log.
  void read(const PeerReplica& peer, Offset from, std::function<void(Result<PeerBatches>)> done);
  // Closes the connections. No request may be outstanding.
  void disconnect() { connections_.clear(); }

 private:
  void probe(PeerReplica peer, std::function<void(Result<PeerReplica>)> done);
  // The last batch ends at or above `low`, and at or below `high`.
  struct TipSearch {
    Offset low;
    Offset high;
    Offset next;
  };
  void find_last_batch(PeerReplica peer, TipSearch search, std::function<void(Result<PeerReplica>)> done);
  void request_batches(const PeerReplica& peer, Offset from, std::function<void(Result<PeerBatches>)> done);
  void list_offset(const PeerReplica& peer, std::int64_t timestamp, std::function<void(Result<Offset>)> done);
  protocol::ClientConnection& connection_to(const PeerReplica& peer);
  DurationMs timeout() const;

  const Config& config_;
  protocol::ClientLoop& loop_;
  std::map<protocol::NodeAddress, std::unique_ptr<protocol::ClientConnection>> connections_;
};

}  // namespace cordwood::broker
