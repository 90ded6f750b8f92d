#include "broker/replication/follower/replica_fetcher.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "broker/replication/follower/follower_rules.h"
#include "broker/replication/follower/remote_starter.h"
#include "broker/replication/special_offsets.h"

namespace cordwood::broker {
namespace {

// How long a new partition waits for the fetch under way. A busy leader responds sooner; an idle one holds the request
// for replica.fetch.wait.max.ms, and writes with acks=all would wait that long.
constexpr DurationMs kLongPollGrace{10};
// After a long poll was overtaken, fetches wait no longer than the grace period, until no partition has arrived for
// this long. So a series of new partitions needs one further connection, and not one each.
constexpr DurationMs kShortPollPeriod{1'000};

std::int32_t clamp_to_int32(std::int64_t value) {
  return static_cast<std::int32_t>(std::clamp<std::int64_t>(value, 0, INT32_MAX));
}

using ListedOffset = protocol::ListOffsetsResponse::Partition;

std::map<TopicPartition, ListedOffset> listed_offsets(const protocol::ListOffsetsResponse& response) {
  std::map<TopicPartition, ListedOffset> offsets;
  for (const protocol::ListOffsetsResponse::Topic& topic : response.topics) {
    for (const ListedOffset& partition : topic.partitions) {
      offsets[{topic.name, PartitionId{partition.partition_index}}] = partition;
    }
  }
  return offsets;
}

}  // namespace

ReplicaFetcher::ReplicaFetcher(const FetcherContext& context, FetcherCounters& counters, NodeId leader, int index,
                               std::unique_ptr<protocol::ClientLoop> loop)
    : context_(context),
      counters_(counters),
      leader_(leader),
      client_id_(fmt::format("broker-{}-fetcher-{}", context.config.node_id, index)),
      loop_(std::move(loop)),
      session_(clamp_to_int32(context.config.replica_fetch_max_bytes.value)),
      partitions_(context, counters, session_, leader) {}

ReplicaFetcher::~ReplicaFetcher() {
  loop_->stop();
}

void ReplicaFetcher::update(Update update) {
  loop_->post([this, update = std::move(update)] { apply(update); });
}

void ReplicaFetcher::for_each_status(const std::function<void(const FollowerStatus&)>& visit) const {
  std::string problem;
  {
    MutexLock lock(problem_mu_);
    problem = problem_;
  }
  partitions_.for_each_status([&](const FollowerStatus& status) {
    if (problem.empty() || status.state == FollowerState::failed) return visit(status);
    FollowerStatus unreachable = status;
    unreachable.state = FollowerState::retrying;
    unreachable.problem = problem;
    visit(unreachable);
  });
}

void ReplicaFetcher::apply(const Update& update) {
  const bool has_moved = std::exchange(target_, update.target).address != update.target.address;
  for (const FollowerKey& key : update.removed) partitions_.remove(key);
  if (update.on_removed) update.on_removed();
  for (const FollowerAssignment& assignment : update.assigned) partitions_.assign(assignment);
  if (has_moved || partitions_.empty()) disconnect();
  // The controller has just named this leader, so it is probably reachable.
  if (has_moved || !update.assigned.empty()) {
    failures_ = 0;
    retry_at_ = MonotonicNs{0};
  }
  if (!update.assigned.empty()) return hurry(context_.clock.monotonic());
  if (request_ == Request::none) advance();
}

void ReplicaFetcher::hurry(MonotonicNs now) {
  if (now < short_polls_until_) short_polls_until_ = now + to_ns(kShortPollPeriod);
  if (request_ == Request::none) return advance();
  if (request_ != Request::long_poll || timer_ != 0) return;
  set_timer(now + to_ns(kLongPollGrace), [this] { overtake_long_poll(); });
}

void ReplicaFetcher::find_remote_starts() {
  for (const auto& [assignment, skips_uploaded] : partitions_.take_remote_starts()) {
    if (!starter_)
      starter_ = std::make_unique<RemoteStarter>(context_.config, *context_.remote_tier, *loop_, client_id_);
    const RemoteStarter::Request request{.partition = {assignment.key.topic_id, assignment.partition},
                                         .leader_epoch = assignment.leader_epoch,
                                         .leader = *target_.address,
                                         .metadata_version = target_.metadata_version,
                                         .skips_uploaded = skips_uploaded};
    starter_->find_start(request, [this, waiting = assignment](const Result<FollowerStart>& start) {
      partitions_.on_remote_start(waiting, start);
      if (start) return hurry(context_.clock.monotonic());
      if (request_ == Request::none) advance();
    });
  }
}

// The session goes on if it can, because a new one lists every partition.
void ReplicaFetcher::overtake_long_poll() {
  short_polls_until_ = context_.clock.monotonic() + to_ns(kShortPollPeriod);
  if (overtaken_ || session_.is_next_request_full()) {
    disconnect();
  } else {
    overtaken_ = std::move(connection_);
    request_ = Request::none;
  }
  advance();
}

// A leader rejects the long poll if the next request has come first. Otherwise it has counted the response as
// delivered, and only a new session repeats the offsets in it.
void ReplicaFetcher::on_overtaken(const Result<protocol::Reply<protocol::FetchResponse>>& reply) {
  if (!reply || !reply->message.responses.empty()) session_.reset();
  overtaken_.reset();
}

void ReplicaFetcher::advance() {
  cancel_timer();
  if (partitions_.empty()) return;
  const MonotonicNs now = context_.clock.monotonic();
  if (now < retry_at_) return set_timer(retry_at_, [this] { advance(); });
  if (!target_.address) {
    return on_failure(fmt::format("it has no listener named {} (inter.broker.listener.name)",
                                  context_.config.inter_broker_listener_name));
  }
  find_remote_starts();
  partitions_.prepare_request(now);
  if (std::vector<FollowerAssignment> lost = partitions_.out_of_range(); !lost.empty()) {
    return find_leader_bounds(lost);
  }
  if (!session_.empty()) return fetch(now);
  if (const std::optional<MonotonicNs> resume = partitions_.next_resume()) set_timer(*resume, [this] { advance(); });
}

// --- Fetch ---

void ReplicaFetcher::fetch(MonotonicNs now) {
  const Config& config = context_.config;
  DurationMs wait = config.replica_fetch_wait_max_ms;
  if (const std::optional<MonotonicNs> resume = partitions_.next_resume()) {
    wait = std::min(wait, DurationMs{(*resume - now).value / to_ns(DurationMs{1}).value + 1});
  }
  // A request that opens a session does not wait and is never abandoned. So no session is left behind on the leader,
  // and a stream of new partitions cannot keep the others from making progress.
  const bool is_full = session_.is_next_request_full();
  if (is_full && !is_session_declined_) wait = DurationMs{0};
  if (now < short_polls_until_ && !is_session_declined_) wait = std::min(wait, kLongPollGrace);
  request_ = wait > kLongPollGrace ? Request::long_poll : Request::immediate;

  const std::int16_t version = replica_fetch_version(target_.metadata_version);
  protocol::FetchRequest request{
      .max_wait_ms = clamp_to_int32(wait.value),
      .min_bytes = clamp_to_int32(config.replica_fetch_min_bytes.value),
      .max_bytes =
          clamp_to_int32(std::min(config.replica_fetch_response_max_bytes, context_.max_response_bytes).value)};
  if (version >= 15) {
    request.replica_state = {config.node_id.value, context_.broker_epoch()};
  } else {
    request.replica_id = config.node_id.value;
  }
  session_.fill(request);
  counters_.fetches.fetch_add(1, std::memory_order_relaxed);
  const auto on_reply = [this, is_full, sent_on = &connection()](const auto& reply) {
    sent_on == overtaken_.get() ? on_overtaken(reply) : on_fetched(reply, is_full);
  };
  protocol::call<protocol::FetchResponse>(connection(), request, version, wait + config.replica_socket_timeout_ms,
                                          on_reply);
}

void ReplicaFetcher::on_fetched(const Result<protocol::Reply<protocol::FetchResponse>>& reply, bool was_full) {
  request_ = Request::none;
  if (!reply) return on_failure(reply.error().message());
  const protocol::FetchResponse& response = reply->message;
  session_.on_response(response);
  if (response.error_code != protocol::ErrorCode::NONE) {
    // It is normal that a leader forgets a session, but not twice in a row.
    session_errors_ = std::min(session_errors_, INT32_MAX - 1) + 1;
    if (session_errors_ == 1) return advance();
    failures_ = std::max(failures_, session_errors_ - 2);
    return on_failure(fmt::format("it responds with {}", protocol::name_of(response.error_code)));
  }
  is_session_declined_ = response.session_id == 0;
  if (!was_full || is_session_declined_) session_errors_ = 0;
  on_success();
  partitions_.on_response(response);
  advance();
}

// --- ListOffsets ---

void ReplicaFetcher::find_leader_bounds(const std::vector<FollowerAssignment>& partitions) {
  list_offsets(partitions, special_offsets::kLatest, [this, partitions](const Offsets& ends) {
    list_offsets(partitions, special_offsets::kEarliest, [this, partitions, ends](const Offsets& starts) {
      apply_leader_bounds(partitions, ends, starts);
      advance();
    });
  });
}

void ReplicaFetcher::list_offsets(const std::vector<FollowerAssignment>& partitions, std::int64_t timestamp,
                                  std::function<void(const Offsets&)> then) {
  protocol::ListOffsetsRequest request{.replica_id = context_.config.node_id.value};
  for (const auto& [key, name, leader_epoch, is_in_sync] : partitions) {
    if (request.topics.empty() || request.topics.back().name != name.topic) request.topics.push_back({name.topic, {}});
    request.topics.back().partitions.push_back({name.partition.value, leader_epoch.value, timestamp});
  }
  request_ = Request::immediate;
  protocol::call<protocol::ListOffsetsResponse>(
      connection(), request, replica_list_offsets_version(target_.metadata_version),
      context_.config.replica_socket_timeout_ms, [this, then = std::move(then)](const Result<Offsets>& reply) {
        request_ = Request::none;
        if (!reply) return on_failure(reply.error().message());
        then(*reply);
      });
}

void ReplicaFetcher::apply_leader_bounds(const std::vector<FollowerAssignment>& partitions, const Offsets& ends,
                                         const Offsets& starts) {
  using protocol::ErrorCode;
  auto end_of = listed_offsets(ends.message);
  auto start_of = listed_offsets(starts.message);
  for (const FollowerAssignment& assignment : partitions) {
    // A partition that the leader left out has the offset -1.
    const ListedOffset& end = end_of[assignment.partition];
    const ListedOffset& start = start_of[assignment.partition];
    ErrorCode error = end.error_code != ErrorCode::NONE ? end.error_code : start.error_code;
    if (error == ErrorCode::NONE && std::min(end.offset, start.offset) < 0) error = ErrorCode::OFFSET_NOT_AVAILABLE;
    if (error == ErrorCode::NONE) {
      partitions_.on_leader_bounds(assignment, {Offset{start.offset}, Offset{end.offset}});
    } else {
      partitions_.on_leader_bounds_error(assignment, error);
    }
  }
}

// --- the connection ---

protocol::ClientConnection& ReplicaFetcher::connection() {
  if (!connection_) connection_ = loop_->connect(*target_.address, client_id_);
  return *connection_;
}

void ReplicaFetcher::disconnect() {
  cancel_timer();
  connection_.reset();
  overtaken_.reset();
  request_ = Request::none;
  session_.reset();
  is_session_declined_ = false;
}

void ReplicaFetcher::on_failure(const std::string& why) {
  disconnect();
  const DurationMs backoff = context_.config.replica_fetch_backoff_ms;
  failures_ = std::min(failures_, INT32_MAX - 1) + 1;
  const DurationMs delay = std::max(quick_retry_delay(failures_, backoff), DurationMs{1});
  const std::string address = target_.address ? " at " + target_.address->to_string() : "";
  std::string problem = fmt::format("cannot fetch from broker {}{}: {}", leader_, address, why);
  // One failure is normal when a leader closes an idle connection.
  if (failures_ > 1 && !std::exchange(has_logged_failure_, true)) context_.logger.warn("{}; retrying", problem);
  set_problem(std::move(problem));
  retry_at_ = context_.clock.monotonic() + to_ns(delay);
  set_timer(retry_at_, [this] { advance(); });
}

void ReplicaFetcher::on_success() {
  failures_ = 0;
  set_problem({});
  if (session_errors_ < 2 && std::exchange(has_logged_failure_, false)) {
    context_.logger.info("fetching from broker {} again", leader_);
  }
}

void ReplicaFetcher::set_problem(std::string problem) {
  MutexLock lock(problem_mu_);
  problem_ = std::move(problem);
}

void ReplicaFetcher::set_timer(MonotonicNs deadline, std::function<void()> function) {
  cancel_timer();
  timer_ = loop_->schedule(deadline, [this, generation = timer_generation_, function = std::move(function)] {
    if (generation != timer_generation_) return;
    timer_ = 0;
    function();
  });
}

void ReplicaFetcher::cancel_timer() {
  ++timer_generation_;
  if (timer_ != 0) loop_->cancel(std::exchange(timer_, 0));
}

}  // namespace cordwood::broker
