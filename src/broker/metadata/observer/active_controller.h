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
  // Where requests go: an address at which the quorum's leader has responded, if possible its own endpoint. It stays
  // after a failure, until another node has responded as the leader.
  const std::optional<protocol::NodeAddress>& address() const { return address_; }
  // The leader epoch of that response, or 0.
  std::int32_t epoch() const { return epoch_; }
  // Why the active controller cannot be reached; empty while it responds.
  const std::string& problem() const { return problem_; }

  // A copy of the above for monitoring. Its `problem` also covers failing requests.
  struct Status {
    std::optional<NodeId> id;
    std::string address;
    std::string problem;
  };
  Status status() const {
    const MutexLock lock(mu_);
    Status status = status_;
    if (status.problem.empty() && !request_problems_.empty()) status.problem = request_problems_.begin()->second;
    return status;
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
  // The same leader has responded at `address` too, which later requests should use.
  void set_address(const protocol::NodeAddress& address) {
    address_ = address;
    const MutexLock lock(mu_);
    status_.address = address.to_string();
  }

  // `callback` runs for each report_failing_requests().
  void on_failing_requests(std::function<void(const std::string& cause)> callback) {
    on_failing_requests_ = std::move(callback);
  }
  // The requests of `lane` keep failing, although the fetcher gets responses.
  void report_failing_requests(ControllerLane lane, const std::string& cause) {
    {
      const MutexLock lock(mu_);
      request_problems_[lane] = cause;
    }
    if (on_failing_requests_) on_failing_requests_(cause);
  }
  void clear_failing_requests(ControllerLane lane) {
    const MutexLock lock(mu_);
    request_problems_.erase(lane);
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
  std::function<void(const std::string&)> on_failing_requests_;
  mutable Mutex mu_;
  ApiVersionRanges versions_ GUARDED_BY(mu_);
  Status status_ GUARDED_BY(mu_);
  std::map<ControllerLane, std::string> request_problems_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::metadata
