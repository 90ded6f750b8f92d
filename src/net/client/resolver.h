// Looks up host names for one event loop without blocking it.
//
// Each lookup runs on a detached thread, because getaddrinfo() cannot be interrupted and a shutdown must not wait for
// it. Concurrent requests for one address share a lookup. Nothing is cached.
// Thread safety: use it on its loop, and destroy it after the loop has stopped.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/executor.h"
#include "base/result.h"
#include "protocol/client_connection.h"
#include "security/transport/address.h"

namespace cordwood::net {

class Resolver {
 public:
  using Done = std::function<void(const Result<std::vector<SocketAddress>>&)>;

  explicit Resolver(Executor& loop);
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // `done` runs on the loop. For an IP address it runs before this call returns.
  void resolve(const protocol::NodeAddress& address, Done done);

 private:
  struct Mailbox;
  void finish(const protocol::NodeAddress& address, const Result<std::vector<SocketAddress>>& found);

  Executor& loop_;
  std::shared_ptr<Mailbox> mailbox_;
  std::map<protocol::NodeAddress, std::vector<Done>> waiting_;
};

}  // namespace cordwood::net
