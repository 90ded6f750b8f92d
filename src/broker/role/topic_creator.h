// Creates the topics that nobody has sent a CreateTopics request for: those that clients name in a Metadata request,
// and the internal ones. They get the settings of automatic_topic(). A replication factor is never lowered to fit.
//
// Clients ask for a missing topic again and again, so a topic whose creation is under way is not requested twice. A
// topic that exists already counts as a success. Failures are logged.
// Thread safety: safe for all threads. No method waits.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"
#include "broker/common/service_environment.h"
#include "broker/role/cluster_role.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

class TopicCreator {
 public:
  using Done = std::function<void(protocol::ErrorCode)>;

  TopicCreator(const ServiceEnvironment& env, ClusterRole& role) : env_(env), role_(role) {}

  // Creates a topic for the broker itself. `done` may be empty. It gets NONE once the broker's image has the topic. It
  // runs on the controller's thread or the control loop, or never if the broker stops first.
  void create(const std::string& name, const Done& done);

  // Creates the first `max_topics` of `names`, which must be distinct. It creates fewer if they would have more
  // partitions than one CreateTopics request may create.
  void create_missing(std::vector<std::string> names, std::size_t max_topics, const TopicRequester& requester);

 private:
  void request(const std::vector<std::string>& names, const TopicRequester& requester, const Done& done) EXCLUDES(mu_);
  void on_response(std::vector<std::string> names, const TopicErrors& errors, MonotonicNs deadline);
  void finish(const std::string& name, protocol::ErrorCode result) EXCLUDES(mu_);
  void warn(const std::string& name, const metadata::Refusal& error) EXCLUDES(mu_);

  const ServiceEnvironment& env_;
  ClusterRole& role_;

  Mutex mu_;
  std::map<std::string, std::vector<Done>> pending_ GUARDED_BY(mu_);
  std::set<std::string> warned_ GUARDED_BY(mu_);  // in the interval that ends at warnings_end_
  MonotonicNs warnings_end_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker
