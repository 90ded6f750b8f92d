#include "broker/replication/repair/peer_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <tuple>
#include <utility>

#include "broker/common/node_errors.h"
#include "broker/replication/repair/repair_rules.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/list_offsets.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

// Every broker that can be in a KRaft cluster serves these versions.
constexpr std::int16_t kPeerFetchVersion = 13;
constexpr std::int16_t kPeerListOffsetsVersion = 7;
constexpr std::int32_t kPeerDebuggingReplica = -2;
constexpr std::int32_t kPeerFetchBytes = MiB;

Error peer_error(ErrorCode error) {
  return {Errc::io, fmt::format("it responds with {}", describe_node_error(error))};
}

std::optional<protocol::NodeAddress> address_of_peer(const metadata::Image& image, NodeId id,
                                                     const std::string& listener) {
  const auto broker = image.brokers.find(id);
  if (broker == image.brokers.end() || broker->second.fenced) return std::nullopt;
  const auto endpoint = std::ranges::find(broker->second.endpoints, listener, &metadata::Endpoint::name);
  if (endpoint == broker->second.endpoints.end()) return std::nullopt;
  return protocol::NodeAddress{endpoint->host, endpoint->port};
}

Result<PeerBatches> peer_batches_in(protocol::Reply<protocol::FetchResponse> reply, Offset from) {
  const protocol::FetchResponse& response = reply.message;
  if (response.error_code != ErrorCode::NONE) return peer_error(response.error_code);
  if (response.responses.size() != 1 || response.responses.front().partitions.size() != 1) {
    return Error{Errc::io, "its response does not have the partition"};
  }
  const protocol::FetchResponse::Partition& partition = response.responses.front().partitions.front();
  PeerBatches read{
      .next = next(from), .high_watermark = Offset{partition.high_watermark}, .frame = std::move(reply.frame)};
  if (partition.error_code == ErrorCode::CORRUPT_MESSAGE) {
    // A held replica names the end of its hole in this field.
    read.next = std::max(read.next, Offset{partition.last_stable_offset});
    return read;
  }
  if (partition.error_code != ErrorCode::NONE) return peer_error(partition.error_code);
  const BytesView records = partition.records ? partition.records->bytes : BytesView();
  read.is_at_end = records.empty();
  read.valid = storage::split_replicated_batches(records);
  if (!read.valid.batches.empty() && read.valid.batches.front().info.last_offset < from) read.valid.keep_first(0);
  return read;
}

}  // namespace

void PeerClient::survey(const metadata::Image& image, const TopicPartition& partition,
                        std::function<void(PeerSurvey)> done) {
  struct Gathering {
    PeerSurvey survey;
    std::size_t waiting = 1;
    std::function<void(PeerSurvey)> done;
  };
  const auto gathering = std::make_shared<Gathering>(Gathering{.done = std::move(done)});
  const auto count_down = [gathering] {
    if (--gathering->waiting > 0) return;
    std::ranges::sort(gathering->survey.replicas, std::greater<>(),
                      [](const PeerReplica& peer) { return std::tuple(peer.is_leader, peer.tip, -peer.id.value); });
    gathering->done(std::move(gathering->survey));
  };
  const metadata::PartitionState& state = *image.partition(partition);
  for (const NodeId id : state.replicas) {
    if (id == config_.node_id) continue;
    const auto address = address_of_peer(image, id, config_.inter_broker_listener_name);
    if (!address) {
      gathering->survey.silence = fmt::format("broker {} is not running", id);
      continue;
    }
    ++gathering->waiting;
    probe({id, *address, partition, image.topic(partition.topic)->id, LeaderEpoch{state.leader_epoch},
           state.leader == id},
          [gathering, count_down, id](Result<PeerReplica> peer) {
            if (peer) {
              gathering->survey.replicas.push_back(std::move(*peer));
            } else {
              gathering->survey.silence = fmt::format("broker {} cannot be read: {}", id, peer.error().message());
            }
            count_down();
          });
  }
  count_down();
}

void PeerClient::probe(PeerReplica peer, std::function<void(Result<PeerReplica>)> done) {
  constexpr std::int64_t kLatest = -1;
  constexpr std::int64_t kEarliest = -2;
  const auto found = std::make_shared<PeerReplica>(std::move(peer));
  const auto on_end = [this, found, done](const Result<Offset>& end) {
    if (!end) return done(end.error());
    found->tip.end = std::max(*end, found->log_start);
    find_last_batch(*found, {found->log_start, found->tip.end, found->tip.end - OffsetDelta{1}}, done);
  };
  list_offset(*found, kEarliest, [this, found, done = std::move(done), on_end](const Result<Offset>& start) {
    if (!start) return done(start.error());
    found->log_start = *start;
    list_offset(*found, kLatest, on_end);
  });
}

// A compacted log that has lost its last segment may end with a gap. A binary search then finds the batch before it.
void PeerClient::find_last_batch(PeerReplica peer, TipSearch search, std::function<void(Result<PeerReplica>)> done) {
  const Offset from = std::max(search.next, peer.log_start);
  const auto on_read = [this, peer, search, from, done = std::move(done)](const Result<PeerBatches>& read) mutable {
    if (!read) return done(read.error());
    peer.high_watermark = read->high_watermark;
    if (read->is_at_end) {
      search.high = from;
    } else if (read->valid.batches.empty()) {
      peer.has_corrupt_tip = peer.log_start < peer.tip.end;
      return done(peer);
    } else {
      // Later batches may have been appended since the end was listed.
      const storage::BatchInfo& batch = read->valid.batches.front().info;
      peer.tip.epoch = batch.leader_epoch;
      search.low = next(batch.last_offset);
    }
    if (search.low < search.high) {
      search.next = search.low + OffsetDelta{(search.high - search.low).value / 2};
      return find_last_batch(peer, search, std::move(done));
    }
    peer.tip.end = std::min(peer.tip.end, search.low);
    done(peer);
  };
  request_batches(peer, from, on_read);
}

void PeerClient::list_offset(const PeerReplica& peer, std::int64_t timestamp,
                             std::function<void(Result<Offset>)> done) {
  protocol::ListOffsetsRequest request{.replica_id = kPeerDebuggingReplica};
  request.topics.push_back(
      {peer.partition.topic, {{peer.partition.partition.value, peer.leader_epoch.value, timestamp}}});
  protocol::call<protocol::ListOffsetsResponse>(
      connection_to(peer), request, kPeerListOffsetsVersion, timeout(),
      [done = std::move(done)](const Result<protocol::Reply<protocol::ListOffsetsResponse>>& reply) {
        if (!reply) return done(reply.error());
        const auto& topics = reply->message.topics;
        if (topics.size() != 1 || topics.front().partitions.size() != 1) {
          return done(Error{Errc::io, "its response does not have the partition"});
        }
        const auto& listed = topics.front().partitions.front();
        if (listed.error_code != ErrorCode::NONE) return done(peer_error(listed.error_code));
        if (listed.offset < 0) return done(peer_error(ErrorCode::OFFSET_NOT_AVAILABLE));
        done(Offset{listed.offset});
      });
}

void PeerClient::read(const PeerReplica& peer, Offset from, std::function<void(Result<PeerBatches>)> done) {
  request_batches(peer, from, [from, done = std::move(done)](Result<PeerBatches> read) {
    if (read && read->is_at_end) return done(Error{Errc::io, fmt::format("it sent no records at offset {}", from)});
    done(std::move(read));
  });
}

void PeerClient::request_batches(const PeerReplica& peer, Offset from, std::function<void(Result<PeerBatches>)> done) {
  protocol::FetchRequest request{.max_wait_ms = 0, .min_bytes = 0, .max_bytes = kPeerFetchBytes};
  request.replica_id = kRepairingFetcher;
  request.session_epoch = -1;
  request.topics.push_back({.topic_id = peer.topic_id,
                            .partitions = {{.partition = peer.partition.partition.value,
                                            .current_leader_epoch = peer.leader_epoch.value,
                                            .fetch_offset = from.value,
                                            .partition_max_bytes = kPeerFetchBytes}}});
  protocol::call<protocol::FetchResponse>(
      connection_to(peer), request, kPeerFetchVersion, timeout(),
      [from, done = std::move(done)](Result<protocol::Reply<protocol::FetchResponse>> reply) {
        if (!reply) return done(reply.error());
        done(peer_batches_in(std::move(*reply), from));
      });
}

protocol::ClientConnection& PeerClient::connection_to(const PeerReplica& peer) {
  std::unique_ptr<protocol::ClientConnection>& connection = connections_[peer.address];
  if (!connection) connection = loop_.connect(peer.address, fmt::format("broker-{}-repair", config_.node_id));
  return *connection;
}

// A held peer reads a whole segment before its first response.
DurationMs PeerClient::timeout() const {
  return config_.replica_socket_timeout_ms;
}

}  // namespace cordwood::broker
