// The automatic creation of topics on a cluster member.
//
// Clients ask for a missing topic again and again, so a topic whose creation is under way is not requested twice. A
// topic that another broker has created first counts as a success. A replication factor is never lowered to fit.
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "base/types.h"
#include "protocol/error_code.h"
#include "protocol/exchange.h"

namespace cordwood::protocol {
struct CreateTopicsResponse;
}

namespace cordwood::broker {

class Broker;

class RemoteTopicCreator {
 public:
  using Done = std::function<void(protocol::ErrorCode)>;

  // Creates the topics with the settings of automatic_topic(), under the principal of `client`, or under the broker's
  // if that is null. `done` may be empty. It runs on the control loop once for each topic, with NONE when the broker's
  // image has the topic, or else with an error after a few seconds at most.
  // The controller finds the client's mutation quota by its principal and `client_id`.
  void create(Broker& broker, const std::vector<std::string>& names, const protocol::Peer* client, const Done& done,
              const std::string& client_id = {});

 private:
  void on_response(Broker& broker, const std::vector<std::string>& names,
                   const Result<protocol::CreateTopicsResponse>& response, MonotonicNs deadline);
  void finish_when_visible(Broker& broker, std::vector<std::string> names, MonotonicNs deadline);
  void finish(const std::string& name, protocol::ErrorCode result);
  void warn(Broker& broker, const std::string& name, const std::string& why);

  Mutex mu_;
  std::map<std::string, std::vector<Done>> pending_ GUARDED_BY(mu_);
  MonotonicNs next_warning_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
