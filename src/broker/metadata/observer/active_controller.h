// What a broker knows about the active controller. QuorumFetcher keeps it current, and RemoteControllerChannel reads
// it.
//
// Thread safety: epoch(), status() and versions_of() are safe for all threads. The rest belongs to the control loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/mutex.h"
#include "broker/metadata/controller_channel.h"
#include "protocol/client_connection.h"

namespace cordwood::broker::metadata {

using ApiVersionRanges = std::map<std::int16_t, VersionRange>;  // by API key

class ActiveController {
 public:
  // The last node that responded as the quorum's leader. It stays after a failure, until another node has responded so.
  const std::optional<protocol::NodeAddress>& address() const { return address_; }
  // The leader epoch of that response, or 0.
  std::int32_t epoch() const { return epoch_; }
  // Why the active controller cannot be reached; empty while it responds.
  const std::string& problem() const { return problem_; }

  // A copy of the above for monitoring.
  struct Status {
    std::optional<NodeId> id;
    std::string address;
    std::string problem;
  };
  Status status() const {
    const MutexLock lock(mu_);
    return status_;
  }

  std::optional<VersionRange> versions_of(std::int16_t api_key) const {
    const MutexLock lock(mu_);
    const auto found = versions_.find(api_key);
    return found == versions_.end() ? std::nullopt : std::optional(found->second);
  }

  // `callback` runs when the address or the epoch has changed, and when the controller responds again after a problem.
  void on_found(std::function<void()> callback) { on_found_ = std::move(callback); }

  void set_found(const protocol::NodeAddress& address, std::optional<NodeId> id, std::int32_t epoch,
                 const ApiVersionRanges& versions) {
    address_ = address;
    epoch_ = epoch;
    problem_.clear();
    {
      const MutexLock lock(mu_);
      versions_ = versions;
      status_ = {.id = id, .address = address.to_string()};
    }
    if (on_found_) on_found_();
  }
  void set_problem(std::string problem) {
    problem_ = problem;
    const MutexLock lock(mu_);
    status_.problem = std::move(problem);
  }

 private:
  std::optional<protocol::NodeAddress> address_;
  std::atomic<std::int32_t> epoch_ = 0;
  std::string problem_;
  std::function<void()> on_found_;
  mutable Mutex mu_;
  ApiVersionRanges versions_ GUARDED_BY(mu_);
  Status status_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::metadata
