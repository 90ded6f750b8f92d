#include "worker.h"

#include <sys/epoll.h>
#include <sys/prctl.h>

#include <algorithm>

namespace cordwood::bench {
namespace {

constexpr std::int64_t kSecondNs = 1'000'000'000;
constexpr std::int64_t kResponseTimeoutNs = 120 * kSecondNs;
// Waking an idle core takes tens of microseconds, which would count as the broker's latency. A worker therefore wakes
// this much early and polls, unless that would keep it busy for most of the time.
constexpr std::int64_t kPollNs = 100'000;
constexpr int kMaxEvents = 64;

}  // namespace

void Worker::add(std::int64_t index, net::UniqueFd socket, std::unique_ptr<Client> client) {
  Connection connection{Pipeline(std::move(socket), options_.in_flight), std::move(client), index};
  if (options_.requests > 0) connection.max_requests = share_of(options_.requests, options_.connections, index);
  if (options_.megabytes > 0) {
    connection.max_bytes = share_of(options_.megabytes * 1'000'000, options_.connections, index);
  }
  connections_.push_back(std::move(connection));
}

void Worker::add_tailing(std::int64_t index, net::UniqueFd socket, std::unique_ptr<Client> client) {
  tailing_.push_back({Pipeline(std::move(socket), 1), std::move(client), index, true});
}

Result<void> Worker::run(std::int64_t start_ns) {
  (void)::prctl(PR_SET_TIMERSLACK, 1);
  epoll_ = net::UniqueFd(::epoll_create1(EPOLL_CLOEXEC));
  if (!epoll_.valid()) return system_error("cannot create an epoll instance", errno);
  schedule_ = {start_ns, options_.rate, options_.connections};
  if (options_.seconds > 0) end_ns_ = start_ns + static_cast<std::int64_t>(options_.seconds * kSecondNs);
  last_progress_ns_ = start_ns;
  for (auto* connections : {&tailing_, &connections_}) {
    for (Connection& connection : *connections) {
      TRY(watch(connection, EPOLL_CTL_ADD));
      TRY(send(connection));
    }
  }
  const std::int64_t poll_ns = options_.rate * 2 * kPollNs <= kSecondNs ? kPollNs : 0;
  while (true) {
    const std::optional<std::int64_t> next_ns = is_open_loop() ? TRY(release_due_requests()) : std::nullopt;
    if (!next_ns && outstanding_ == 0) return {};
    TRY(wait_and_serve(next_ns ? std::max<std::int64_t>(*next_ns - poll_ns - now(), 0) : kSecondNs));
    if (outstanding_ > 0 && now() - last_progress_ns_ > kResponseTimeoutNs) {
      return Error{Errc::io, "the broker has not responded for two minutes"};
    }
  }
}

bool Worker::may_continue(const Connection& connection, std::int64_t due_ns) const {
  return due_ns < end_ns_ && connection.due < connection.max_requests &&
         std::max(connection.bytes_sent, connection.counts.bytes) < connection.max_bytes &&
         !stop_.load(std::memory_order_relaxed);
}

Result<std::optional<std::int64_t>> Worker::release_due_requests() {
  const std::int64_t now_ns = now();
  while (true) {
    Connection& connection = connections_[next_scheduled_];
    const std::int64_t due_ns = schedule_.due_ns(connection.index, connection.due);
    if (!may_continue(connection, due_ns)) return std::optional<std::int64_t>();
    if (due_ns > now_ns) return std::optional(due_ns);
    tally_.lag.add(now() - due_ns);
    ++connection.due;
    outstanding_ += options_.mode == Mode::latency ? 2 : 1;
    next_scheduled_ = (next_scheduled_ + 1) % connections_.size();
    TRY(send(connection));
  }
}

Result<void> Worker::wait_and_serve(std::int64_t timeout_ns) {
  epoll_event events[kMaxEvents];
  const timespec timeout{timeout_ns / kSecondNs, timeout_ns % kSecondNs};
  const int count = ::epoll_pwait2(epoll_.get(), events, kMaxEvents, &timeout, nullptr);
  if (count < 0 && errno != EINTR) return system_error("epoll_pwait2 failed", errno);
  for (int i = 0; i < count; ++i) {
    Connection& connection = *static_cast<Connection*>(events[i].data.ptr);
    if (events[i].events != EPOLLOUT) TRY(receive(connection));
    TRY(send(connection));
  }
  return {};
}

Result<void> Worker::send(Connection& connection) {
  Pipeline& pipeline = connection.pipeline;
  const std::int64_t now_ns = now();
  while (!pipeline.is_full()) {
    const std::int64_t sequence = pipeline.enqueued();
    std::int64_t due_ns = now_ns;
    if (connection.is_tailing) {
      // A tailing consumer always has a fetch waiting.
    } else if (is_open_loop()) {
      if (sequence == connection.due) break;
      due_ns = schedule_.due_ns(connection.index, sequence);
    } else {
      if (sequence > 0 ? !may_continue(connection, now_ns) : connection.max_requests == 0) break;
      ++connection.due;
      ++outstanding_;
    }
    Client& client = *connection.client;
    connection.bytes_sent += client.write_request(sequence, pipeline.begin_request(client.api(), due_ns));
    pipeline.end_request();
  }
  TRY(pipeline.write());
  if (pipeline.has_unwritten() == connection.awaits_writable) return {};
  connection.awaits_writable = pipeline.has_unwritten();
  return watch(connection, EPOLL_CTL_MOD);
}

Result<void> Worker::receive(Connection& connection) {
  TRY(connection.pipeline.read());
  const std::int64_t now_ns = now();
  while (const auto response = TRY(connection.pipeline.next_response())) {
    const Counts counts = TRY(connection.client->check(response->sequence, response->body));
    if (connection.is_tailing) {
      // The partition has one producer, so its nth batch is that producer's nth request.
      for (std::int64_t i = 0; i < counts.batches; ++i) {
        tally_.latency.add(now_ns - schedule_.due_ns(connection.index, connection.counts.batches + i));
      }
      outstanding_ -= counts.batches;
      if (outstanding_ < 0) return Error{Errc::corrupt, "a consumer received more batches than were produced"};
    } else {
      if (options_.mode != Mode::latency) tally_.latency.add(now_ns - response->due_ns);
      ++tally_.requests;
      tally_.counts += counts;
      --outstanding_;
    }
    connection.counts += counts;
    if (counts.batches > 0) last_progress_ns_ = now_ns;
  }
  return {};
}

Result<void> Worker::watch(Connection& connection, int operation) {
  epoll_event event{.events = connection.awaits_writable ? EPOLLIN | EPOLLOUT : EPOLLIN, .data = {.ptr = &connection}};
  if (::epoll_ctl(epoll_.get(), operation, connection.pipeline.fd(), &event) == 0) return {};
  return system_error("epoll_ctl failed", errno);
}

}  // namespace cordwood::bench
