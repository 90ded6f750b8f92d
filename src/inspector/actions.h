// inspector/actions.h — the little that the inspector can change: of a running broker, as its clients do it, and only where that is
// allowed (node/guard.h).
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/random.h"
#include "broker/maintenance.h"
#include "broker/view.h"
#include "client/cluster.h"
#include "inspector/actions/action_context.h"
#include "inspector/api.h"
#include "inspector/sources/source.h"
#include "node/http/client_route.h"

namespace cordwood::inspector {

// Threads: any, several at once.
class Actions {
 public:
  // The broker, `clock` and `random` must outlive it. Without `route`, the actions that send Kafka requests fail.
  Actions(broker::View view, broker::Maintenance maintenance, const Clock& clock, Random& random,
          std::function<Result<node::ClientRoute>()> route = {})
      : view_(view), maintenance_(maintenance), clock_(clock), random_(random), route_(std::move(route)) {}

  // One record through a producer of ours. Errors: not_found; invalid for what the broker refuses.
  Result<api::Done> produce(const api::ProduceQuery& query, const api::ProduceBody& body);
  // Errors: not_found; invalid for what the controller refuses.
  Result<api::Done> add_partitions(const api::AddPartitionsQuery& query, const api::PartitionCount& body);
  // Errors: not_found; closed while the log loads; invalid for a compaction of a log that is not compacted; locked while the cleaner is
  // at it; io.
  Result<api::Done> maintain(const api::MaintainQuery& query, const api::Maintenance& body);

  // These fail with Errc::unsupported for an internal topic, with Errc::not_found or Errc::exists for the wrong name, and
  // with Errc::invalid if the broker rejects the request.
  Result<api::Done> create_topic(const api::NewTopic& body);
  Result<api::Done> delete_topic(const api::DeleteTopicQuery& query, const api::TopicDeletion& body);
  Result<api::Done> change_settings(const api::ChangeSettingsQuery& query, const api::SettingChanges& body);
  // Changes nothing. `source` must describe the same broker.
  Result<api::SettingsPreview> preview_settings(Source& source, const api::PreviewSettingsQuery& query, const api::SettingChanges& body);

  // For the functions in actions/. `source` must describe the same broker.
  ActionContext context(Source& source);

  // What waits for an answer of the broker gives up.
  void stop();

 private:
  Result<client::ClusterOptions> cluster_options();
  bool pause(DurationMs wait);
  Result<api::Done> retain(const TopicPartition& partition);
  Result<api::Done> compact(const TopicPartition& partition);
  Result<api::Done> maintain_replica(const TopicPartition& name, api::MaintenanceKind kind);

  const broker::View view_;
  const broker::Maintenance maintenance_;
  const Clock& clock_;
  Random& random_;
  const std::function<Result<node::ClientRoute>()> route_;
  Mutex mu_;
  ConditionVariable changed_;
  bool stopped_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::inspector
