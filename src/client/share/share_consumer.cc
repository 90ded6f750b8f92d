#include "client/share/share_consumer.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

namespace cordwood::client {
namespace {

using protocol::ErrorCode;
using protocol::ShareAcknowledgeRequest;
using protocol::ShareFetchRequest;

// While leaders take turns at a limited number of records, one without records must not hold up the others for long.
constexpr DurationMs kMaxWaitInTurns{100};
constexpr DurationMs kMaxSharePollWait{1'000};
constexpr int kMaxShareBackoffDoublings = 10;

bool is_share_session_error(ErrorCode code) {
  return code == ErrorCode::SHARE_SESSION_NOT_FOUND || code == ErrorCode::INVALID_SHARE_SESSION_EPOCH ||
         code == ErrorCode::SHARE_SESSION_LIMIT_REACHED;
}

bool can_fetch_again_after(ErrorCode code) {
  return protocol::is_retriable(code) || is_share_session_error(code) || code == ErrorCode::UNKNOWN_SERVER_ERROR;
}

}  // namespace

ShareConsumer::ShareConsumer(ClusterOptions cluster, ShareConsumerOptions options, std::vector<std::string> topics,
                             const Clock& clock, Random& random, ShareConsumerListener& listener)
    : cluster_(cluster, clock, listener),
      links_(cluster, options.common.socket_buffers, clock, listener),
      options_(std::move(options)),
      topics_(std::move(topics)),
      clock_(clock),
      listener_(listener),
      member_(std::move(cluster), options_.common.group, topics_, Uuid::random(random).to_string(), clock, listener) {}

Outcome<Nothing> ShareConsumer::update_metadata(MonotonicNs deadline) {
  if (clock_.monotonic() < std::max(metadata_expiry_, next_metadata_)) return Nothing{};
  const ConsumerOptions& common = options_.common;
  // Even a short poll must leave the time to connect.
  auto found = look_up(cluster_, topics_, common.create_topics,
                       std::max(deadline, clock_.monotonic() + to_ns(kMaxSharePollWait)));
  const DurationMs backoff{std::min(common.retry_backoff, common.retry_backoff_max).value << metadata_attempts_};
  metadata_attempts_ = std::min(metadata_attempts_ + 1, kMaxShareBackoffDoublings);
  next_metadata_ = clock_.monotonic() + to_ns(std::min(backoff, common.retry_backoff_max));
  if (!found && is_authentication_failure(found.error().code)) return found.error();
  if (!found) return Nothing{};
  metadata_ = *std::move(found);
  listener_.metadata_errors(metadata_.correlation_id, metadata_.mistakes);
  if (metadata_.mistakes.empty()) {
    metadata_expiry_ = clock_.monotonic() + to_ns(common.metadata_max_age);
    return Nothing{};
  }
  for (const TopicMistake& error : metadata_.mistakes) {
    if (error.code == ErrorCode::TOPIC_AUTHORIZATION_FAILED) return topic_denied(error.topic);
    if (error.code == ErrorCode::INVALID_TOPIC_EXCEPTION) {
      return Failure{error.code, fmt::format("Invalid topics: [{}]", error.topic)};
    }
  }
  return Nothing{};
}

std::optional<TopicPartition> ShareConsumer::name_of(const SharePartition& partition) const {
  for (const auto& [name, topic] : metadata_.topics) {
    if (topic.id == partition.topic_id) return TopicPartition{name, {partition.partition}};
  }
  return std::nullopt;
}

ShareConsumer::PartitionsByLeader ShareConsumer::assignment_by_leader() {
  PartitionsByLeader assignment;
  for (const SharePartition& partition : member_.partitions()) {
    const std::optional<TopicPartition> name = name_of(partition);
    if (const Node* leader = name ? metadata_.leader_of(*name) : nullptr) {
      assignment[leader->id].insert(partition);
    } else {
      metadata_expiry_ = {0};
    }
  }
  return assignment;
}

// Every record that was acquired has been handed out when this is called.
Outcome<Nothing> ShareConsumer::send_requests() {
  const PartitionsByLeader assignment = assignment_by_leader();
  for (const auto& [node, partitions] : assignment) leaders_.try_emplace(node);
  std::int64_t budget = options_.max_records.value_or(0) - metrics_.records_consumed;
  std::vector<std::int32_t> ready;
  for (auto& [node, leader] : leaders_) {
    leader.not_before = std::max(leader.not_before, links_.throttled_until(node));
    if (leader.in_flight) {
      budget -= leader.in_flight->max_records;
    } else if (!assignment.contains(node)) {
      if (!leader.session.is_open()) continue;
      const InFlight in_flight{.acknowledged_records = leader.session.unsent_record_count()};
      send(node, leader.session.close(), in_flight);
    } else if (leader.not_before <= clock_.monotonic()) {
      ready.push_back(node);
    }
  }
  std::ranges::sort(ready, {}, [&](std::int32_t node) { return leaders_.at(node).last_fetch; });
  for (std::int64_t waiting = std::ssize(ready); const std::int32_t node : ready) {
    std::int64_t max_records = options_.max_poll_records;
    if (options_.max_records) max_records = std::min(max_records, (budget + waiting - 1) / waiting);
    --waiting;
    ShareSession& session = leaders_.at(node).session;
    if (max_records > 0) {
      budget -= max_records;
      TRY(send_fetch(node, assignment, max_records));
    } else if (session.has_acknowledgements()) {
      const InFlight in_flight{.acknowledged_records = session.unsent_record_count()};
      send(node, session.next_acknowledge(), in_flight);
    }
  }
  return Nothing{};
}

Outcome<Nothing> ShareConsumer::send_fetch(std::int32_t node, const PartitionsByLeader& assignment,
                                           std::int64_t max_records) {
  Leader& leader = leaders_.at(node);
  leader.last_fetch = clock_.monotonic();
  const Outcome<Link*> link = links_.to(metadata_.nodes.at(node));
  if (!link) {
    if (is_authentication_failure(link.error().code)) return link.error();
    drop_session(node, link.error());
    return Nothing{};
  }
  const std::optional<std::int16_t> version = (*link)->version_for<ShareFetchRequest>();
  if (!version) return Failure{ErrorCode::UNSUPPORTED_VERSION, "The node does not support SHARE_FETCH"};
  const InFlight in_flight{.max_records = max_records, .acknowledged_records = leader.session.unsent_record_count()};
  ShareFetchRequest request = leader.session.next_fetch(assignment.at(node));
  DurationMs max_wait = options_.common.fetch_max_wait;
  if (options_.max_records && assignment.size() > 1) max_wait = std::min(max_wait, kMaxWaitInTurns);
  request.max_wait_ms = static_cast<std::int32_t>(max_wait.value);
  request.min_bytes = options_.common.fetch_min_bytes;
  request.max_bytes = options_.common.fetch_max_bytes;
  request.max_records = static_cast<std::int32_t>(max_records);
  request.batch_size = request.max_records;
  if (*version >= 2) {
    const AcquireMode mode = options_.max_records ? AcquireMode::record_limit : options_.acquire_mode;
    request.share_acquire_mode = static_cast<std::int8_t>(mode);
  }
  send(node, std::move(request), in_flight);
  return Nothing{};
}

template <class Request>
void ShareConsumer::send(std::int32_t node, Request request, InFlight in_flight) {
  request.group_id = options_.common.group.group_id;
  request.member_id = member_.id();
  Link* link = links_.find(node);
  const std::optional<std::int16_t> version = link == nullptr ? std::nullopt : link->version_for<Request>();
  in_flight.api_key = Request::kApiKey;
  in_flight.version = version.value_or(0);
  in_flight.sent = clock_.monotonic();
  leaders_.at(node).in_flight = in_flight;
  metrics_.acknowledgements_sent += in_flight.acknowledged_records;
  if (!version || !link->connection().send(request, *version)) {
    drop_session(node, failure_of(ErrorCode::NETWORK_EXCEPTION));
  }
}

Outcome<Nothing> ShareConsumer::receive_responses(DurationMs timeout) {
  std::vector<std::int32_t> nodes;
  std::vector<Awaited> descriptors;
  for (const auto& [node, leader] : leaders_) {
    if (!leader.in_flight) continue;
    nodes.push_back(node);
    descriptors.push_back(links_.find(node)->connection().awaited());
  }
  const std::vector<bool> readable = wait_readable(descriptors, timeout);
  const DurationNs response_timeout = to_ns(cluster_.options().request_timeout + options_.common.fetch_max_wait);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const InFlight& request = *leaders_.at(nodes[i]).in_flight;
    Link& link = *links_.find(nodes[i]);
    if (!readable[i]) {
      if (clock_.monotonic() - std::max(request.sent, link.throttled_until()) > response_timeout) {
        drop_session(nodes[i], failure_of(ErrorCode::REQUEST_TIMED_OUT));
      }
    } else if (request.api_key == ShareFetchRequest::kApiKey) {
      TRY(receive_fetch(nodes[i], link));
    } else {
      receive_acknowledge(nodes[i], link);
    }
  }
  return Nothing{};
}

Outcome<Nothing> ShareConsumer::receive_fetch(std::int32_t node, Link& link) {
  Leader& leader = leaders_.at(node);
  const InFlight request = *leader.in_flight;
  auto response = link.receive<protocol::ShareFetchResponse>(request.version);
  if (!response || (*response)->error_code != ErrorCode::NONE) {
    Failure failure = response ? failure_of((*response)->error_code, (*response)->error_message)
                               : failure_of(ErrorCode::NETWORK_EXCEPTION);
    drop_session(node, failure);
    if (failure.code == ErrorCode::GROUP_AUTHORIZATION_FAILED) return group_denied(options_.common.group.group_id);
    if (!can_fetch_again_after(failure.code)) return failure;
    return Nothing{};
  }
  leader.in_flight.reset();
  metrics_.fetch_latency_ms.add(left_ms(clock_.monotonic() - request.sent).value);
  metrics_.throttle_time_ms.add((*response)->throttle_time_ms);
  const auto frame = std::make_shared<const ByteVector>(std::move(response->frame));
  std::optional<Failure> unconfirmed;
  std::optional<Failure> fatal;
  bool has_error = false;
  for (const auto& topic : (*response)->responses) {
    for (const auto& fetched : topic.partitions) {
      if (fetched.acknowledge_error_code != ErrorCode::NONE) {
        unconfirmed = failure_of(fetched.acknowledge_error_code, fetched.acknowledge_error_message);
      }
      const SharePartition partition{topic.topic_id, fetched.partition_index};
      // Without a name, the topic has been deleted.
      const std::optional<TopicPartition> name = name_of(partition);
      if (fetched.error_code == ErrorCode::NONE && name) {
        if (fetched.acquired_records.empty()) continue;
        leader.acquired.emplace_back(partition, AcquiredRecords(*name, fetched, frame));
        continue;
      }
      has_error = true;
      if (fetched.error_code == ErrorCode::TOPIC_AUTHORIZATION_FAILED && name) {
        listener_.read_denied(*name);
        fatal = topic_denied(name->topic);
      } else if (name &&
                 (fetched.error_code == ErrorCode::CORRUPT_MESSAGE || !can_fetch_again_after(fetched.error_code))) {
        fatal = failure_of(fetched.error_code, fetched.error_message);
      }
    }
  }
  if (unconfirmed) report_unconfirmed(node, request.acknowledged_records, *unconfirmed);
  if (fatal) return *fatal;
  if (has_error) metadata_expiry_ = {0};
  if (has_error && leader.acquired.empty())
    leader.not_before = clock_.monotonic() + to_ns(options_.common.retry_backoff);
  if (!has_error && !leader.acquired.empty()) metadata_attempts_ = 0;
  return Nothing{};
}

void ShareConsumer::receive_acknowledge(std::int32_t node, Link& link) {
  Leader& leader = leaders_.at(node);
  const InFlight request = *leader.in_flight;
  const auto response = link.receive<protocol::ShareAcknowledgeResponse>(request.version);
  if (!response || (*response)->error_code != ErrorCode::NONE) {
    drop_session(node, response ? failure_of((*response)->error_code, (*response)->error_message)
                                : failure_of(ErrorCode::NETWORK_EXCEPTION));
    return;
  }
  leader.in_flight.reset();
  for (const auto& topic : (*response)->responses) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == ErrorCode::NONE) continue;
      report_unconfirmed(node, request.acknowledged_records, failure_of(partition.error_code, partition.error_message));
      return;
    }
  }
}

void ShareConsumer::report_unconfirmed(std::int32_t node, std::int64_t records, const Failure& failure) {
  if (records == 0) return;
  metrics_.acknowledgements_failed += records;
  listener_.acknowledgements_failed(node, failure);
}

// Closing the connection makes the leader release the records of the session, whatever state it is in.
void ShareConsumer::drop_session(std::int32_t node, const Failure& failure) {
  Leader& leader = leaders_.at(node);
  const std::int64_t sent = leader.in_flight ? leader.in_flight->acknowledged_records : 0;
  report_unconfirmed(node, sent + leader.session.unsent_record_count(), failure);
  leader = {.not_before = clock_.monotonic() + to_ns(options_.common.retry_backoff), .last_fetch = leader.last_fetch};
  links_.drop(node);
  metadata_expiry_ = {0};
}

Outcome<std::int64_t> ShareConsumer::hand_out(const Visitor& visit) {
  const CrcCheck crc_check = options_.common.check_crcs ? CrcCheck::on : CrcCheck::off;
  const std::int64_t before = metrics_.records_consumed;
  for (auto& [node, leader] : leaders_) {
    while (!leader.acquired.empty()) {
      auto& [partition, records] = leader.acquired.front();
      Receipt receipt{node, partition, {}};
      const auto deliver = [&](const ConsumedRecord& consumed) {
        ++metrics_.records_consumed;
        receipt.offset = consumed.record.offset;
        return visit(consumed, receipt);
      };
      const record::Walk decision = TRY(records.walk(crc_check, leader.session.acknowledgements(partition), deliver));
      if (records.is_exhausted()) leader.acquired.pop_front();
      if (decision == record::Walk::stop) return metrics_.records_consumed - before;
    }
  }
  return metrics_.records_consumed - before;
}

DurationMs ShareConsumer::until_due(MonotonicNs deadline) const {
  const MonotonicNs now = clock_.monotonic();
  MonotonicNs due = std::min({deadline, member_.due(), std::max(metadata_expiry_, next_metadata_)});
  for (const auto& [node, leader] : leaders_) {
    if (!leader.in_flight && leader.not_before > now) due = std::min(due, leader.not_before);
  }
  return std::min(kMaxSharePollWait, DurationMs{left_ms(due - now).value + 1});
}

Outcome<std::int64_t> ShareConsumer::poll(DurationMs timeout, const Visitor& visit) {
  const MonotonicNs deadline = clock_.monotonic() + to_ns(timeout);
  for (bool is_first_round = true;; is_first_round = false) {
    if (const std::int64_t count = TRY(hand_out(visit)); count > 0) return count;
    if (!cluster_.options().pause({0}) || (!is_first_round && clock_.monotonic() >= deadline)) return 0;
    TRY(update_metadata(deadline));
    if (!metadata_.nodes.empty()) TRY(member_.step(deadline));
    TRY(send_requests());
    // Until a broker has responded, no heartbeat is sent, although one is due.
    TRY(receive_responses(metadata_.nodes.empty() ? std::min(timeout, options_.common.retry_backoff)
                                                  : until_due(deadline)));
  }
}

void ShareConsumer::acknowledge(const Receipt& receipt, AcknowledgeType type) {
  ShareSession& session = leaders_.at(receipt.node).session;
  if (session.is_open()) session.acknowledgements(receipt.partition).add({receipt.offset, receipt.offset, type});
}

void ShareConsumer::stay_in_group(DurationMs held_up) {
  if (held_up < options_.common.group.rebalance_timeout) {
    (void)member_.step(clock_.monotonic());  // the next poll reports a failure
  } else {
    member_.leave(clock_.monotonic());
  }
}

void ShareConsumer::close(DurationMs timeout) {
  const MonotonicNs deadline = clock_.monotonic() + to_ns(timeout);
  const auto is_active = [](const auto& entry) { return entry.second.in_flight || entry.second.session.is_open(); };
  while (std::ranges::any_of(leaders_, is_active) && clock_.monotonic() < deadline) {
    for (auto& [node, leader] : leaders_) {
      if (leader.in_flight || !leader.session.is_open()) continue;
      const InFlight in_flight{.acknowledged_records = leader.session.unsent_record_count()};
      send(node, leader.session.close(), in_flight);
    }
    if (std::ranges::none_of(leaders_, is_active)) break;
    (void)receive_responses(std::min(kMaxSharePollWait, left_ms(deadline - clock_.monotonic())));
  }
  for (auto& entry : leaders_) {
    if (is_active(entry)) drop_session(entry.first, failure_of(ErrorCode::REQUEST_TIMED_OUT));
    entry.second.acquired.clear();
  }
  member_.leave(deadline);
}

}  // namespace cordwood::client
