#include "broker/metadata/observer/quorum_fetcher.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/common/node_errors.h"
#include "protocol/messages/describe_quorum.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/fetch_snapshot.h"

namespace cordwood::broker::metadata {
namespace {

using protocol::ErrorCode;

constexpr std::int32_t kNoQuorumReplicaId = -1;
constexpr std::int16_t kMinQuorumFetchVersion = 15;  // has ReplicaState
// From this version on, the leader responds as soon as its high watermark passes the observer's (KIP-1166).
constexpr std::int16_t kHighWatermarkFetchVersion = 18;
constexpr DurationMs kQuorumFetchWait{500};
// With an older leader, this bounds the delay between the commit of a record and its application.
constexpr DurationMs kUncommittedFetchWait{25};
constexpr DurationMs kProbeInterval{500};
constexpr DurationMs kMaxQuorumBackoff{250};
constexpr DurationMs kUnusableResponseBackoff{1'000};
constexpr DurationMs kEndpointProbeInterval{60'000};
constexpr DurationMs kFirstSearchWarning{3'000};
constexpr DurationMs kSearchWarningInterval{30'000};

std::int32_t as_max_bytes(ByteCount bytes) {
  return static_cast<std::int32_t>(std::clamp<std::int64_t>(bytes.value, 1, INT32_MAX));
}

// Fetch and FetchSnapshot responses have the same fields for this.
template <class Report, class Response, class Topics>
Report read_leader_report(const Response& response, const Topics& topics) {
  if (response.error_code != ErrorCode::NONE) return {.error = response.error_code};
  if (topics.size() != 1 || topics.front().partitions.size() != 1)
    return {.error = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION};
  const auto& partition = topics.front().partitions.front();
  Report report{.error = partition.error_code, .epoch = partition.current_leader.leader_epoch};
  if (partition.current_leader.leader_id >= 0) report.leader = NodeId{partition.current_leader.leader_id};
  for (const auto& node : response.node_endpoints) {
    if (report.leader == NodeId{node.node_id}) report.address = {node.host, static_cast<std::uint16_t>(node.port)};
  }
  return report;
}

// Only the leader of the request's cluster and epoch responds to a fetch without an error.
template <class Report>
Result<void> check_leader_response(Result<protocol::ResponseBody> body, std::int16_t version) {
  if (!body) return body.error();
  const auto reply = TRY(protocol::decode_reply<protocol::FetchResponse>(std::move(*body), version));
  const ErrorCode error = read_leader_report<Report>(reply.message, reply.message.responses).error;
  if (error == ErrorCode::NONE) return {};
  return Error{Errc::io, std::string(describe_node_error(error))};
}

// Voters are stored in control batches and in snapshots.
bool may_change_voters(const FetchedMetadata& fetched) {
  const auto* records = std::get_if<FetchedRecords>(&fetched.content);
  if (records == nullptr) return true;
  for (BytesView rest = records->batches; !rest.empty();) {
    const Result<record::BatchView> batch = record::BatchView::parse(rest);
    if (!batch || batch->header().is_control()) return true;
    rest = rest.subspan(batch->bytes().size());
  }
  return false;
}

}  // namespace

QuorumFetcher::QuorumFetcher(const Clock& clock, Logger& logger, protocol::ClientLoop& loop,
                             ActiveController& controller, Options options)
    : clock_(clock),
      logger_(logger),
      loop_(loop),
      controller_(controller),
      options_(std::move(options)),
      candidates_(options_.controllers),
      target_(candidates_.next(std::nullopt, clock.monotonic())) {}

void QuorumFetcher::start() {
  controller_.on_failing_requests([this](const std::string& cause) { on_failing_requests(cause); });
  controller_.set_problem(fmt::format("no controller has responded at {}", candidates_.to_string()));
  send();
}

void QuorumFetcher::resume(const ReplicaPosition& position) {
  position_ = position;
  sink_is_ready_ = true;
  if (position.last_epoch > epoch_) {
    epoch_ = position.last_epoch;
    epoch_is_from_local_log_ = true;
  }
  if (failures_ == 0) send();
}

void QuorumFetcher::resume_later(const ReplicaPosition& position) {
  download_.reset();
  loop_.schedule(clock_.monotonic() + to_ns(kUnusableResponseBackoff), [this, position] { resume(position); });
}

void QuorumFetcher::restart(const ReplicaPosition& position) {
  download_.reset();
  resume(position);
}

void QuorumFetcher::send_after(DurationMs delay) {
  loop_.cancel(timer_);
  timer_ = loop_.schedule(clock_.monotonic() + to_ns(delay), [this] { send(); });
}

void QuorumFetcher::send() {
  if (in_flight_ || stopped_) return;
  loop_.cancel(std::exchange(timer_, 0));
  if (!sink_is_ready_) return fetch(Purpose::probe);
  if (download_) return fetch_snapshot(*download_);
  if (is_voter_check_due()) return check_voters();
  fetch(Purpose::follow);
}

template <class Response, class Request>
void QuorumFetcher::call(Request request, std::int16_t min_version, DurationMs timeout,
                         std::function<void(protocol::Reply<Response>)> handle) {
  if (!connection_) {
    connection_ =
        std::make_unique<ControllerConnection>(clock_, loop_, target_, fmt::format("raft-client-{}", options_.node_id));
  }
  in_flight_ = true;
  auto done = [this, timeout, started = clock_.monotonic(), handle = std::move(handle)](
                  Result<protocol::ResponseBody> body, std::int16_t version) {
    in_flight_ = false;
    if (!body) {
      const MonotonicNs now = clock_.monotonic();
      if (now - started >= to_ns(options_.request_timeout)) candidates_.avoid(target_, now + to_ns(timeout));
      return try_next_controller(body.error().message());
    }
    Result<protocol::Reply<Response>> reply = protocol::decode_reply<Response>(std::move(*body), version);
    if (!reply) return try_next_controller(fmt::format("{}: {}", target_.to_string(), reply.error().message()));
    handle(std::move(*reply));
  };
  connection_->send({.api_key = Request::kApiKey,
                     .versions = {min_version, Request::kMaxVersion},
                     .timeout = timeout,
                     .encode = [request = std::move(request)](
                                   std::int16_t version) { return protocol::encode_body(request, version); },
                     .done = std::move(done)});
}

bool QuorumFetcher::is_voter_check_due() const {
  const bool is_at_leader = failures_ == 0 && found_at_ == target_ && controller_.epoch() == epoch_;
  return is_at_leader && voter_check_.epoch != epoch_ &&
         controller_.versions_of(protocol::DescribeQuorumRequest::kApiKey).has_value();
}

void QuorumFetcher::check_voters() {
  protocol::DescribeQuorumRequest request;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = kClusterMetadata;
  topic.partitions.emplace_back();
  call<protocol::DescribeQuorumResponse>(std::move(request), protocol::DescribeQuorumRequest::kMinVersion,
                                         options_.request_timeout, [this](const auto& reply) {
                                           on_voters(reply.message);
                                           send();
                                         });
}

// After an error, such as a missing permission to describe the cluster, the fetches go on without an id.
void QuorumFetcher::on_voters(const protocol::DescribeQuorumResponse& response) {
  voter_check_ = {.epoch = epoch_};
  if (response.error_code != ErrorCode::NONE || response.topics.empty() || response.topics.front().partitions.empty()) {
    return;
  }
  const auto& quorum = response.topics.front().partitions.front();
  if (quorum.error_code != ErrorCode::NONE || quorum.leader_epoch != epoch_) return;
  // A leader that has removed itself from the voters rejects fetches with its id too.
  voter_check_.may_use_own_id = NodeId{quorum.leader_id} != options_.node_id &&
                                std::ranges::none_of(quorum.current_voters, [&](const auto& voter) {
                                  return NodeId{voter.replica_id} == options_.node_id;
                                });
  if (voter_check_.may_use_own_id || std::exchange(has_logged_shared_id_, true)) return;
  logger_.warn(
      "node.id={0} is also the id of a voter in the controller quorum. This broker does not vote, so keep Kafka's "
      "controller {0} running. If the two are not meant to share an id, give the broker another one",
      options_.node_id);
}

protocol::FetchRequest QuorumFetcher::fetch_request(Purpose purpose) const {
  DurationMs wait = purpose == Purpose::probe ? DurationMs{0} : kQuorumFetchWait;
  if (position_.high_watermark < position_.end_offset &&
      controller_.versions_of(protocol::FetchRequest::kApiKey).value_or(VersionRange()).max <
          kHighWatermarkFetchVersion) {
    wait = std::min(wait, kUncommittedFetchWait);
  }
  protocol::FetchRequest request;
  request.cluster_id = options_.cluster_id;
  const bool uses_own_id = voter_check_.epoch == epoch_ && voter_check_.may_use_own_id;
  request.replica_state.replica_id = uses_own_id ? options_.node_id.value : kNoQuorumReplicaId;
  request.max_wait_ms = static_cast<std::int32_t>(wait.value);
  request.max_bytes = purpose == Purpose::probe ? 1 : as_max_bytes(options_.fetch_max_bytes);
  auto& topic = request.topics.emplace_back();
  topic.topic_id = kMetadataTopicId;
  auto& partition = topic.partitions.emplace_back();
  partition.current_leader_epoch = epoch_;
  partition.fetch_offset = position_.end_offset.value;
  partition.last_fetched_epoch = position_.last_epoch;
  partition.replica_directory_id = options_.directory_id;
  partition.high_watermark = position_.high_watermark.value;
  return request;
}

void QuorumFetcher::fetch(Purpose purpose) {
  protocol::FetchRequest request = fetch_request(purpose);
  const DurationMs wait{request.max_wait_ms};
  call<protocol::FetchResponse>(
      std::move(request), kMinQuorumFetchVersion, DurationMs{options_.request_timeout.value + wait.value},
      [this, purpose](protocol::Reply<protocol::FetchResponse> reply) { on_fetch(std::move(reply), purpose); });
}

void QuorumFetcher::on_fetch(protocol::Reply<protocol::FetchResponse> reply, Purpose purpose) {
  const auto report = read_leader_report<LeaderReport>(reply.message, reply.message.responses);
  // The local log may have been opened, with a higher epoch, while the probe was in flight.
  if (purpose == Purpose::probe && sink_is_ready_ && report.error == ErrorCode::NONE) return send();
  if (!accept(report)) return;
  if (purpose == Purpose::probe) return send_after(kProbeInterval);
  const auto& partition = reply.message.responses.front().partitions.front();
  if (partition.diverging_epoch.epoch >= 0) {
    return deliver(
        {.content = FetchedDivergence{partition.diverging_epoch.epoch, {partition.diverging_epoch.end_offset}}});
  }
  if (partition.snapshot_id.epoch >= 0 && partition.snapshot_id.end_offset >= 0) {
    download_ = Download{{Offset{partition.snapshot_id.end_offset}, partition.snapshot_id.epoch}};
    return send();
  }
  const BytesView batches = partition.records ? partition.records->bytes : BytesView();
  deliver({.content = FetchedRecords{batches, Offset{partition.high_watermark}}, .frame = std::move(reply.frame)});
}

void QuorumFetcher::fetch_snapshot(const Download& download) {
  protocol::FetchSnapshotRequest request;
  request.cluster_id = options_.cluster_id;
  request.replica_id = kNoQuorumReplicaId;
  request.max_bytes = as_max_bytes(options_.snapshot_max_bytes);
  auto& topic = request.topics.emplace_back();
  topic.name = kClusterMetadata;
  auto& partition = topic.partitions.emplace_back();
  partition.current_leader_epoch = epoch_;
  partition.snapshot_id.end_offset = download.id.end_offset.value;
  partition.snapshot_id.epoch = download.id.epoch;
  partition.position = download.position.value;
  partition.replica_directory_id = options_.directory_id;
  call<protocol::FetchSnapshotResponse>(std::move(request), protocol::FetchSnapshotRequest::kMinVersion,
                                        options_.request_timeout,
                                        [this, download](protocol::Reply<protocol::FetchSnapshotResponse> reply) {
                                          on_snapshot_part(std::move(reply), download);
                                        });
}

void QuorumFetcher::on_snapshot_part(protocol::Reply<protocol::FetchSnapshotResponse> reply, const Download& download) {
  download_.reset();
  const auto report = read_leader_report<LeaderReport>(reply.message, reply.message.topics);
  // The leader has replaced the snapshot, and the next fetch names the new one.
  if (report.error == ErrorCode::SNAPSHOT_NOT_FOUND || report.error == ErrorCode::POSITION_OUT_OF_RANGE) {
    return send_after(kMaxQuorumBackoff);
  }
  if (!accept(report)) return;
  const auto& partition = reply.message.topics.front().partitions.front();
  const BytesView bytes = partition.unaligned_records.bytes;
  const FilePosition end = download.position + ByteCount{std::ssize(bytes)};
  if (SnapshotId{Offset{partition.snapshot_id.end_offset}, partition.snapshot_id.epoch} != download.id ||
      partition.position != download.position.value || bytes.empty() || end.value > partition.size) {
    return try_next_controller(fmt::format("{} did not send the requested part of a snapshot", target_.to_string()));
  }
  if (end.value < partition.size) download_ = Download{download.id, end};
  deliver({.content = FetchedSnapshotPart{download.id, download.position, ByteCount{partition.size}, bytes},
           .frame = std::move(reply.frame)});
}

void QuorumFetcher::deliver(FetchedMetadata fetched) {
  fetched.leader = leader_;
  fetched.leader_epoch = epoch_;
  if (may_change_voters(fetched)) voter_check_ = {};
  sink_is_ready_ = false;
  send_after(kProbeInterval);
  options_.sink(std::move(fetched));
}

bool QuorumFetcher::accept(const LeaderReport& report) {
  if (report.error != ErrorCode::NONE) {
    on_rejection(report);
    return false;
  }
  epoch_ = std::max(epoch_, report.epoch);
  epoch_is_from_local_log_ = false;
  if (report.leader) leader_ = report.leader;
  failures_ = 0;
  other_cluster_.clear();
  if (found_at_ != target_ || controller_.epoch() != epoch_ || !controller_.problem().empty()) {
    logger_.info("The active controller is {}at {}, in epoch {}", leader_ ? fmt::format("node {} ", *leader_) : "",
                 target_.to_string(), epoch_);
    found_at_ = target_;
    endpoint_probe_.reset();
    next_endpoint_probe_ = MonotonicNs{0};
    controller_.set_found(target_, leader_, epoch_, connection_->versions());
  }
  if (leader_ && !endpoint_probe_ && clock_.monotonic() >= next_endpoint_probe_) {
    const std::optional<protocol::NodeAddress> own = candidates_.endpoint_of(*leader_, report.address);
    if (own && own != controller_.address() && !own->host.empty() && own->port != 0) probe_own_endpoint(*own);
  }
  return true;
}

// From here, the endpoint may lead nowhere or to another cluster. A fetch shows that without changing anything.
void QuorumFetcher::probe_own_endpoint(const protocol::NodeAddress& endpoint) {
  next_endpoint_probe_ = clock_.monotonic() + to_ns(kEndpointProbeInterval);
  endpoint_probe_ =
      std::make_unique<ControllerConnection>(clock_, loop_, endpoint, fmt::format("raft-client-{}", options_.node_id));
  endpoint_probe_->send({.api_key = protocol::FetchRequest::kApiKey,
                         .versions = {kMinQuorumFetchVersion, protocol::FetchRequest::kMaxVersion},
                         .timeout = options_.request_timeout,
                         .encode = [request = fetch_request(Purpose::probe)](
                                       std::int16_t version) { return protocol::encode_body(request, version); },
                         .done = [this](Result<protocol::ResponseBody> body,
                                        std::int16_t version) { on_own_endpoint_probed(std::move(body), version); }});
}

void QuorumFetcher::on_own_endpoint_probed(Result<protocol::ResponseBody> body, std::int16_t version) {
  const protocol::NodeAddress endpoint = endpoint_probe_->address();
  endpoint_probe_.reset();
  const Result<void> verdict = check_leader_response<LeaderReport>(std::move(body), version);
  if (verdict) {
    has_logged_endpoint_failure_ = false;
    logger_.info("Requests go to the active controller's own endpoint {}", endpoint.to_string());
    controller_.set_address(endpoint);
  } else if (!std::exchange(has_logged_endpoint_failure_, true)) {
    logger_.info("The active controller does not respond at its own endpoint {} ({}), so requests go to {}",
                 endpoint.to_string(), verdict.error().message(), target_.to_string());
  }
}

void QuorumFetcher::on_failing_requests(const std::string& cause) {
  if (stopped_) return;
  if (const MonotonicNs now = clock_.monotonic(); now >= next_request_warning_) {
    next_request_warning_ = now + to_ns(kSearchWarningInterval);
    logger_.warn(
        "Requests to the active controller keep failing: {}. The broker looks for the controller again. Check "
        "that it can reach each controller at that controller's advertised listener",
        cause);
  }
  // A search would start the download of a snapshot again.
  if (failures_ > 0 || download_) return;
  in_flight_ = false;
  try_next_controller(cause);
}

void QuorumFetcher::on_rejection(const LeaderReport& report) {
  if (report.error == ErrorCode::INCONSISTENT_CLUSTER_ID) return on_other_cluster();
  const std::string node = target_.to_string();
  if (report.error == ErrorCode::UNKNOWN_LEADER_EPOCH && epoch_is_from_local_log_ && found_at_ == target_) {
    // This node has just committed the broker's registration, so it is no stale leader.
    stopped_ = true;
    return options_.on_fatal(
        {Errc::corrupt,
         fmt::format("the local metadata log has records of epoch {}, but the controller quorum at {} is only "
                     "in epoch {}. The controllers were formatted again or restored from a backup, or they "
                     "never took over this broker's metadata",
                     epoch_, node, report.epoch)});
  }
  const bool is_newer = report.epoch > epoch_;
  if (is_newer) {
    epoch_ = report.epoch;
    epoch_is_from_local_log_ = false;
  }
  if (report.epoch == epoch_) {
    leader_ = report.leader;
    if (report.leader) candidates_.set_named_leader(*report.leader, report.address);
  }
  // The node may be the leader itself, and its advertised address need not be reachable from here.
  if (is_newer && report.leader) return send();
  const bool is_quorum_error =
      report.error == ErrorCode::NOT_LEADER_OR_FOLLOWER || report.error == ErrorCode::FENCED_LEADER_EPOCH;
  try_next_controller(is_quorum_error ? fmt::format("{} is not the active controller", node)
                      : report.error == ErrorCode::UNKNOWN_TOPIC_ID
                          ? fmt::format("{} is a broker's listener, not a controller's", node)
                          : fmt::format("{} responded with {}", node, describe_node_error(report.error)));
}

void QuorumFetcher::on_other_cluster() {
  const std::string cause =
      fmt::format("the controller at {} belongs to another cluster than this broker, whose cluster id is {}",
                  target_.to_string(), options_.cluster_id);
  other_cluster_.insert(target_);
  // One misconfigured controller must not stop the running brokers of a cluster.
  if (controller_.address() && !std::ranges::all_of(candidates_.all(), [this](const auto& address) {
        return other_cluster_.contains(address);
      })) {
    return try_next_controller(cause);
  }
  stopped_ = true;
  controller_.set_problem(cause);
  options_.on_fatal({Errc::invalid, cause + " (INCONSISTENT_CLUSTER_ID). Check the addresses of the controllers, and "
                                            "cluster.id in meta.properties"});
}

void QuorumFetcher::try_next_controller(const std::string& cause) {
  const MonotonicNs now = clock_.monotonic();
  controller_.set_problem(
      fmt::format("found no active controller at {} (last error: {})", candidates_.to_string(), cause));
  if (failures_ == 0) {
    next_warning_ = now + to_ns(kFirstSearchWarning);
    if (controller_.address()) logger_.info("Looking for the active controller: {}", cause);
  } else if (now >= next_warning_) {
    next_warning_ = now + to_ns(kSearchWarningInterval);
    logger_.warn("The broker {}; it keeps trying", controller_.problem());
  }
  connection_.reset();
  download_.reset();  // Two nodes may have different files for one snapshot id.
  target_ = candidates_.next(target_, now);
  send_after(next_backoff());
}

// The first round over the candidates is quick, and later ones slow down.
DurationMs QuorumFetcher::next_backoff() {
  constexpr int kMaxCountedFailures = 1'000;
  failures_ = std::min(failures_ + 1, kMaxCountedFailures);
  const std::int64_t rounds = 1 + (failures_ - 1) / std::ssize(candidates_.all());
  return std::min(DurationMs{std::max<std::int64_t>(options_.retry_backoff.value, 1) * rounds},
                  std::max(kMaxQuorumBackoff, options_.retry_backoff));
}

}  // namespace cordwood::broker::metadata
