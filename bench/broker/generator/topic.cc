#include "topic.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>

#include "../framing.h"
#include "client/connection.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/metadata.h"

namespace cordwood::bench {
namespace {

using protocol::ErrorCode;

constexpr DurationMs kTimeout{120'000};
constexpr std::int16_t kMetadataVersion = 12;
constexpr std::int16_t kListOffsetsVersion = 7;
constexpr std::int16_t kCreateTopicsVersion = 5;
constexpr std::int16_t kInitProducerIdVersion = 4;
constexpr int kRetryMs = 50;
constexpr std::int64_t kLatest = -1;
constexpr std::int64_t kEarliest = -2;
// Below Kafka's listen backlog of 50. A connection attempt beyond the backlog is repeated only after a second.
constexpr std::int64_t kConnectionsAtOnce = 40;

Result<void> expect_success(ErrorCode code, std::string_view request, std::string_view topic) {
  if (code == ErrorCode::NONE) return {};
  return Error{Errc::not_found, fmt::format("{} for topic {} failed with {}", request, topic, protocol::name_of(code))};
}

Result<void> create_topic(client::Connection& connection, const Options& options) {
  protocol::CreateTopicsRequest request;
  request.topics.push_back(
      {.name = options.topic, .num_partitions = static_cast<std::int32_t>(options.create), .replication_factor = 1});
  const auto response = TRY(connection.call<protocol::CreateTopicsResponse>(request, kCreateTopicsVersion));
  for (const auto& topic : response->topics) {
    if (topic.error_code == ErrorCode::TOPIC_ALREADY_EXISTS) continue;
    TRY(expect_success(topic.error_code, "CreateTopics", options.topic));
  }
  return {};
}

Result<std::vector<std::int64_t>> list_offsets(client::Connection& connection, const std::string& topic,
                                               std::size_t partitions, std::int64_t timestamp) {
  protocol::ListOffsetsRequest request{.replica_id = -1, .topics = {{.name = topic}}};
  for (std::size_t index = 0; index < partitions; ++index) {
    request.topics[0].partitions.push_back(
        {.partition_index = static_cast<std::int32_t>(index), .timestamp = timestamp});
  }
  const auto response = TRY(connection.call<protocol::ListOffsetsResponse>(request, kListOffsetsVersion));
  std::vector<std::int64_t> offsets(partitions, -1);
  for (const auto& listed : response->topics) {
    for (const auto& partition : listed.partitions) {
      TRY(expect_success(partition.error_code, "ListOffsets", topic));
      const auto index = static_cast<std::size_t>(partition.partition_index);
      if (index < partitions) offsets[index] = partition.offset;
    }
  }
  if (std::ranges::count(offsets, -1) > 0) return Error{Errc::corrupt, "ListOffsets left out a partition"};
  return offsets;
}

Result<Topic> describe_topic(client::Connection& connection, const std::string& name) {
  protocol::MetadataRequest request{.allow_auto_topic_creation = false};
  request.topics.emplace().push_back({.name = name});
  const auto response = TRY(connection.call<protocol::MetadataResponse>(request, kMetadataVersion));
  if (response->topics.size() != 1) return Error{Errc::corrupt, "Metadata left out the topic"};
  const auto& found = response->topics[0];
  TRY(expect_success(found.error_code, "Metadata", name));
  Topic topic{.id = found.topic_id};
  topic.start_offsets = TRY(list_offsets(connection, name, found.partitions.size(), kEarliest));
  topic.end_offsets = TRY(list_offsets(connection, name, found.partitions.size(), kLatest));
  return topic;
}

Result<client::Connection> connect(std::int64_t port) {
  return client::Connection::open("127.0.0.1", static_cast<std::uint16_t>(port), kTimeout);
}

Result<net::UniqueFd> take_socket(const client::Connection& connection) {
  net::UniqueFd socket(::fcntl(connection.fd(), F_DUPFD_CLOEXEC, 0));
  if (!socket.valid() || ::fcntl(socket.get(), F_SETFL, O_NONBLOCK) != 0) {
    return system_error("cannot open another connection", errno);
  }
  disable_nagle(socket.get());
  // Closing with a reset leaves no TIME_WAIT state. A few rounds of 10,000 connections would use up the ports.
  const linger reset{.l_onoff = 1, .l_linger = 0};
  (void)::setsockopt(socket.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  return socket;
}

}  // namespace

Result<Topic> look_up_topic(const Options& options) {
  client::Connection connection = TRY(connect(options.port));
  if (options.create == 0) return describe_topic(connection, options.topic);
  TRY(create_topic(connection, options));
  // Kafka opens the logs after it has responded.
  for (std::int64_t waited_ms = 0;; waited_ms += kRetryMs) {
    auto topic = describe_topic(connection, options.topic);
    if (topic || topic.error().code != Errc::not_found || waited_ms > kTimeout.value) return topic;
    ::poll(nullptr, 0, kRetryMs);
  }
}

Result<std::vector<ProducerIdentity>> init_producers(std::int64_t port, std::int64_t count) {
  client::Connection connection = TRY(connect(port));
  const protocol::InitProducerIdRequest request{.transaction_timeout_ms = INT32_MAX};
  std::vector<ProducerIdentity> producers;
  for (std::int64_t waited_ms = 0; std::ssize(producers) < count;) {
    const auto response = TRY(connection.call<protocol::InitProducerIdResponse>(request, kInitProducerIdVersion));
    if (response->error_code == ErrorCode::NONE) {
      producers.push_back({response->producer_id, response->producer_epoch});
    } else if (response->error_code == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS && waited_ms < kTimeout.value) {
      // The broker is waiting for a block of ids.
      ::poll(nullptr, 0, kRetryMs);
      waited_ms += kRetryMs;
    } else {
      return Error{Errc::io, fmt::format("InitProducerId failed with {}", protocol::name_of(response->error_code))};
    }
  }
  return producers;
}

Result<std::vector<net::UniqueFd>> open_connections(std::int64_t port, std::int64_t count) {
  protocol::MetadataRequest no_topics;
  no_topics.topics.emplace();
  std::vector<net::UniqueFd> sockets;
  while (std::ssize(sockets) < count) {
    std::vector<client::Connection> group;
    while (std::ssize(group) < std::min(kConnectionsAtOnce, count - std::ssize(sockets))) {
      group.push_back(TRY(connect(port)));
      TRY(group.back().send(no_topics, kMetadataVersion));
    }
    for (client::Connection& connection : group) {
      TRY(connection.receive<protocol::MetadataResponse>(kMetadataVersion));
      sockets.push_back(TRY(take_socket(connection)));
    }
  }
  return sockets;
}

}  // namespace cordwood::bench
