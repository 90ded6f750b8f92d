#include "broker/replication/repair/peer_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <tuple>
#include <utility>

#include "broker/common/node_errors.h"
#include "broker/replication/repair/repair_rules.h"
#include "broker/replication/special_offsets.h"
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
constexpr DurationMs kThrottledRepairPause{100};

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
      .next = next(from), .high_watermark = Offset{partition.high_watermark}, .owner = std::move(reply.frame)};
  read.is_unconfirmed = partition.error_code == ErrorCode::CORRUPT_MESSAGE;
  if (partition.error_code != ErrorCode::NONE && !read.is_unconfirmed) return peer_error(partition.error_code);
  // A held replica names the end of its hole in this field.
  if (read.is_unconfirmed) read.next = std::max(read.next, Offset{partition.last_stable_offset});
  const BytesView records = partition.records ? partition.records->bytes : BytesView();
  read.is_at_end = records.empty() && !read.is_unconfirmed;
  read.valid = storage::split_replicated_batches(records);
  if (!read.valid.batches.empty() && read.valid.batches.front().info.last_offset < from) read.valid.keep_first(0);
  return read;
}

}  // namespace

std::string PeerReplica::name() const {
  return remote_history ? "remote storage" : fmt::format("broker {}", id);
}

void PeerClient::survey(const metadata::Image& image, const TopicPartition& partition, Tiering tiering,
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
          tiering, [gathering, count_down, id](Result<PeerReplica> peer) {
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

void PeerClient::probe(PeerReplica peer, Tiering tiering, std::function<void(Result<PeerReplica>)> done) {
  const auto found = std::make_shared<PeerReplica>(std::move(peer));
  const auto on_end = [this, found, done](const Result<Listed>& end) {
    if (!end) return done(end.error());
    found->tip.end = std::max(end->offset, found->local_start);
    find_last_batch(*found, {found->local_start, found->tip.end, found->tip.end - OffsetDelta{1}}, done);
  };
  const auto on_local_start = [this, found, done, on_end](const Result<Listed>& local) {
    if (!local) return done(local.error());
    found->local_start = std::max(local->offset, found->log_start);
    found->local_start_epoch = local->epoch;
    list_offset(*found, special_offsets::kLatest, on_end);
  };
  list_offset(*found, special_offsets::kEarliest,
              [this, found, tiering, done = std::move(done), on_local_start](const Result<Listed>& start) {
                if (!start) return done(start.error());
                found->log_start = start->offset;
                if (tiering == Tiering::off) return on_local_start(start);
                list_offset(*found, special_offsets::kEarliestLocal, on_local_start);
              });
}

// All records of an idle topic end up in remote storage. Such a log is no worse than one with local batches.
Result<PeerReplica> PeerClient::with_remote_tip(PeerReplica peer) const {
  const Offset last = peer.tip.end - OffsetDelta{1};
  if (peer.tip.epoch >= 0 || !peer.has_only_remotely(last)) return peer;
  const Result<LeaderEpoch> epoch = remote_epoch(peer, last);
  if (!epoch && epoch.error().code != Errc::out_of_range) return epoch.error();
  peer.tip.epoch = (epoch ? *epoch : peer.local_start_epoch.value_or(LeaderEpoch{-1})).value;
  // Only committed records are uploaded.
  if (epoch) peer.high_watermark = std::max(peer.high_watermark, peer.tip.end);
  return peer;
}

// A compacted log that has lost its last segment may end with a gap. A binary search then finds the batch before it.
void PeerClient::find_last_batch(PeerReplica peer, TipSearch search, std::function<void(Result<PeerReplica>)> done) {
  const Offset from = std::max(search.next, peer.local_start);
  const auto on_read = [this, peer, search, from, done = std::move(done)](const Result<PeerBatches>& read) mutable {
    if (!read) return done(read.error());
    peer.high_watermark = read->high_watermark;
    if (read->is_at_end) {
      search.high = from;
    } else if (read->valid.batches.empty()) {
      return done(with_remote_tip(peer));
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
    done(with_remote_tip(peer));
  };
  request_batches(peer, from, on_read);
}

void PeerClient::list_offset(const PeerReplica& peer, std::int64_t timestamp,
                             std::function<void(Result<Listed>)> done) {
  protocol::ListOffsetsRequest request{.replica_id = kPeerDebuggingReplica};
  request.topics.push_back(
      {peer.partition.topic, {{peer.partition.partition.value, peer.leader_epoch.value, timestamp}}});
  const std::int16_t version =
      timestamp == special_offsets::kEarliestLocal ? special_offsets::kEarliestLocalVersion : kPeerListOffsetsVersion;
  protocol::call<protocol::ListOffsetsResponse>(
      connection_to(peer), request, version, timeout(),
      [done = std::move(done)](const Result<protocol::Reply<protocol::ListOffsetsResponse>>& reply) {
        if (!reply) return done(reply.error());
        const auto& topics = reply->message.topics;
        if (topics.size() != 1 || topics.front().partitions.size() != 1) {
          return done(Error{Errc::io, "its response does not have the partition"});
        }
        const auto& listed = topics.front().partitions.front();
        if (listed.error_code != ErrorCode::NONE) return done(peer_error(listed.error_code));
        if (listed.offset < 0) return done(peer_error(ErrorCode::OFFSET_NOT_AVAILABLE));
        done(Listed{Offset{listed.offset},
                    listed.leader_epoch < 0 ? std::nullopt : std::optional(LeaderEpoch{listed.leader_epoch})});
      });
}

void PeerClient::read(const PeerReplica& peer, Offset from, std::function<void(Result<PeerBatches>)> done) {
  if (peer.remote_history) return read_remote(peer, from, std::move(done));
  if (peer.quota != nullptr && peer.quota->is_throttled(peer.partition) && peer.quota->is_exceeded()) {
    loop_.schedule(clock_.monotonic() + to_ns(kThrottledRepairPause),
                   [this, peer, from, done] { read(peer, from, done); });
    return;
  }
  request_batches(peer, from, [peer, from, done = std::move(done)](Result<PeerBatches> read) {
    if (read && peer.quota != nullptr && peer.quota->is_throttled(peer.partition)) {
      peer.quota->record({std::ssize(read->valid.bytes)});
    }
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

// --- the remote tier ---

Result<RemoteTier*> PeerClient::tier() const {
  if (remote_.tier() != nullptr) return remote_.tier();
  return Error{Errc::unsupported, "this broker has no settings for remote storage"};
}

Result<LeaderEpoch> PeerClient::remote_epoch(const PeerReplica& peer, Offset offset) const {
  return TRY(tier())->epoch_at({peer.topic_id, peer.partition}, offset,
                               peer.local_start_epoch.value_or(peer.leader_epoch));
}

Result<Offset> PeerClient::copied_end(const remote_log::TopicIdPartition& partition,
                                      const remote_log::LogHistory& history, Offset from) const {
  return TRY(tier())->copied_end(partition, history, from);
}

void PeerClient::find_remote_start(const remote_log::TopicIdPartition& partition, Offset next_offset,
                                   LeaderEpoch last_epoch, Offset log_start,
                                   std::function<void(Result<RemoteStart>)> done) {
  if (const Result<RemoteTier*> usable = tier(); !usable) return done(usable.error());
  remote_.run<RemoteStart>(
      partition, [=](RemotePartition& remote) { return remote.start_at(next_offset, last_epoch, log_start); },
      std::move(done));
}

void PeerClient::read_remote(const PeerReplica& source, Offset from, std::function<void(Result<PeerBatches>)> done) {
  const remote_log::TopicIdPartition partition{source.topic_id, source.partition};
  remote_log::LogHistory history = *source.remote_history;
  if (history.epochs().empty()) {
    const Result<LeaderEpoch> epoch = remote_epoch(source, from);
    if (!epoch && epoch.error().code != Errc::out_of_range) return done(epoch.error());
    if (epoch) history = remote_log::LogHistory({{*epoch, from}}, history.log_end());
  }
  // The catalog knows this without the store, which may be slow.
  const Result<Offset> end = copied_end(partition, history, from);
  if (!end) return done(end.error());
  if (*end == from) return done(PeerBatches{.next = Offset{INT64_MAX}});
  remote_.run<ByteVector>(
      partition, [history, from](RemotePartition& remote) { return remote.read(history, from); },
      [end = *end, done = std::move(done)](Result<ByteVector> bytes) {
        if (!bytes) return done(bytes.error());
        const auto owner = std::make_shared<const ByteVector>(std::move(*bytes));
        done(PeerBatches{.valid = storage::split_replicated_batches(*owner), .next = end, .owner = owner});
      });
}

// --- connections ---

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
