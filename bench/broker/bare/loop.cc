#include "loop.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/epoll.h>

#include "admin.h"
#include "protocol/messages/produce.h"
#include "record/batch.h"

namespace cordwood::bench {
namespace {

constexpr int kMaxEvents = 256;
// From this version on, requests and responses differ only in how they name a topic.
constexpr std::int16_t kMinProduceVersion = 9;
// Batches are written while they are still in the core's cache.
constexpr std::size_t kMaxGatheredBytes = 64 << 10;

Error malformed_request() {
  return {Errc::corrupt, "a request is malformed, or does not name exactly one topic"};
}

}  // namespace

Result<void> Loop::adopt(net::UniqueFd socket, std::uint16_t port, std::unique_ptr<net::Transport> tls) {
  const int fd = socket.get();
  auto connection = std::make_unique<Connection>();
  connection->socket = std::make_shared<net::UniqueFd>(std::move(socket));
  connection->tls = std::move(tls);
  connection->port = port;
  epoll_event event{.events = EPOLLIN, .data = {.ptr = connection.get()}};
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) != 0) return system_error("epoll_ctl failed", errno);
  std::ignore = connection.release();  // write_and_respond() deletes it.
  return {};
}

Result<void> Loop::run() {
  epoll_event events[kMaxEvents];
  while (true) {
    const int count = ::epoll_wait(epoll_.get(), events, kMaxEvents, -1);
    if (count < 0 && errno != EINTR) return system_error("epoll_wait failed", errno);
    for (int i = 0; i < count; ++i) {
      Connection& connection = *static_cast<Connection*>(events[i].data.ptr);
      if (const Result<void> received = connection.awaits_writable ? Result<void>() : receive(connection); !received) {
        if (received.error().code != Errc::closed) fmt::print(stderr, "{}\n", received.error().message());
        connection.has_failed = true;
      }
      served_.push_back(&connection);
      if (gathering_ == Gathering::per_read || append_bytes_ >= kMaxGatheredBytes) TRY(write_and_respond());
    }
    TRY(write_and_respond());
  }
}

Result<void> Loop::receive(Connection& connection) {
  TRY(connection.tls ? connection.input.read(*connection.tls) : connection.input.read(connection.socket->get()));
  while (const auto frame = connection.input.next()) {
    ByteReader header(*frame);
    const std::int16_t api_key = header.i16();
    const std::int16_t version = header.i16();
    const std::int32_t correlation_id = header.i32();
    const bool is_produce =
        api_key == protocol::ProduceRequest::kApiKey && version >= kMinProduceVersion && version <= kProduceVersion;
    if (!is_produce && (api_key != protocol::FetchRequest::kApiKey || version != kFetchVersion)) {
      const ByteVector response = TRY(respond_to_admin_request(topics_, connection.port, *frame));
      connection.output.add(correlation_id, response);
      continue;
    }
    header.skip(header.i16());  // the client id
    if (header.u8() != 0 || !header.ok()) return malformed_request();
    const MutableBytesView body = frame->subspan(header.position());
    TRY(is_produce ? produce(connection, version, correlation_id, body) : fetch(connection, correlation_id, body));
  }
  return {};
}

Result<Log*> Loop::find_log(Connection& connection, Uuid topic, std::int32_t partition) {
  if (!connection.topic) connection.topic = topics_.find(topic);
  if (!connection.topic || connection.topic->id != topic ||
      static_cast<std::size_t>(partition) >= connection.topic->logs.size()) {
    return Error{Errc::not_found, "a request names an unknown partition, or a second topic on its connection"};
  }
  return &connection.topic->logs[static_cast<std::size_t>(partition)];
}

Result<Uuid> Loop::read_topic_name(Connection& connection, ByteReader& reader) {
  const std::string_view name = as_text(reader.bytes(std::int64_t{reader.uvarint()} - 1));
  if (!connection.topic) connection.topic = topics_.find(std::string(name));
  if (connection.topic && connection.topic->name == name) return connection.topic->id;
  return Error{Errc::not_found, "a request names an unknown topic, or a second topic on its connection"};
}

Result<void> Loop::produce(Connection& connection, std::int16_t version, std::int32_t correlation_id,
                           MutableBytesView body) {
  ByteReader reader(body);
  reader.skip(1 + 2 + 4);  // no transactional id, acks, timeout
  if (reader.u8() != 1 + 1) return malformed_request();
  const std::size_t topic_start = reader.position();
  const Uuid topic = TRY(version == kProduceVersion ? reader.uuid() : read_topic_name(connection, reader));
  if (!reader.ok()) return malformed_request();
  const BytesView encoded_topic = body.subspan(topic_start, reader.position() - topic_start);
  const std::uint32_t partitions = reader.uvarint() - 1;
  connection.output.begin_produce_response(correlation_id, encoded_topic, partitions);
  for (std::uint32_t i = 0; i < partitions; ++i) {
    const std::int32_t partition = reader.i32();
    const std::size_t size = reader.uvarint() - 1;
    const std::size_t start = reader.position();
    reader.skip(static_cast<std::int64_t>(size) + 1);  // and the tagged fields
    if (!reader.ok() || size < record::kHeaderSize) return malformed_request();
    const MutableBytesView batch = body.subspan(start, size);
    const record::BatchView view(batch);
    if (!view.crc_is_valid() || view.record_count() < 1) return Error{Errc::corrupt, "a batch is corrupt"};
    TRY(find_log(connection, topic, partition));
    const bool is_first = appends_.empty() || appends_.back().connection != &connection;
    if (!connection.topic->flushers.empty() && (partitions > 1 || !is_first || connection.tls)) {
      return Error{Errc::unsupported, "flush.messages=1 is served only for one batch at a time, without TLS"};
    }
    appends_.push_back({connection.topic.get(), partition, static_cast<std::uint32_t>(appends_.size()), batch,
                        &connection, connection.output.add_produced(partition)});
    append_bytes_ += size;
  }
  connection.output.end_produce_response();
  return {};
}

Result<void> Loop::fetch(Connection& connection, std::int32_t correlation_id, BytesView body) {
  if (connection.tls) return Error{Errc::unsupported, "Fetch is not served over TLS"};
  protocol::Decoder decoder(body, protocol::Form::flexible);
  decode(fetch_request_, decoder, kFetchVersion);
  if (!decoder.ok() || fetch_request_.topics.size() != 1) return malformed_request();
  const auto& topic = fetch_request_.topics[0];
  std::int64_t remaining = fetch_request_.max_bytes;
  fetched_.clear();
  for (const auto& wanted : topic.partitions) {
    Log& log = *TRY(find_log(connection, topic.topic_id, wanted.partition));
    const Waiter waiter{connection.socket, correlation_id, wanted.fetch_offset, wanted.partition_max_bytes};
    if (topic.partitions.size() == 1 && log.wait_if_at_end(waiter)) return {};
    Log::Range range = TRY(log.locate(wanted.fetch_offset, std::min(waiter.max_bytes, remaining)));
    if (remaining <= 0) range.size = 0;
    remaining -= range.size;
    fetched_.push_back({wanted.partition, range});
  }
  return connection.output.add_fetch_response(correlation_id, topic.topic_id, fetched_);
}

Result<void> Loop::write_and_respond() {
  const auto order = [](const Append& append) { return std::tuple(append.topic, append.partition, append.arrival); };
  if (!std::ranges::is_sorted(appends_, {}, order)) std::ranges::sort(appends_, {}, order);
  for (auto first = appends_.begin(); first != appends_.end();) {
    const auto end = std::find_if(first, appends_.end(), [&](const Append& append) {
      return append.topic != first->topic || append.partition != first->partition;
    });
    TRY(write_partition({first, end}));
    first = end;
  }
  appends_.clear();
  append_bytes_ = 0;
  for (Connection* connection : served_) {
    if (!connection->has_failed && respond(*connection)) continue;
    (void)::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, connection->socket->get(), nullptr);
    delete connection;
  }
  served_.clear();
  return {};
}

Result<void> Loop::write_partition(std::span<const Append> appends) {
  batches_.clear();
  for (const Append& append : appends) batches_.push_back({append.batch.data(), append.batch.size()});
  BareTopic& topic = *appends[0].topic;
  const std::int32_t partition = appends[0].partition;
  const std::vector<Waiter> waiters = TRY(topic.logs[static_cast<std::size_t>(partition)].append(batches_));
  for (const Append& append : appends) {
    Connection& connection = *append.connection;
    connection.output.set_base_offset(append.base_offset_position, record::BatchView(append.batch).base_offset().value);
    if (topic.flushers.empty() || connection.has_failed) continue;
    topic.flushers[static_cast<std::size_t>(partition)].send_after_flush(connection.socket, connection.output.take());
  }
  for (const Waiter& waiter : waiters) {
    if (respond_to_waiter(waiter, topic, partition)) continue;
    (void)::shutdown(waiter.socket->get(), SHUT_RDWR);
    waiter_output_ = {};
  }
  return {};
}

// The appending thread responds, whichever loop owns the connection. A consumer has no other request in flight.
Result<void> Loop::respond_to_waiter(const Waiter& waiter, BareTopic& topic, std::int32_t partition) {
  const Log::Range range = TRY(topic.logs[static_cast<std::size_t>(partition)].locate(waiter.offset, waiter.max_bytes));
  const Output::Fetched fetched[] = {{partition, range}};
  TRY(waiter_output_.add_fetch_response(waiter.correlation_id, topic.id, fetched));
  while (!TRY(waiter_output_.send(waiter.socket->get()))) {
    pollfd writable{.fd = waiter.socket->get(), .events = POLLOUT};
    ::poll(&writable, 1, -1);
  }
  return {};
}

Result<void> Loop::respond(Connection& connection) {
  const bool awaits_writable =
      !TRY(connection.tls ? connection.output.send(*connection.tls) : connection.output.send(connection.socket->get()));
  if (std::exchange(connection.awaits_writable, awaits_writable) == awaits_writable) return {};
  epoll_event event{.events = awaits_writable ? EPOLLOUT : EPOLLIN, .data = {.ptr = &connection}};
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, connection.socket->get(), &event) == 0) return {};
  return system_error("epoll_ctl failed", errno);
}

}  // namespace cordwood::bench
