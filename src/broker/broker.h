// broker/broker.h — a whole broker as an object: made from options, a FileSystem and a Clock; no globals, no signals, no
// exit(). A program may hold several. (PosixFileSystem does install a SIGBUS handler: io/mapping_guard.h.)
//
// Broker builds, starts and stops its parts, and hands them to the handlers. The parts do not know it.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/executor.h"
#include "base/result.h"
#include "broker/config.h"
#include "broker/exchange.h"
#include "broker/metadata/controller/controller.h"
#include "broker/replication/partition_table.h"
#include "protocol/exchange.h"
#include "storage/manager/group_commit.h"
#include "storage/manager/log_manager.h"
#include "storage/manager/log_mover.h"

namespace cordwood {
class IoPool;
namespace metrics {
class Registry;
}
namespace protocol {
class ClientLoop;
class Network;
}
namespace remote_log {
class ObjectStore;
class SegmentStore;
}
}

namespace cordwood::broker {

namespace groups {
class Coordinator;
}
namespace metadata {
class ControllerChannel;
}
namespace share_fetch {
class Manager;
}
namespace share_state {
class Coordinator;
}
namespace telemetry {
class ClientMetrics;
}
namespace tiering {
class RemoteLogManager;
}
namespace transactions {
class Coordinator;
class VerificationChannel;
}
class ClusterMember;
class ClusterRole;
class DelayedOperations;
class FailureMonitor;
class FaultRules;
class FetchService;
class FetchSessionCache;
class IsrManager;
class LocalMarkerChannel;
class LogFailures;
class MarkerChannel;
class PartitionFlusher;
class PartitionLocator;
class ProducerIdAllocator;
class ReplicaFetchers;
class ReplicationQuotas;
class RequestLimiter;
class RequestWorker;
class Role;
class Security;
class SingleNode;
class Throttle;
class TopicCreator;
class WorkerExecutor;
struct HandlerScratch;
struct ProduceContext;
struct ServiceEnvironment;
using ParkedFetches = DelayedOperations;  // an older name

class Broker {
 public:
  // How a start waits for logs that must be recovered.
  struct StartOptions {
    // From then on it waits only for logs that need no recovery. Without: for all.
    std::optional<DurationMs> loading_grace;
    // See LogManager::LoadCallbacks.
    std::function<void(const storage::LoadProgress&)> progress;
    std::function<bool()> stop_requested;
    std::optional<std::size_t> max_open_segments;  // see storage/segment/open_files.h
    // If set, timers() and the tasks of io_pool() run on these executors instead of on threads of their own, which makes
    // them deterministic. They must outlive the broker.
    Executor* timer_executor = nullptr;
    Executor* io_executor = nullptr;
    std::shared_ptr<const Authorizer> authorizer;  // broker/authorizer.h; takes the place of authorizer.class.name
    std::shared_ptr<Throttle> throttle;            // broker/api/throttle.h; applies in addition to the quotas
    // How a cluster member reaches other nodes; it cannot start without. It must outlive the broker.
    protocol::Network* network = nullptr;
    // If set, all other work that has threads of its own runs here: background(), the metadata thread of a cluster
    // member, the request worker, group commits and the cleaner. With the two executors above and a simulated network,
    // the broker then starts no thread and never waits for one.
    Executor* background_executor = nullptr;
    // A cluster member calls this on its metadata thread when its logs are recovered and requests may come. That is
    // shortly before it is unfenced, and therefore the time to begin listening. A member ignores `loading_grace` and
    // `stop_requested`: shut_down() ends its start at any point.
    std::function<void()> on_recovered = nullptr;
    // Clear this if the broker will not listen. It then reads no key store or JAAS file and fetches no keys, and
    // closes every connection that claims to come from a SASL listener.
    bool serves_clients = true;
    // If set, the pools that call the remote store run their tasks here instead of on threads. It must outlive the broker.
    Executor* remote_executor = nullptr;
    // If set, it takes the place of the configured store, whose layout still applies. It does not switch tiering on.
    std::shared_ptr<remote_log::ObjectStore> object_store = nullptr;
    // Internal, for --faults. If set, these rules are applied to the requests of clients. Brokers may share them.
    std::shared_ptr<FaultRules> faults = nullptr;
    // Internal. A trial start clears this, so that no marker changes the logs while they are examined.
    bool resolves_transactions = true;
  };
  // Opens the directories (formatting empty ones), replays metadata, loads logs and takes leadership. When it returns,
  // requests succeed; listening is the caller's. A partition whose log still recovers (partitions().loading() says how
  // many) has no leader until it is ready. `environment` must outlive the broker. Errors: closed when it was asked to
  // stop; those of LogManager and Controller.
  static Result<std::unique_ptr<Broker>> start(storage::LogEnvironment environment, Config config, StartOptions options);
  static Result<std::unique_ptr<Broker>> start(storage::LogEnvironment environment, Config config) {
    return start(environment, std::move(config), StartOptions());
  }
  ~Broker();

  // On the connection's loop. Never blocks; answers now or later through the request's responder.
  void handle(protocol::Request request);
  // On the connection's loop: what its requests waited for is let go.
  void disconnected(const protocol::Peer& peer);

  // Answers what waits, fences, closes every log cleanly, writes .kafka_cleanshutdown. Idempotent; the destructor alone
  // leaves it unclean. The loops must still be there; no request may come afterwards.
  Result<void> shut_down();

  // A cluster member's start() only reads its directories. It then registers, and only after that locks and formats them,
  // catches up with the metadata and recovers its logs. `done` runs once, on any thread: when the controller has unfenced
  // the broker, or with the reason why it cannot join. For a single node it runs at once.
  void when_ready(std::function<void(Result<void>)> done);
  // The controlled shutdown of a cluster member, which hands its leaderships over. Keep serving requests until `done`
  // runs, once and on any thread, and then call shut_down(). It gives up after a timeout. For a single node it runs at once.
  void hand_over(std::function<void()> done);

  // What the handlers work with.
  const Config& config() const { return config_; }
  Clock& clock() const { return *environment_.clock; }
  Random& random() const { return *environment_.random; }
  Logger& logger() const { return *environment_.logger; }
  const storage::LogEnvironment& environment() const { return environment_; }
  const MemoryBudget& memory() const { return *environment_.memory; }
  storage::LogManager& logs() { return *logs_; }
  // For reports. Code that depends on a difference between the roles asks cluster_role().
  bool is_cluster_member() const { return config_.is_cluster_member; }
  // Internal: these types are not installed.
  const ServiceEnvironment& service_environment() const { return *service_environment_; }
  ClusterRole& cluster_role() const { return *cluster_role_; }
  LogFailures& log_failures() { return *log_failures_; }
  PartitionFlusher& flusher() { return *flusher_; }
  TopicCreator& topic_creator() { return *topic_creator_; }
  const PartitionLocator& locator() const { return *locator_; }
  ProduceContext& produce_context() { return *produce_context_; }
  FetchService& fetches() { return *fetches_; }
  RequestLimiter& request_limiter() { return *request_limiter_; }
  RequestWorker& request_worker() { return *request_worker_; }
  // Null unless remote storage is configured.
  tiering::RemoteLogManager* remote_logs() const { return remote_logs_.get(); }

  metadata::MetadataSource& metadata_source() const { return *metadata_source_; }
  std::shared_ptr<const metadata::Image> image() const { return metadata_source_->image(); }
  // Of the current registration; -1 before the first.
  std::int64_t broker_epoch() const;
  // Only for a single node.
  metadata::Controller& controller();
  // These six are only for a cluster member. The control loop carries requests to the controller and the coordinators'
  // requests to other brokers; its functions must not block.
  metadata::ControllerChannel& controller_channel();
  protocol::ClientLoop& control_loop();
  protocol::Network& network();
  IsrManager& isr_manager();
  ReplicaFetchers& replica_fetchers();
  ReplicationQuotas& replication_quotas();
  // TLS contexts, authentication, the authorizer, quotas and delegation tokens.
  Security& security() const { return *security_; }
  PartitionTable& partitions() { return *partitions_; }
  groups::Coordinator& groups() { return *groups_; }
  transactions::Coordinator& transactions() { return *transactions_; }
  share_state::Coordinator& share_coordinator() { return *share_coordinator_; }
  share_fetch::Manager& share_partitions() { return *share_partitions_; }
  telemetry::ClientMetrics& client_metrics() { return *client_metrics_; }
  // From the leader of a partition to a transaction coordinator, and back.
  transactions::VerificationChannel& verification_channel();
  MarkerChannel& marker_channel();
  // The current value of transaction.partition.verification.enable. It takes no lock.
  bool verifies_transactions() const;
  FetchSessionCache& fetch_sessions() { return *fetch_sessions_; }
  ProducerIdAllocator& producer_ids() { return *producer_ids_; }
  storage::LogMover& log_mover() { return *log_mover_; }
  DelayedOperations& delayed_operations() { return *delayed_operations_; }
  // One thread for the upkeep of the logs: flushes after a roll, checkpoints, retention. A slow disk delays all of it,
  // so no request or timer should wait for this thread.
  Executor& background() { return *background_; }
  // One thread for timers. Its functions must not wait for a disk, or for a lock that is held across I/O.
  Executor& timers() { return *timers_; }
  // For the disk work of requests and timers.
  IoPool& io_pool() { return *io_pool_; }
  // Host and port that a client on this connection is told for this broker.
  std::pair<std::string, std::int32_t> advertised_for(const protocol::Peer& peer) const;
  // Effective log settings of a topic under the present image.
  storage::LogConfig log_config(const std::string& topic) const;
  // A read or write of this log failed: takes its directory offline when the error means that. Any thread.
  void log_failed(const storage::PartitionLog& log, const Error& error);
  // Runs `then` on `loop` once all that the partition's log holds now is on the disk and its high watermark has followed, or
  // with the error of the flush. For acknowledgements that wait for the disk (flush.messages).
  void when_flushed(std::shared_ptr<Partition> partition, Executor& loop, std::function<void(const Result<void>&)> then);
  // The same without a loop: `then` runs on a flush thread, or before this returns once the broker has shut down.
  void when_flushed(std::shared_ptr<Partition> partition, std::function<void(const Result<void>&)> then);
  // `stop` is called, once, when the broker cannot go on: the last log directory has failed, or the one of the metadata.
  // A cluster member also stops for metadata that it cannot apply, or when another process has taken its node id.
  // On a thread of the broker; the process is expected to end without an orderly stop, as Kafka's does.
  void on_fatal(std::function<void(const std::string& why)> stop);

  // How many requests of this API have come.
  std::uint64_t requests_of(std::int16_t api_key) const;
  // Everything in it is served at /metrics.
  metrics::Registry& metrics_registry() { return *metrics_registry_; }

  // For released programs (compat/). joins() and may_be_joined() are always false.
  ParkedFetches& parked_fetches();
  HandlerScratch& scratch();
  bool joins(const protocol::Peer& peer, BytesView frame);
  bool may_be_joined(const protocol::Peer& peer);

 private:
  friend class Role;

  Broker(storage::LogEnvironment environment, Config config);
  Result<void> open_security(const StartOptions& options, const metadata::Image* stored_image);
  void start_executors(const StartOptions& options);
  Result<void> open_role(const StartOptions& options);
  void create_partitions();
  void create_remote_logs(std::unique_ptr<remote_log::SegmentStore> store, const StartOptions& options);
  void create_services();
  void stop_disk_work();
  void notice_failed_directories();
  ClusterMember& member();

  storage::LogEnvironment environment_;
  Config config_;
  // Declared before the parts that hold requests, so that these can still respond while they are destroyed.
  std::unique_ptr<metrics::Registry> metrics_registry_;
  std::unique_ptr<RequestPipeline> pipeline_;
  std::unique_ptr<FailureMonitor> failures_;
  Executor* shared_executor_ = nullptr;  // StartOptions::background_executor
  std::unique_ptr<WorkerExecutor> background_worker_;
  Executor* background_ = nullptr;
  std::unique_ptr<ThreadExecutor> timer_thread_;  // null if StartOptions names an executor for timers
  Executor* timers_ = nullptr;
  std::unique_ptr<IoPool> io_pool_;
  std::unique_ptr<RequestWorker> request_worker_;
  std::shared_ptr<Security> security_;
  std::unique_ptr<storage::LogManager> logs_;
  std::unique_ptr<ServiceEnvironment> service_environment_;
  std::unique_ptr<tiering::RemoteLogManager> remote_logs_;  // outlives the fetchers and the healer of role_
  std::unique_ptr<Role> role_;
  SingleNode* single_node_ = nullptr;  // role_ is one of these two
  ClusterMember* member_ = nullptr;
  ClusterRole* cluster_role_ = nullptr;  // role_ owns these two
  metadata::MetadataSource* metadata_source_ = nullptr;
  std::unique_ptr<PartitionTable> partitions_;
  std::unique_ptr<PartitionLocator> locator_;
  std::unique_ptr<LogFailures> log_failures_;
  std::unique_ptr<storage::GroupCommit> group_commit_;
  std::unique_ptr<PartitionFlusher> flusher_;
  std::unique_ptr<TopicCreator> topic_creator_;
  std::unique_ptr<FetchSessionCache> fetch_sessions_;
  std::unique_ptr<ProducerIdAllocator> producer_ids_;
  std::unique_ptr<RequestLimiter> request_limiter_;
  std::unique_ptr<FetchService> fetches_;
  std::unique_ptr<ProduceContext> produce_context_;
  std::unique_ptr<DelayedOperations> delayed_operations_;  // destroyed before the parts that they refer to
  std::shared_ptr<share_state::Coordinator> share_coordinator_;
  std::shared_ptr<share_fetch::Manager> share_partitions_;
  std::shared_ptr<telemetry::ClientMetrics> client_metrics_;
  std::unique_ptr<groups::Coordinator> groups_;
  std::shared_ptr<LocalMarkerChannel> marker_channel_;
  std::shared_ptr<transactions::Coordinator> transactions_;
  std::unique_ptr<storage::LogMover> log_mover_;
  std::atomic<bool> shut_down_ = false;
};

}  // namespace cordwood::broker
