#include "broker/replication/follower/remote_starter.h"

#include <fmt/format.h>

#include <utility>

#include "broker/common/node_errors.h"
#include "broker/replication/follower/follower_rules.h"
#include "broker/replication/special_offsets.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/offset_for_leader_epoch.h"

namespace cordwood::broker {
namespace {

constexpr std::int16_t kStarterEpochRequestVersion = 4;

// The result for the only partition of a request.
template <class Response>
Result<typename Response::Partition> leader_result_in(const Result<protocol::Reply<Response>>& reply) {
  if (!reply) return reply.error();
  const auto& topics = reply->message.topics;
  if (topics.size() != 1 || topics.front().partitions.size() != 1) {
    return Error{Errc::io, "the leader's response does not have the partition"};
  }
  const typename Response::Partition& result = topics.front().partitions.front();
  if (result.error_code == protocol::ErrorCode::NONE) return result;
  return Error{Errc::io, fmt::format("the leader responds with {}", describe_node_error(result.error_code))};
}

}  // namespace

RemoteStarter::RemoteStarter(const Config& config, RemoteTier& tier, protocol::ClientLoop& loop, std::string client_id)
    : config_(config), loop_(loop), client_id_(std::move(client_id)), remote_(&tier, loop) {}

void RemoteStarter::find_start(const Request& request, Done done) {
  ++searches_;
  const auto search = std::make_shared<Search>(Search{request, std::move(done)});
  list_offset(search, special_offsets::kEarliest, [this, search](Listed start) {
    if (start.offset < Offset{0}) return end(search, Error{Errc::io, "the leader does not know its log start"});
    search->log_start = start.offset;
    const bool can_ask =
        replica_list_offsets_version(search->request.metadata_version) >= special_offsets::kLatestTieredVersion;
    if (search->request.skips_uploaded && can_ask) return find_last_uploaded(search);
    find_local_start(search);
  });
}

// Kafka's follower asks for the offset after this one (-6). That needs a later metadata.version, and the leader reports
// none if all its records are uploaded.
void RemoteStarter::find_last_uploaded(const SearchPtr& search) {
  list_offset(search, special_offsets::kLatestTiered, [this, search](Listed last) {
    if (last.offset < search->log_start || last.epoch < LeaderEpoch{0}) return find_local_start(search);
    download(search, next(last.offset), last.epoch);
  });
}

void RemoteStarter::find_local_start(const SearchPtr& search) {
  list_offset(search, special_offsets::kEarliestLocal, [this, search](Listed local) {
    if (local.offset >= Offset{0}) return find_last_epoch(search, local);
    end(search, Error{Errc::io, "the leader does not know its local start"});
  });
}

// The record before `first_local` has the same epoch, unless the previous epoch ends just there.
void RemoteStarter::find_last_epoch(const SearchPtr& search, Listed first_local) {
  if (first_local.offset <= search->log_start) return end(search, FollowerStart{search->log_start});
  if (first_local.epoch < LeaderEpoch{0}) {
    return end(search, Error{Errc::io, fmt::format("the leader knows no epoch for offset {}", first_local.offset)});
  }
  if (first_local.epoch == LeaderEpoch{0}) return download(search, first_local.offset, first_local.epoch);
  const Request& asked = search->request;
  protocol::OffsetForLeaderEpochRequest request{.replica_id = config_.node_id.value};
  request.topics.push_back(
      {asked.partition.name.topic,
       {{asked.partition.name.partition.value, asked.leader_epoch.value, first_local.epoch.value - 1}}});
  protocol::call<protocol::OffsetForLeaderEpochResponse>(
      connection_to(asked.leader), request, kStarterEpochRequestVersion, config_.replica_socket_timeout_ms,
      [this, search, first_local](const Result<protocol::Reply<protocol::OffsetForLeaderEpochResponse>>& reply) {
        const auto previous = leader_result_in(reply);
        if (!previous) return end(search, previous.error());
        const bool ends_there = previous->leader_epoch >= 0 && Offset{previous->end_offset} >= first_local.offset;
        download(search, first_local.offset, ends_there ? LeaderEpoch{previous->leader_epoch} : first_local.epoch);
      });
}

void RemoteStarter::download(const SearchPtr& search, Offset next_offset, LeaderEpoch last_epoch) {
  remote_.run<RemoteStart>(
      search->request.partition,
      [next_offset, last_epoch, log_start = search->log_start](RemotePartition& remote) {
        return remote.start_at(next_offset, last_epoch, log_start);
      },
      [this, search](Result<RemoteStart> start) {
        if (!start) return end(search, start.error());
        end(search, FollowerStart{search->log_start, std::move(*start)});
      });
}

void RemoteStarter::list_offset(const SearchPtr& search, std::int64_t timestamp, std::function<void(Listed)> then) {
  const Request& asked = search->request;
  protocol::ListOffsetsRequest request{.replica_id = config_.node_id.value};
  request.topics.push_back(
      {asked.partition.name.topic, {{asked.partition.name.partition.value, asked.leader_epoch.value, timestamp}}});
  protocol::call<protocol::ListOffsetsResponse>(
      connection_to(asked.leader), request, replica_list_offsets_version(asked.metadata_version),
      config_.replica_socket_timeout_ms,
      [this, search, then = std::move(then)](const Result<protocol::Reply<protocol::ListOffsetsResponse>>& reply) {
        const auto listed = leader_result_in(reply);
        if (!listed) return end(search, listed.error());
        then({Offset{listed->offset}, LeaderEpoch{listed->leader_epoch}});
      });
}

void RemoteStarter::end(const SearchPtr& search, Result<FollowerStart> result) {
  // The callback that holds the caller's copy may belong to a connection.
  const Done done = std::move(search->done);
  if (--searches_ == 0) connections_.clear();
  done(std::move(result));
}

protocol::ClientConnection& RemoteStarter::connection_to(const protocol::NodeAddress& leader) {
  std::unique_ptr<protocol::ClientConnection>& connection = connections_[leader];
  if (!connection) connection = loop_.connect(leader, client_id_);
  return *connection;
}

}  // namespace cordwood::broker
