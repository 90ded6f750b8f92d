#include "net/client/resolver.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "base/mutex.h"

namespace cordwood::net {
namespace {

bool is_ip_literal(const std::string& host) {
  in6_addr parsed{};
  return ::inet_pton(AF_INET, host.c_str(), &parsed) == 1 || ::inet_pton(AF_INET6, host.c_str(), &parsed) == 1;
}

}  // namespace

// Lets a lookup outlive the resolver.
struct Resolver::Mailbox {
  Mutex mu;
  Resolver* resolver GUARDED_BY(mu) = nullptr;
};

Resolver::Resolver(Executor& loop) : loop_(loop), mailbox_(std::make_shared<Mailbox>()) {
  const MutexLock lock(mailbox_->mu);
  mailbox_->resolver = this;
}

Resolver::~Resolver() {
  const MutexLock lock(mailbox_->mu);
  mailbox_->resolver = nullptr;
}

void Resolver::resolve(const protocol::NodeAddress& address, Done done) {
  // As in Java, an empty host is this machine.
  if (address.host.empty()) return resolve({"localhost", address.port}, std::move(done));
  if (is_ip_literal(address.host)) return done(resolve_all(address.host, address.port));
  std::vector<Done>& waiting = waiting_[address];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  try {
    std::thread([mailbox = mailbox_, address] {
      Result<std::vector<SocketAddress>> found = resolve_all(address.host, address.port);
      const MutexLock lock(mailbox->mu);
      if (Resolver* resolver = mailbox->resolver) {
        resolver->loop_.post([resolver, address, found = std::move(found)] { resolver->finish(address, found); });
      }
    }).detach();
  } catch (const std::system_error& error) {
    finish(address,
           Error{Errc::io, fmt::format("cannot start a thread to resolve '{}': {}", address.host, error.what())});
  }
}

void Resolver::finish(const protocol::NodeAddress& address, const Result<std::vector<SocketAddress>>& found) {
  const auto entry = waiting_.extract(address);
  for (const Done& done : entry.mapped()) done(found);
}

}  // namespace cordwood::net
