#include "broker/transactions/coordinator.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>

#include "broker/coordinator/runtime.h"
#include "broker/metadata/features.h"
#include "broker/metadata/topic_name.h"
#include "broker/transactions/in_doubt/resolver.h"
#include "broker/transactions/remote/remote_channels.h"
#include "broker/transactions/shard_dependencies.h"
#include "broker/transactions/transaction_shard.h"

namespace cordwood::broker::transactions {
namespace {

using protocol::ErrorCode;

coordinator::RuntimeOptions transaction_runtime_options() {
  coordinator::RuntimeOptions options;
  options.topic = metadata::kTransactionState;
  options.contents = "transactions";
  // Clients give up on a request after request.timeout.ms, which has this default.
  options.shard.write_timeout = DurationMs{30'000};
  return options;
}

TransactionVersion feature_level_of(const metadata::Image& image) {
  return static_cast<TransactionVersion>(metadata::transaction_version(image));
}

Command command_for(VerificationRequest& request) {
  const ProducerIdAndEpoch producer{request.producer_id, request.producer_epoch};
  if (request.mode != VerificationMode::add) return VerifyPartitions{producer, std::move(request.partitions)};
  return AddPartitions{producer, std::move(request.partitions), TransactionVersion::v2};
}

}  // namespace

Coordinator::Coordinator(const ServiceEnvironment& env, ClusterRole& role, const PartitionTable& partitions,
                         PartitionFlusher& flusher, MarkerChannel& local_markers, ProducerIdAllocator& producer_ids)
    : env_(env), role_(role) {
  if (role.has_other_brokers()) remote_ = std::make_unique<RemoteChannels>(env, *role.control_loop(), local_markers);
  const auto shared = std::make_shared<const ShardDependencies>(ShardDependencies{
      env, role, partitions, remote_ ? remote_->markers() : local_markers, producer_ids, feature_level_, loaded_epochs_,
      committed_, aborted_, timed_out_, expired_ids_, marker_retries_});
  runtime_ = std::make_unique<coordinator::CoordinatorRuntime<TransactionShard>>(
      env, partitions, flusher, transaction_runtime_options(), [shared](PartitionId /*partition*/, LeaderEpoch epoch) {
        return std::make_unique<TransactionShard>(shared, epoch);
      });
  resolver_ = std::make_unique<InDoubtResolver>(
      CoordinatorReader::Dependencies{env, role, partitions, *this, remote_ ? &remote_->client() : nullptr},
      local_markers);
}

Coordinator::~Coordinator() = default;

void Coordinator::start() {
  const std::shared_ptr<const metadata::Image> image = env_.image();
  if (role_.has_followers()) return follow(*image);
  feature_level_ = feature_level_of(*image);
  runtime_->start(*image);
}

void Coordinator::follow(const metadata::Image& image) {
  feature_level_ = feature_level_of(image);
  runtime_->follow(image);
  if (remote_) remote_->on_image();
}

void Coordinator::stop() {
  runtime_->stop();
  if (remote_) remote_->stop();
  runtime_->run_on_all(
      [](TransactionShard& shard, coordinator::Operation& operation) { shard.stop_waiting(operation); });
}

ErrorCode Coordinator::validate(std::string_view transactional_id, const Command& command) const {
  if (transactional_id.empty()) return ErrorCode::INVALID_REQUEST;
  const auto* init = std::get_if<InitProducer>(&command);
  const DurationMs max_timeout = env_.config.transaction_max_timeout_ms;
  if (init != nullptr && (init->timeout <= DurationMs{0} || init->timeout > max_timeout)) {
    return ErrorCode::INVALID_TRANSACTION_TIMEOUT;
  }
  return ErrorCode::NONE;
}

void Coordinator::submit(std::string transactional_id, Command command, ReplyCallback done) {
  if (const ErrorCode invalid = validate(transactional_id, command); invalid != ErrorCode::NONE) {
    return done(Reply::failure(invalid));
  }
  const auto pending = std::make_shared<PendingCommand>();
  pending->transactional_id = std::move(transactional_id);
  pending->command = std::move(command);
  pending->done = std::move(done);
  const ErrorCode error = runtime_->run(
      pending->transactional_id,
      [&](TransactionShard& shard, coordinator::Operation& operation) { shard.handle(pending, operation); });
  if (error != ErrorCode::NONE) pending->done(Reply::failure(error));
}

void Coordinator::verify(VerificationRequest request, Done done) {
  if (!remote_) return verify_here(std::move(request), std::move(done));
  const std::optional<NodeId> leader = runtime_->leader_of(request.transactional_id, *env_.image());
  if (!leader) return done(std::vector(request.partitions.size(), ErrorCode::COORDINATOR_NOT_AVAILABLE));
  if (*leader == env_.config.node_id) return verify_here(std::move(request), std::move(done));
  remote_->verifier().verify(*leader, std::move(request), std::move(done));
}

void Coordinator::verify_here(VerificationRequest request, Done done) {
  const std::size_t count = request.partitions.size();
  if (runtime_->partition_count() == 0) return done(std::vector(count, ErrorCode::COORDINATOR_NOT_AVAILABLE));
  Command command = command_for(request);
  submit(std::move(request.transactional_id), std::move(command),
         [count, mode = request.mode, done = std::move(done)](const Reply& reply) {
           std::vector<ErrorCode> errors(count);
           for (std::size_t i = 0; i < count; ++i)
             errors[i] = error_for_partition_leader(reply.error_of_partition(i), mode);
           done(errors);
         });
}

std::expected<TransactionView, ErrorCode> Coordinator::view(std::string_view transactional_id) const {
  if (transactional_id.empty()) return std::unexpected(ErrorCode::INVALID_REQUEST);
  std::optional<TransactionView> found;
  const ErrorCode error = runtime_->read(transactional_id, [&](const TransactionShard& shard) {
    const TransactionStore& store = shard.store();
    const Transaction* transaction =
        role_.has_followers() ? store.find_committed(transactional_id) : store.find(transactional_id);
    if (transaction != nullptr) found = shard.view_of(std::string(transactional_id), *transaction);
  });
  if (error != ErrorCode::NONE) return std::unexpected(error);
  if (!found) return std::unexpected(ErrorCode::TRANSACTIONAL_ID_NOT_FOUND);
  return *std::move(found);
}

std::vector<TransactionView> Coordinator::view_if(const std::function<bool(const Transaction&)>& is_wanted) const {
  std::vector<TransactionView> views;
  runtime_->read_all([&](const TransactionShard& shard) {
    const auto add = [&](const std::string& id, const Transaction& transaction) {
      if (is_wanted(transaction)) views.push_back(shard.view_of(id, transaction));
    };
    if (role_.has_followers()) return shard.store().for_each_committed(add);
    for (const auto& [id, transaction] : shard.store().all()) add(id, transaction);
  });
  std::ranges::sort(views, {}, &TransactionView::transactional_id);
  return views;
}

std::vector<TransactionView> Coordinator::view_all() const {
  return view_if([](const Transaction& /*unused*/) { return true; });
}

std::vector<TransactionView> Coordinator::view_open() const {
  return view_if(&Transaction::is_open);
}

TransactionCounts Coordinator::counts() const {
  TransactionCounts counts;
  runtime_->read_all([&](const TransactionShard& shard) {
    for (std::size_t state = 0; state < kTransactionStateCount; ++state) {
      counts.ids_by_state[state] += shard.store().count(static_cast<TransactionState>(state));
    }
    for (const auto& [id, transaction] : shard.store().all()) {
      if (!transaction.is_open() || !transaction.started_at) continue;
      const TimestampMs started_at = *transaction.started_at;
      counts.oldest_open_started_at = std::min(started_at, counts.oldest_open_started_at.value_or(started_at));
    }
  });
  counts.committed = committed_;
  counts.aborted = aborted_;
  counts.timed_out = timed_out_;
  counts.expired_ids = expired_ids_;
  counts.marker_retries = marker_retries_;
  return counts;
}

const coordinator::ShardTable& Coordinator::shards() const {
  return *runtime_;
}

bool Coordinator::is_loading() const {
  return runtime_->is_loading(*env_.image());
}

}  // namespace cordwood::broker::transactions
