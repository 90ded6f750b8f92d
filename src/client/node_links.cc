#include "client/node_links.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>

#include "client/open_link.h"

namespace cordwood::client {
namespace {

using protocol::ErrorCode;

// A wish: the kernel keeps it within its own limits.
void size_buffer(int socket, int which, int bytes) {
  if (bytes >= 0) (void)::setsockopt(socket, SOL_SOCKET, which, &bytes, sizeof bytes);
}

}  // namespace

Outcome<Link*> NodeLinks::to(const Node& node) {
  if (Link* link = find(node.id)) return link;
  Refused& refused = refused_[node.id];
  Failure failure{ErrorCode::NETWORK_EXCEPTION, fmt::format("cannot reach {}:{}", node.host, node.port)};
  if (clock_.monotonic() < refused.not_before) return refused.rejection.value_or(failure);
  if (node.port <= 0 || node.port > 65535) return failure;
  const MonotonicNs deadline = clock_.monotonic() + to_ns(options_.request_timeout);
  Outcome<Link> link = open_link(node, options_, clock_, deadline, listener_, FailedHandshake::reported);
  if (link) {
    size_buffer(link->connection().fd(), SO_SNDBUF, buffers_.send_bytes);
    size_buffer(link->connection().fd(), SO_RCVBUF, buffers_.receive_bytes);
    refused_.erase(node.id);
    return (links_[node.id] = std::make_unique<Link>(*std::move(link))).get();
  }
  if (is_authentication_failure(link.error().code)) {
    refused = {.not_before = clock_.monotonic() + to_ns(kAuthenticationRetryDelay), .rejection = link.error()};
    return link.error();
  }
  refused.rejection.reset();
  ++refused.times;
  DurationMs pause{options_.reconnect_backoff.value << std::min(refused.times - 1, 10)};
  refused.not_before = clock_.monotonic() + to_ns(std::min(pause, options_.reconnect_backoff_max));
  return failure;
}

Link* NodeLinks::find(std::int32_t id) {
  auto found = links_.find(id);
  return found == links_.end() ? nullptr : found->second.get();
}

MonotonicNs NodeLinks::throttled_until(std::int32_t id) const {
  const auto found = links_.find(id);
  return found == links_.end() ? MonotonicNs{0} : found->second->throttled_until();
}

void NodeLinks::drop(std::int32_t id) {
  links_.erase(id);
}

std::vector<std::int32_t> NodeLinks::ids() const {
  std::vector<std::int32_t> ids;
  for (const auto& [id, link] : links_) ids.push_back(id);
  return ids;
}

std::vector<bool> wait_readable(const std::vector<Awaited>& descriptors, DurationMs timeout) {
  constexpr std::int64_t kLongest = 60'000;
  std::vector<pollfd> polled;
  for (const Awaited& descriptor : descriptors) polled.push_back({descriptor.fd, POLLIN, 0});
  if (std::ranges::any_of(descriptors, &Awaited::is_ready)) timeout = {0};
  int ready =
      ::poll(polled.data(), polled.size(), static_cast<int>(std::clamp<std::int64_t>(timeout.value, 0, kLongest)));
  std::vector<bool> readable(descriptors.size());
  for (std::size_t i = 0; i < polled.size(); ++i) {
    readable[i] = descriptors[i].is_ready || (ready > 0 && polled[i].revents != 0);
  }
  return readable;
}

}  // namespace cordwood::client
