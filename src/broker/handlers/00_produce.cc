// Produce (key 0), versions 3-13: v5 log start offset, v7 zstd, v8 record errors, v9 flexible, v10 leader hints, v13 topic
// ids.
//
// Each partition is validated, written and answered on its own, on the loop where the request arrived; the payload stays
// in its frame from the socket to the write, which comes at the end of the loop's turn for all that came in it
// (produce_turn.h). acks=0 has no answer: a failure closes the connection, so that the client looks for a new leader; it is
// written at once, because nothing that comes behind a failure may be. Where flush.messages makes a flush due the answer
// waits for the disk, and the loop does not. Every code was seen on Apache Kafka 4.4.0. Transactional batches are
// verified with their coordinator first (produce_verification.h). With acks=all the response waits for the followers
// (produce_wait.h). Pipelined requests for one partition may be handled as one (produce_merge.h).
#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <type_traits>
#include <string>
#include <vector>

#include "base/resources/memory_budget.h"
#include "base/threads/prefetch.h"
#include "base/threads/spares.h"
#include "broker/api/request_limits.h"
#include "broker/api/request_worker.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/handlers/produce_layout.h"
#include "broker/handlers/produce_merge.h"
#include "broker/handlers/produce_verification.h"
#include "broker/handlers/produce_wait.h"
#include "broker/handlers/produced_batch.h"
#include "broker/handlers/rejected_batches.h"
#include "broker/handlers/scratch.h"
#include "broker/metadata/topic_name.h"
#include "broker/replication/delayed_operation.h"
#include "broker/replication/leader/forgotten_batches.h"
#include "broker/replication/partition.h"
#include "broker/replication/partition_locator.h"
#include "broker/request_meter.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/security.h"
#include "broker/storage_errors.h"
#include "record/batch.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;
using protocol::ProduceRequest;
using protocol::ProduceResponse;

// The client id with which Kafka's own tools may write to internal topics.
constexpr std::string_view kAdminClientId = "__admin_client";
// A codec may clear a whole block, up to this size, before it finds that its input is corrupt.
constexpr std::int64_t kCorruptBatchCost = 4 * MiB;

bool acks_are_valid(std::int16_t acks) { return acks == 0 || acks == 1 || acks == -1; }

bool is_compressed(BytesView records) {
  const std::optional<record::BatchHeader> header = peek_batch_header(records);
  return header && header->codec_bits() != 0;
}

// Whether the batch starts the sequence of a producer that has no transaction.
bool is_first_idempotent_batch(BytesView records) {
  const std::optional<record::BatchHeader> header = peek_batch_header(records);
  return header && header->has_producer_id() && !header->is_transactional() && header->base_sequence == 0;
}

// Runs `task` on the request worker, at once if the caller is already there. The caller must otherwise be on `loop`.
void run_on_worker(Broker& broker, Executor& loop, std::function<void()> task) {
  if (RequestWorker::is_current_thread()) return task();
  // Writing the staged batches keeps a connection's records in order.
  broker.scratch().produce_turns.run(loop);
  broker.request_worker().post(std::move(task));
}

class ProduceCall final : public StagedProduce {
 public:
  ProduceCall(Broker& broker, Exchange&& exchange)
      : broker_(broker), exchange_(std::move(exchange)), lease_(take_produce_scratch()), request_(lease_->request),
        response_(lease_->response), scratch_(*lease_) {}

  bool decode() { return exchange_.decode(request_); }

  void begin() {
    lay_out_produce(scratch_, by_id() ? TopicsNamed::by_id : TopicsNamed::by_name);
    verification_ = ProduceVerification::inspect(broker_, exchange_, scratch_);
  }

  // Verifies transactional batches, and then goes on where the request arrived. `self` owns this call.
  void start(std::shared_ptr<StagedProduce> self) {
    is_on_worker_ = RequestWorker::is_current_thread();
    if (!verification_ || verification_->start()) return validate_entries(std::move(self));
    // Writing what is staged keeps the connection's order: its next request then waits for this one's response.
    if (!is_on_worker_) broker_.scratch().produce_turns.run(exchange_.loop());
    verification_->wait(exchange_.peer(), [this, self = std::move(self)](DelayedOperation::Completion completion) {
      if (completion != DelayedOperation::Completion::ready) return exchange_.close("its transaction was not verified");
      validate_entries(self);
    });
  }

  void validate_entries(std::shared_ptr<StagedProduce> self) {
    const MeteredWork work(exchange_.meter());
    now_ = broker_.clock().now();
    if (!is_on_worker_) return continue_on_loop(std::move(self));
    run_on_worker(broker_, exchange_.loop(), [this, self = std::move(self)] { complete_on_worker(); });
  }

  // Validates the entries that are left and hands their batches to the loop's turn, or the call to the request worker.
  // `self` owns this call.
  void continue_on_loop(std::shared_ptr<StagedProduce> self) {
    Executor& loop = exchange_.loop();
    while (has_entries_left() && !holds_too_much()) {
      if (stage_next()) continue;
      return run_on_worker(broker_, loop, [this, self = std::move(self)] { complete_on_worker(); });
    }
    if (written_ == staged_.size()) return finish();
    // A cluster member responds to each request as soon as its own batch is replicated.
    if (!broker_.is_cluster_member()) merged_ = merge_following_produces(exchange_, scratch_);
    if (merged_) staged_.front().following = &scratch_.merged_batches;
    const bool write_at_once = request_.acks == 0;
    // add() may finish and destroy this call. It also writes at once if holds_too_much() is true.
    ProduceTurns& turns = broker_.scratch().produce_turns;
    const std::size_t frame_bytes = exchange_.body().size() + (merged_ ? merged_->bytes().size() : 0);
    turns.add(exchange_.peer(), std::move(self), frame_bytes + rebuilt_bytes_);
    if (write_at_once) turns.run(loop);
  }

  // Validates and appends whatever is left, and responds.
  void complete_on_worker() {
    const MeteredWork work(exchange_.meter());
    is_on_worker_ = true;
    needs_worker_ = false;
    while (has_entries_left()) {
      stage_next();
      if (holds_too_much()) write_on_worker();
    }
    write_on_worker();
    finish();
  }

  void list(std::vector<StagedAppend*>& into) override {
    for (std::size_t i = written_; i < staged_.size(); ++i) into.push_back(&staged_[i]);
  }

  bool is_idempotent() const override {
    return std::ranges::any_of(staged_, [](const Staged& staged) { return staged.validated.header.producer_id >= 0; });
  }

  // The request after a throttled one must wait for the pause.
  bool may_be_joined() const override {
    if (exchange_.min_pause().value > 0) return false;
    return request_.acks == -1 ? may_overlap() : !is_idempotent();
  }

  RequestMeter* meter() const override { return exchange_.meter().get(); }

  void on_written() override {
    const MeteredWork work(exchange_.meter());
    if (!has_entries_left()) return finish();
    release_written();
    continue_on_loop(shared_from_this());
  }

 private:
  // Whether a producer may have further unacknowledged batches in the logs of this request. See forgotten_batches.h.
  bool may_overlap() const {
    if (!is_idempotent()) return true;
    if (!broker_.is_cluster_member()) return false;
    const std::shared_ptr<const metadata::Image> image = broker_.image();
    return std::ranges::all_of(staged_, [&image](const Staged& staged) {
      return staged.validated.header.producer_id < 0 ||
             all_replicas_find_forgotten_batches(*image, staged.partition->name());
    });
  }

  bool has_entries_left() const { return next_entry_ < scratch_.entries.size(); }
  // Decompressed batches can be much larger than their frame, so they are written before more are validated.
  bool holds_too_much() const { return rebuilt_bytes_ >= ProduceTurns::kMaxStagedBytes; }

  // Validates the next entry. Returns false, and leaves the entry, if it costs too much for an event loop.
  bool stage_next() {
    const ProduceScratch::Entry& entry = scratch_.entries[next_entry_];
    topic_here_ = entry.response_topic;
    index_here_ = entry.response_partition;
    produce(request_.topic_data[entry.topic], request_.topic_data[entry.topic].partition_data[entry.partition],
            response_.responses[topic_here_].partition_responses[index_here_]);
    if (needs_worker_) return false;
    ++next_entry_;
    return true;
  }

  void finish() {
    for (const Staged& staged : staged_) take(staged, staged.appended, staged.index);
    if (merged_) take_merged();
    if (has_postponed_first_batch_) return close_before_next_request();
    if (waits_.empty()) return respond_to_produce(exchange_, request_.acks, scratch_, failed_);
    respond_after_waits(broker_, std::move(exchange_),
                        {request_.acks, DurationMs{request_.timeout_ms}, std::move(lease_), failed_, std::move(waits_),
                         may_overlap()});
  }

  // A log accepts any sequence from a producer that it does not know. It would therefore append the next pipelined
  // batch, and then reject every retry of the first one. After a disconnect, the client sends both again in order.
  void close_before_next_request() {
    for (const ProduceWait& wait : waits_) {
      if (wait.needs_flush) broker_.when_flushed(wait.partition, [](const Result<void>&) {});
    }
    exchange_.close_instead_of(response_, "the first batch of a producer needs memory that other work is using");
  }

  // With its place in the answer.
  struct Staged : StagedAppend {
    explicit Staged(record::ValidatedBatch&& batch_to_stage) : validated(std::move(batch_to_stage)) {}
    record::ValidatedBatch validated;
    std::size_t topic = 0;
    std::size_t index = 0;
    bool gets_append_time = false;
  };
  // Moved when there are more of them, never copied: `batch` may lie in `validated`.
  static_assert(std::is_nothrow_move_constructible_v<Staged>);

  bool by_id() const { return exchange_.version() >= kTopicIdsProduceVersion; }

  static void reset(ProduceResponse::Partition& result, std::int32_t index) {
    result.index = index;
    result.error_code = ErrorCode::NONE;
    result.base_offset = -1;
    result.log_append_time_ms = -1;
    result.log_start_offset = -1;
    result.record_errors = std::vector<ProduceResponse::RecordError>();
    result.error_message.reset();
    result.current_leader = {};
  }

  void produce(const ProduceRequest::Topic& topic, const ProduceRequest::Partition& asked,
               ProduceResponse::Partition& into) {
    reset(into, asked.index);
    into.error_code = stage(topic, asked, into);
    if (into.error_code == ErrorCode::NONE) return;
    failed_ = into.error_code;
    count_rejection(topic, PartitionId{asked.index}, into.error_code);
    if (const auto header = asked.records ? peek_batch_header(asked.records->bytes) : std::nullopt) {
      broker_.scratch().rejected_batches->add(PartitionId{asked.index}, *header, into.error_code);
    }
  }

  // The partition counts the batches that reach its log by itself. Kafka counts no request that it turns away before
  // it looks for the partition's log.
  void count_rejection(const ProduceRequest::Topic& topic, PartitionId id, ErrorCode error) {
    if (error == ErrorCode::TOPIC_AUTHORIZATION_FAILED || error == ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED ||
        error == ErrorCode::INVALID_REQUIRED_ACKS) {
      return;
    }
    const Located located = by_id() ? broker_.locator().locate(topic.topic_id, id) : broker_.locator().locate(topic.name, id);
    if (located.partition) located.partition->count_produce_requests(1, error);
  }

  // Everything in the order in which Kafka looks at it: which error is told when several hold is part of the answer.
  ErrorCode stage(const ProduceRequest::Topic& topic, const ProduceRequest::Partition& asked,
                   ProduceResponse::Partition& into) {
    if (verification_) {
      if (ErrorCode error = verification_->request_error(into.error_message); error != ErrorCode::NONE) return error;
    }
    PartitionId id{asked.index};
    Located located = by_id() ? broker_.locator().locate(topic.topic_id, id) : broker_.locator().locate(topic.name, id);
    const Verdict verdict = by_id() ? broker_.locator().authorize_by_topic_id(exchange_, Operation::write, topic.topic_id, located)
                                    : authorise(exchange_, Operation::write, Resource::topic, topic.name);
    if (verdict == Verdict::denied) return ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    if (!located.partition) {
      if (located.error == ErrorCode::NOT_LEADER_OR_FOLLOWER) {
        hint(by_id() ? broker_.locator().leader_hint(topic.topic_id, id) : broker_.locator().leader_hint({topic.name, id}), into);
      }
      return located.error;
    }
    Partition& partition = *located.partition;
    // With many partitions, their state has usually left the cache. It comes back while the batch is validated.
    if (scratch_.entries.size() > 1) {
      prefetch(partition);
      partition.log()->prefetch_for_append();
    }
    const std::string_view name = partition.name().topic;
    if (!asked.records) return ErrorCode::INVALID_RECORD;
    storage::TransactionRules transaction_rules;
    if (verification_) {
      const ErrorCode error = verification_->check(next_entry_, partition, transaction_rules, into.error_message);
      if (error == ErrorCode::NOT_LEADER_OR_FOLLOWER) hint(broker_.locator().leader_hint(partition.name()), into);
      if (error != ErrorCode::NONE) return error;
    }
    if (!acks_are_valid(request_.acks)) return ErrorCode::INVALID_REQUIRED_ACKS;
    if (metadata::is_internal_topic(name) && exchange_.client_id() != kAdminClientId) return ErrorCode::INVALID_TOPIC_EXCEPTION;
    if (ErrorCode error = partition.check_leader(-1); error != ErrorCode::NONE) {
      if (error == ErrorCode::NOT_LEADER_OR_FOLLOWER) hint(broker_.locator().leader_hint(partition.name()), into);
      return error;
    }
    storage::LogConfig config = partition.log()->config();
    if (request_.acks == -1 && !partition.has_enough_replicas(config.min_insync_replicas)) {
      return ErrorCode::NOT_ENOUGH_REPLICAS;
    }

    BytesView records = asked.records->bytes;
    if (decompressed_bytes_ >= kMaxDecompressedBytes && is_compressed(records)) {
      // Clients retry after this error, and the first batch of a request always has the whole budget.
      into.error_message = fmt::format("The request decompresses to more than {} MiB. Send this batch again.",
                                       kMaxDecompressedBytes / MiB);
      // As in close_before_next_request(). The response is needed, or the client would repeat the whole request.
      if (is_first_idempotent_batch(records)) exchange_.close_after_response("the first batch of a producer must be sent again");
      return ErrorCode::REQUEST_TIMED_OUT;
    }
    if (config.compression) codec_bytes_ += static_cast<std::int64_t>(records.size());
    needs_worker_ = !is_on_worker_ && codec_bytes_ > kMaxLoopCodecBytes;
    if (needs_worker_) return ErrorCode::NONE;

    set_rules(partition, config);
    return validate(std::move(located.partition), records, transaction_rules, into);
  }

  // Stages the batch if it satisfies `scratch_.rules`.
  ErrorCode validate(std::shared_ptr<Partition> partition, BytesView records,
                     const storage::TransactionRules& transaction_rules, ProduceResponse::Partition& into) {
    record::ValidatedBatch validated = record::validate_produce(in_frame(records), scratch_.rules);
    // The worker takes one batch at a time, so batches that compete for memory on several loops succeed there.
    needs_worker_ = !is_on_worker_ && (validated.exceeds_decompression_limit ||
                                       validated.fault == record::ProduceFault::memory_unavailable);
    if (needs_worker_) return ErrorCode::NONE;
    decompressed_bytes_ += validated.decompressed_bytes.value;
    codec_bytes_ += validated.decompressed_bytes.value;
    if (validated.fault == record::ProduceFault::unknown_server_error) codec_bytes_ += kCorruptBatchCost;
    if (validated.fault != record::ProduceFault::none) return refuse(*partition, records, validated, into);

    Staged& staged = staged_.emplace_back(std::move(validated));
    staged.produce = this;
    staged.partition = std::move(partition);
    staged.batch = staged.validated.batch;
    staged.rules = transaction_rules;
    staged.topic = topic_here_;
    staged.index = index_here_;
    staged.gets_append_time = scratch_.rules.timestamp_type == record::TimestampType::log_append_time;
    rebuilt_bytes_ += staged.validated.rebuilt.size();
    return ErrorCode::NONE;
  }

  void write_on_worker() {
    for (Staged& staged : std::span(staged_).subspan(written_)) {
      staged.appended = staged.partition->append(staged.batch, storage::AppendOrigin::client, staged.rules,
                                                 storage::DueFlush::by_caller);
    }
    release_written();
  }

  // All staged batches are in the log.
  void release_written() {
    for (; written_ < staged_.size(); ++written_) {
      staged_[written_].batch = {};
      staged_[written_].validated.rebuilt = ByteVector();
    }
    rebuilt_bytes_ = 0;
  }

  // Puts the result of an append into partition `index` of the response. `staged` is that batch, or the one it follows.
  void take(const Staged& staged, const Partition::Appended& appended, std::size_t index) {
    ProduceResponse::Partition& into = response_.responses[staged.topic].partition_responses[index];
    if (appended.code != ErrorCode::NONE) {
      failed_ = into.error_code = rejection_of(staged, explain(*staged.partition, appended, into));
      if (into.error_code == appended.code) note_wait(staged, appended, index);
      return;
    }
    note_wait(staged, appended, index);
    into.base_offset = appended.base_offset.value;
    into.log_start_offset = appended.log_start_offset.value;
    if (appended.duplicate) {
      into.log_append_time_ms = appended.duplicate_timestamp.value;
    } else if (staged.gets_append_time) {
      into.log_append_time_ms = staged.validated.header.max_timestamp.value;
    }
  }

  // Returns the error to report for a batch that the log has rejected with `error`. See rejected_batches.h.
  ErrorCode rejection_of(const Staged& staged, ErrorCode error) {
    RejectedBatches& rejected = *broker_.scratch().rejected_batches;
    const PartitionId partition = staged.partition->name().partition;
    if (error == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER) {
      error = rejected.take_error_before(partition, staged.validated.header).value_or(error);
    }
    rejected.add(partition, staged.validated.header, error);
    return error;
  }

  // A merged request gets a partition of the response only if it cannot share that of the request before it.
  void take_merged() {
    const Staged& first = staged_.front();
    std::vector<ProduceResponse::Partition>& results = response_.responses.front().partition_responses;
    const Partition::Appended* previous = &first.appended;
    for (std::size_t i = 0; i < scratch_.merged.size(); ++i) {
      const Partition::Appended& appended = scratch_.merged_batches.appended[i];
      if (!can_share_response(*std::exchange(previous, &appended), appended)) {
        reset(results.emplace_back(), first.partition->name().partition.value);
        take(first, appended, results.size() - 1);
      }
      scratch_.merged[i].response_partition = static_cast<std::uint32_t>(results.size() - 1);
    }
  }

  void note_wait(const Staged& staged, const Partition::Appended& appended, std::size_t index) {
    const bool is_cluster_member = broker_.is_cluster_member();
    if (!appended.flush_to && !is_cluster_member) return;
    ProduceWait wait{staged.partition, staged.topic, index, appended.leader_epoch, appended.flush_to.has_value()};
    if (is_cluster_member && appended.code == ErrorCode::NONE && request_.acks == -1) {
      // A duplicate waits too: its first append may not be replicated yet.
      const Offset end = next(appended.last_offset);
      if (staged.partition->replication_outcome(appended.leader_epoch, end) != ErrorCode::NONE) wait.replicate_to = end;
    }
    if (is_cluster_member && appended.code == ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER && request_.acks != 0) {
      wait.search = staged.validated.header;
    }
    if (!wait.needs_flush && !wait.replicate_to && !wait.search) return;
    if (waits_.empty()) waits_ = take_spare<std::vector<ProduceWait>>();
    waits_.push_back(std::move(wait));
  }

  void set_rules(const Partition& partition, const storage::LogConfig& config) {
    record::ValidationRules& rules = scratch_.rules;
    const fmt::format_int index(partition.name().partition.value);
    rules.topic_partition.assign(partition.name().topic).append(1, '-').append(index.data(), index.size());
    rules.compacted = config.cleanup_compact;
    rules.timestamp_type = config.message_timestamp_type;
    rules.timestamp_before_max = config.message_timestamp_before_max_ms;
    rules.timestamp_after_max = config.message_timestamp_after_max_ms;
    rules.max_message_bytes = config.max_message_bytes;
    rules.target_compression = config.compression;
    rules.gzip_level = config.gzip_level;
    rules.limits = {.largest_batch = {is_on_worker_ ? kMaxDecompressedBytes : kMaxLoopCodecBytes},
                    .largest_record = config.max_decompressed_message_bytes,
                    .max_whole_batch = is_on_worker_ ? ByteCount{kMaxWholeBatchBytes} : broker_.scratch().max_whole_batch,
                    .memory = broker_.memory().large_work().get(),
                    .when_memory_is_short = record::WhenMemoryIsShort::fail};
    rules.max_rebuilt_bytes = std::max(ByteCount{kMaxRecompressedBytes}, config.max_message_bytes);
    rules.max_record_faults = record_errors_left_;
    rules.zstd_allowed = exchange_.version() >= kZstdProduceVersion;
    rules.now = now_;
  }

  // The decoder only hands out bytes to read; these are the same ones, to be rewritten where they lie.
  MutableBytesView in_frame(BytesView records) {
    MutableBytesView body = exchange_.body();
    if (records.empty()) return body.first(0);
    return body.subspan(static_cast<std::size_t>(records.data() - body.data()), records.size());
  }

  ErrorCode refuse(const Partition& partition, BytesView records, record::ValidatedBatch& validated,
                   ProduceResponse::Partition& into) {
    for (record::RecordFault& fault : validated.record_faults) {
      auto& error = into.record_errors.emplace_back();
      error.batch_index = fault.batch_index;
      error.batch_index_error_message = std::move(fault.message);
    }
    // The message quotes record errors, so it is left out with them.
    if (record_errors_left_ > 0) into.error_message = std::move(validated.message);
    record_errors_left_ -= validated.record_faults.size();
    switch (validated.fault) {
      case record::ProduceFault::none:
      case record::ProduceFault::corrupt_message:
      case record::ProduceFault::message_too_large:
      case record::ProduceFault::unsupported_compression:
        break;
      case record::ProduceFault::memory_unavailable:
        if (is_first_idempotent_batch(records)) has_postponed_first_batch_ = true;
        break;
      case record::ProduceFault::invalid_record:
        if (has_one_whole_batch(records)) into.log_start_offset = partition.log()->log_start_offset().value;
        break;
      case record::ProduceFault::invalid_timestamp:
      case record::ProduceFault::unknown_server_error:
        into.log_start_offset = partition.log()->log_start_offset().value;
        break;
    }
    return error_code_of(validated.fault);
  }

  ErrorCode explain(const Partition& partition, const Partition::Appended& appended,
                    ProduceResponse::Partition& into) {
    switch (appended.fault) {
      case storage::AppendFault::none:
      case storage::AppendFault::record_list_too_large:
        break;
      case storage::AppendFault::out_of_order_sequence:
      case storage::AppendFault::invalid_producer_epoch:
      case storage::AppendFault::invalid_txn_state:
      case storage::AppendFault::transaction_coordinator_fenced:
      case storage::AppendFault::offsets_out_of_order:
        into.log_start_offset = partition.log()->log_start_offset().value;
        break;
      case storage::AppendFault::storage_error:
        if (appended.code == ErrorCode::NOT_LEADER_OR_FOLLOWER) {
          hint(broker_.locator().leader_hint(partition.name()), into);
        } else if (appended.error && appended.error->code == Errc::no_space) {
          into.error_message = appended.error->message();
        } else if (appended.error) {
          broker_.log_failed(*partition.log(), *appended.error);
        }
        break;
    }
    return appended.code;
  }

  void hint(const LeaderHint& leader, ProduceResponse::Partition& into) {
    if (exchange_.version() < kLeaderHintProduceVersion) return;
    into.current_leader.leader_id = leader.leader_id;
    into.current_leader.leader_epoch = leader.leader_epoch;
    broker_.locator().add_node_endpoint(exchange_.peer(), leader.leader_id, response_.node_endpoints);
  }

  Broker& broker_;
  Exchange exchange_;
  std::unique_ptr<protocol::Frame> merged_;  // holds the batches of merged requests, if there are any
  ProduceScratchLease lease_;  // passed on if the response has to wait
  ProduceRequest& request_;
  ProduceResponse& response_;
  ProduceScratch& scratch_;
  TimestampMs now_;
  std::shared_ptr<ProduceVerification> verification_;  // null without transactional batches
  std::optional<ErrorCode> failed_;
  std::size_t topic_here_ = 0;  // of the entry that is worked on, in the answer
  std::size_t index_here_ = 0;
  std::size_t next_entry_ = 0;
  bool is_on_worker_ = false;
  bool needs_worker_ = false;  // the entry at next_entry_ has to be validated there
  bool has_postponed_first_batch_ = false;  // for lack of memory
  std::int64_t codec_bytes_ = 0;  // decompressed, or possibly recompressed
  std::int64_t decompressed_bytes_ = 0;
  std::size_t record_errors_left_ = kMaxRecordErrors;
  Reused<std::vector<Staged>> staged_;
  std::size_t written_ = 0;        // so many of them are in the log already
  std::size_t rebuilt_bytes_ = 0;  // of those that are not
  std::vector<ProduceWait> waits_;
};

}  // namespace

void handle_produce(Broker& broker, Exchange exchange) {
  if (exchange.meter()) exchange.throttle(broker.security().quotas().charge_produce(exchange));
  auto call = make_shared_reused<ProduceCall>(broker, std::move(exchange));
  if (!call->decode()) return;
  call->begin();
  ProduceCall& started = *call;
  started.start(std::move(call));
}

}  // namespace cordwood::broker
