#include "broker/groups/offsets/transactional_commit.h"

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/io_pool.h"
#include "broker/common/service_environment.h"
#include "broker/coordinator/runtime.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/offsets/offset_commit.h"
#include "broker/groups/offsets_topic.h"
#include "broker/replication/partition.h"
#include "broker/replication/partition_table.h"
#include "broker/transactions/verification_channel.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;
using protocol::TxnOffsetCommitResponse;

namespace {

// The client has to hear about the group coordinator, not about the partition behind it.
ErrorCode to_group_coordinator_error(ErrorCode error) {
  switch (error) {
    case ErrorCode::NETWORK_EXCEPTION:
      return ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
    case ErrorCode::UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode::NOT_ENOUGH_REPLICAS:
    case ErrorCode::REQUEST_TIMED_OUT:
      return ErrorCode::COORDINATOR_NOT_AVAILABLE;
    case ErrorCode::NOT_LEADER_OR_FOLLOWER:
    case ErrorCode::KAFKA_STORAGE_ERROR:
      return ErrorCode::NOT_COORDINATOR;
    default:
      return error;
  }
}

// One request on its way through the steps. Only one thread at a time works on it.
struct TransactionalCommit : std::enable_shared_from_this<TransactionalCommit> {
  explicit TransactionalCommit(const CommitDependencies& dependencies) : deps(dependencies) {}

  void start();
  void verify(const TopicPartition& partition, const Partition::Verification& verification);
  void append();
  void respond(ErrorCode error);

  const CommitDependencies deps;
  std::string transactional_id;
  storage::TransactionalWrite write;
  storage::VerificationGuard guard;
  OffsetCommit commit;
  TxnOffsetCommitResponse response;
  std::function<void(TxnOffsetCommitResponse)> done;
};

void TransactionalCommit::start() {
  if (commit.group_id.empty()) return respond(ErrorCode::INVALID_GROUP_ID);
  if (!write.producer_bumps_epoch && !deps.verification.is_enabled()) return append();
  const std::int32_t partitions = deps.groups.partition_count();
  if (partitions == 0) return respond(ErrorCode::COORDINATOR_NOT_AVAILABLE);
  const auto partition = deps.partitions.find(kOffsetsTopic, partition_of(commit.group_id, partitions));
  if (!partition) return respond(ErrorCode::NOT_COORDINATOR);
  if (const auto verification = partition->try_begin_verification(write))
    return verify(partition->name(), *verification);
  const bool is_posted = deps.env.io_pool.post(partition->write_lane(), [self = shared_from_this(), partition] {
    self->verify(partition->name(), partition->begin_verification(self->write));
  });
  if (!is_posted) respond(ErrorCode::NOT_COORDINATOR);
}

void TransactionalCommit::verify(const TopicPartition& partition, const Partition::Verification& verification) {
  if (verification.error != ErrorCode::NONE) return respond(to_group_coordinator_error(verification.error));
  if (!verification.guard) return append();
  guard = verification.guard;
  deps.verification.verify({std::move(transactional_id),
                            write.producer_id,
                            write.producer_epoch,
                            {partition},
                            transactions::verification_mode_of_txn_offset_commit(commit.version)},
                           [self = shared_from_this()](std::span<const ErrorCode> errors) {
                             if (errors.front() != ErrorCode::NONE)
                               return self->respond(to_group_coordinator_error(errors.front()));
                             self->append();
                           });
}

void TransactionalCommit::append() {
  // A transactional batch needs a producer. Verification rejects these values too, but it may be disabled.
  if (write.producer_id.value < 0 || write.producer_epoch.value < 0) return respond(ErrorCode::UNKNOWN_SERVER_ERROR);
  const auto decide = [this](GroupShard& shard, coordinator::Operation& operation) {
    operation.write_in_transaction({{write.producer_id.value, write.producer_epoch.value},
                                    {.requires_verification = deps.verification.is_enabled(), .guard = guard}});
    return shard.commit_offsets(commit, operation);
  };
  deps.groups.execute(commit.group_id, decide, [self = shared_from_this()](ErrorCode rejection, ErrorCode write_error) {
    self->respond(write_error != ErrorCode::NONE ? write_error : rejection);
  });
}

void TransactionalCommit::respond(ErrorCode error) {
  // Clients of versions 0 and 1 treat this error as fatal.
  if (error == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS && commit.version < 2)
    error = ErrorCode::COORDINATOR_NOT_AVAILABLE;
  fail_valid_partitions(response, error);
  done(std::move(response));
}

}  // namespace

void commit_transactional_offsets(const CommitDependencies& deps, const protocol::TxnOffsetCommitRequest& request,
                                  const Caller& caller, std::function<void(TxnOffsetCommitResponse)> done) {
  auto decision = decide_committed_partitions(request, caller, *deps.env.image(),
                                              deps.env.config.offset_metadata_max_bytes, deps.env.clock.now());
  if (!decision.commit) return done(std::move(decision.response));
  const auto pending = std::make_shared<TransactionalCommit>(deps);
  pending->transactional_id = request.transactional_id;
  pending->write = {.producer_id = ProducerId{request.producer_id},
                    .producer_epoch = ProducerEpoch{request.producer_epoch},
                    .producer_bumps_epoch = transactions::verification_mode_of_txn_offset_commit(caller.version) ==
                                            transactions::VerificationMode::add};
  pending->commit = std::move(*decision.commit);
  pending->response = std::move(decision.response);
  pending->done = std::move(done);
  pending->start();
}

}  // namespace cordwood::broker::groups
