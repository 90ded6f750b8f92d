// The transaction coordinator: it serves the transactional ids whose partition of __transaction_state this broker
// leads. It has no thread of its own, and no timer or shard until that topic exists.
//
// Thread safety: safe for all threads. Only start() and stop() wait for the disk. Callbacks run with no lock held:
// usually before the call returns, otherwise on any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/transactions/commands.h"
#include "broker/transactions/coordinator_context.h"
#include "broker/transactions/transaction_view.h"
#include "broker/transactions/verification_channel.h"
#include "protocol/error_code.h"

namespace cordwood::broker {
class ClusterRole;
class PartitionFlusher;
class PartitionTable;
class ProducerIdAllocator;
struct ServiceEnvironment;
}  // namespace cordwood::broker

namespace cordwood::broker::metadata {
struct Image;
}

namespace cordwood::broker::coordinator {
template <class Machine>
class CoordinatorRuntime;
class ShardTable;
}  // namespace cordwood::broker::coordinator

namespace cordwood::broker::transactions {

class InDoubtResolver;
class RemoteChannels;
class TransactionShard;

class Coordinator final : public VerificationChannel {
 public:
  // `local_markers` writes to this broker's partitions.
  Coordinator(const ServiceEnvironment& env, ClusterRole& role, const PartitionTable& partitions,
              PartitionFlusher& flusher, MarkerChannel& local_markers, ProducerIdAllocator& producer_ids);
  // For released programs (compat/).
  explicit Coordinator(Broker& broker);
  ~Coordinator() override;

  // Loads the partitions that this broker leads, and resumes the transactions that were completing. A cluster member
  // does not wait for that.
  void start();
  // Call it after the partition table has followed `image`, and when a log of the topic has finished recovering.
  void follow(const metadata::Image& image);
  // Disables the timers and appends the queued records. A transaction that lacks a marker stays prepared. A cluster
  // member must have stopped its control loop.
  void stop();

  // Calls `done` exactly once, after the command's record is committed. Apart from the errors of the rules, it gets
  //  - INVALID_REQUEST for an empty id, and INVALID_TRANSACTION_TIMEOUT beyond transaction.max.timeout.ms,
  //  - NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS if the id's partition is not loaded here,
  //  - the errors of a failed write (coordinator/operation.h).
  void submit(std::string transactional_id, Command command, ReplyCallback done);

  // A cluster member sends the request on if another broker coordinates the id.
  void verify(VerificationRequest request, Done done) override;
  bool is_enabled() const override { return is_verification_enabled_; }
  void enable_verification(bool is_enabled) { is_verification_enabled_ = is_enabled; }

  // The views of a single node include changes whose records are not committed yet. Those of a cluster member do not.
  //
  // Fails with INVALID_REQUEST, TRANSACTIONAL_ID_NOT_FOUND, NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS.
  std::expected<TransactionView, protocol::ErrorCode> view(std::string_view transactional_id) const;
  // These are sorted by id, and leave out the partitions of __transaction_state that are loading. `is_wanted` runs
  // under a shard's lock.
  std::vector<TransactionView> view_if(const std::function<bool(const Transaction&)>& is_wanted) const;
  std::vector<TransactionView> view_all() const;
  std::vector<TransactionView> view_open() const;
  TransactionCounts counts() const;
  bool is_loading() const;
  const coordinator::ShardTable& shards() const;

  LoadedEpochs& loaded_epochs() { return loaded_epochs_; }
  InDoubtResolver& resolver() { return *resolver_; }  // internal

 private:
  protocol::ErrorCode validate(std::string_view transactional_id, const Command& command) const;
  void verify_here(VerificationRequest request, Done done);

  const ServiceEnvironment& env_;
  const ClusterRole& role_;
  std::atomic<bool> is_verification_enabled_ = true;
  // The shards refer to these through ShardDependencies.
  std::atomic<TransactionVersion> feature_level_ = TransactionVersion::v0;
  LoadedEpochs loaded_epochs_;
  std::atomic<std::uint64_t> committed_ = 0;
  std::atomic<std::uint64_t> aborted_ = 0;
  std::atomic<std::uint64_t> timed_out_ = 0;
  std::atomic<std::uint64_t> expired_ids_ = 0;
  std::atomic<std::uint64_t> marker_retries_ = 0;

  std::unique_ptr<RemoteChannels> remote_;  // null without other brokers
  std::unique_ptr<coordinator::CoordinatorRuntime<TransactionShard>> runtime_;
  std::unique_ptr<InDoubtResolver> resolver_;
};

}  // namespace cordwood::broker::transactions
