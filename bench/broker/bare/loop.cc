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

Error malformed_request() {
  return {Errc::corrupt, "a request is malformed, or does not name exactly one topic"};
}

}  // namespace

Result<void> Loop::adopt(net::UniqueFd socket) {
  const int fd = socket.get();
  auto connection = std::make_unique<Connection>();
  connection->socket = std::make_shared<net::UniqueFd>(std::move(socket));
  epoll_event event{.events = EPOLLIN, .data = {.ptr = connection.get()}};
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) != 0) return system_error("epoll_ctl failed", errno);
  std::ignore = connection.release();  // run() deletes it.
  return {};
}

Result<void> Loop::run() {
  epoll_event events[kMaxEvents];
  while (true) {
    const int count = ::epoll_wait(epoll_.get(), events, kMaxEvents, -1);
    if (count < 0 && errno != EINTR) return system_error("epoll_wait failed", errno);
    for (int i = 0; i < count; ++i) {
      auto* const connection = static_cast<Connection*>(events[i].data.ptr);
      const Result<void> served = serve(*connection);
      if (served) continue;
      if (served.error().code != Errc::closed) fmt::print(stderr, "{}\n", served.error().message());
      (void)::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, connection->socket->get(), nullptr);
      delete connection;
    }
  }
}

Result<void> Loop::serve(Connection& connection) {
  TRY(connection.awaits_writable ? respond(connection) : connection.input.read(connection.socket->get()));
  while (!connection.awaits_writable) {
    const auto frame = connection.input.next();
    if (!frame) break;
    TRY(handle(connection, *frame));
    TRY(respond(connection));
  }
  return {};
}

Result<void> Loop::handle(Connection& connection, MutableBytesView frame) {
  ByteReader header(frame);
  const std::int16_t api_key = header.i16();
  const std::int16_t version = header.i16();
  const std::int32_t correlation_id = header.i32();
  const bool is_produce = api_key == protocol::ProduceRequest::kApiKey && version == kProduceVersion;
  if (!is_produce && (api_key != protocol::FetchRequest::kApiKey || version != kFetchVersion)) {
    const ByteVector response = TRY(respond_to_admin_request(topics_, frame));
    connection.output.add(correlation_id, response);
    return {};
  }
  header.skip(header.i16());  // the client id
  if (header.u8() != 0 || !header.ok()) return malformed_request();
  const MutableBytesView body = frame.subspan(header.position());
  return is_produce ? produce(connection, correlation_id, body) : fetch(connection, correlation_id, body);
}

Result<Log*> Loop::find_log(Connection& connection, Uuid topic, std::int32_t partition) {
  if (!connection.topic) connection.topic = topics_.find(topic);
  if (!connection.topic || connection.topic->id != topic ||
      static_cast<std::size_t>(partition) >= connection.topic->logs.size()) {
    return Error{Errc::not_found, "a request names an unknown partition, or a second topic on its connection"};
  }
  return &connection.topic->logs[static_cast<std::size_t>(partition)];
}

Result<void> Loop::produce(Connection& connection, std::int32_t correlation_id, MutableBytesView body) {
  ByteReader reader(body);
  reader.skip(1 + 2 + 4);  // no transactional id, acks, timeout
  if (reader.u8() != 1 + 1) return malformed_request();
  const Uuid topic = reader.uuid();
  const std::uint32_t partitions = reader.uvarint() - 1;
  connection.output.begin_produce_response(correlation_id, topic, partitions);
  for (std::uint32_t i = 0; i < partitions; ++i) {
    const std::int32_t partition = reader.i32();
    const std::size_t size = reader.uvarint() - 1;
    const std::size_t start = reader.position();
    reader.skip(static_cast<std::int64_t>(size) + 1);  // and the tagged fields
    if (!reader.ok() || size < record::kHeaderSize) return malformed_request();
    const MutableBytesView batch = body.subspan(start, size);
    const record::BatchView view(batch);
    if (!view.crc_is_valid() || view.record_count() < 1) return Error{Errc::corrupt, "a batch is corrupt"};
    Log& log = *TRY(find_log(connection, topic, partition));
    const std::vector<Waiter> waiters = TRY(log.append(batch));
    connection.output.add_produced(partition, view.base_offset().value);
    for (const Waiter& waiter : waiters) {
      if (respond_to_waiter(waiter, topic, partition, log)) continue;
      (void)::shutdown(waiter.socket->get(), SHUT_RDWR);
      waiter_output_ = {};
    }
  }
  connection.output.end_produce_response();
  return {};
}

Result<void> Loop::fetch(Connection& connection, std::int32_t correlation_id, BytesView body) {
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

// The appending thread responds, whichever loop owns the connection. A consumer has no other request in flight.
Result<void> Loop::respond_to_waiter(const Waiter& waiter, Uuid topic, std::int32_t partition, const Log& log) {
  const Log::Range range = TRY(log.locate(waiter.offset, waiter.max_bytes));
  const Output::Fetched fetched[] = {{partition, range}};
  TRY(waiter_output_.add_fetch_response(waiter.correlation_id, topic, fetched));
  while (!TRY(waiter_output_.send(waiter.socket->get()))) {
    pollfd writable{.fd = waiter.socket->get(), .events = POLLOUT};
    ::poll(&writable, 1, -1);
  }
  return {};
}

Result<void> Loop::respond(Connection& connection) {
  const bool awaits_writable = !TRY(connection.output.send(connection.socket->get()));
  if (std::exchange(connection.awaits_writable, awaits_writable) == awaits_writable) return {};
  epoll_event event{.events = awaits_writable ? EPOLLOUT : EPOLLIN, .data = {.ptr = &connection}};
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, connection.socket->get(), &event) == 0) return {};
  return system_error("epoll_ctl failed", errno);
}

}  // namespace cordwood::bench
