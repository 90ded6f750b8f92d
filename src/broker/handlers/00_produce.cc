// Produce (key 0), versions 3-13: v5 log start offset, v7 zstd, v8 record errors, v9 flexible, v10 leader hints, v13
// topic ids.
//
// Each partition succeeds or fails on its own. Every error code was seen on Apache Kafka 4.4.0. The parts of the steps
// are in broker/produce/.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/threads/spares.h"
#include "broker/authorizer.h"
#include "broker/broker.h"
#include "broker/handlers/api_table.h"
#include "broker/produce/batch_validator.h"
#include "broker/produce/delayed_produce.h"
#include "broker/produce/transaction_check.h"
#include "broker/request_meter.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/security.h"

namespace cordwood::broker {
namespace {

using protocol::ErrorCode;

// While a disk is stalled, the connection's next requests stay in their socket.
bool may_wait_for_disk(const ValidBatch& batch) {
  return batch.partition().append_may_wait(ByteCount{std::ssize(batch.validated.batch)});
}

// Takes one request through its steps: authorize, validate, append, wait, respond. Each step ends by starting the next,
// at once or from a callback that owns the handler. They run on the connection's loop or on the request worker.
class ProduceHandler : public std::enable_shared_from_this<ProduceHandler> {
 public:
  ProduceHandler(ProduceContext& context, Exchange&& exchange)
      : context_(context), call_(context, std::move(exchange)) {}

  void start() {
    if (call_.decode()) authorize();
  }

 private:
  void authorize() {
    const bool is_transactional = std::ranges::any_of(
        call_.entries(), [](const ProduceEntry& entry) { return is_transactional_batch(entry.records()); });
    const std::optional<std::string>& id = call_.request().transactional_id;
    if (is_transactional &&
        (!id || authorise(call_.exchange(), Operation::write, Resource::transactional_id, *id) == Verdict::denied)) {
      call_.reject_all(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED, std::nullopt);
      return respond();
    }
    for (ProduceEntry& entry : call_.entries()) {
      Located located = call_.locate(entry);
      const Verdict verdict = call_.names_topics_by_id()
                                  ? context_.locator.authorize_by_topic_id(call_.exchange(), Operation::write,
                                                                           entry.topic->topic_id, located)
                                  : authorise(call_.exchange(), Operation::write, Resource::topic, entry.topic->name);
      entry.partition = std::move(located.partition);
      const ErrorCode inherited = call_.chain().link(entry);
      ErrorCode error = verdict == Verdict::denied ? ErrorCode::TOPIC_AUTHORIZATION_FAILED : located.error;
      if (error == ErrorCode::NONE) error = inherited;
      if (error != ErrorCode::NONE) call_.reject(entry, error);
    }
    if (is_transactional) return verify_transaction();
    validate();
  }

  void verify_transaction() {
    const auto check = make_shared_reused<TransactionCheck>(context_);
    check->start(call_);
    if (check->is_finished()) {
      check->apply(call_);
      return validate();
    }
    const bool is_large = RequestWorker::is_current_thread();
    check->wait(call_.exchange().peer(), [this, self = shared_from_this(), check, is_large](auto completion) {
      if (completion != DelayedOperation::Completion::ready) {
        return call_.exchange().close("its transaction was not verified");
      }
      check->apply(call_);
      if (is_large) return validate_on_worker();
      validate();
    });
  }

  void validate() {
    const MeteredWork work(call_.exchange().meter());
    if (validator_.validate(batches_) == BatchValidator::Next::go_to_worker) return validate_on_worker();
    may_overlap_ = may_overlap_ && std::ranges::all_of(batches_, [this](const ValidBatch& batch) {
                     return !batch.validated.header.has_producer_id() ||
                            context_.role.may_overlap_batches(batch.partition().name());
                   });
    append();
  }

  void validate_on_worker() {
    // The worker appends by itself, and must not overtake the connection's earlier requests.
    context_.gatherer.append_now(call_.exchange().loop());
    context_.worker.post([self = shared_from_this()] { self->validate(); });
  }

  void append() {
    if (batches_.empty() || RequestWorker::is_current_thread()) {
      for (ValidBatch& batch : batches_) {
        batch.appended = batch.partition().append(batch.validated.batch, storage::AppendOrigin::client,
                                                  batch.entry->transaction_rules, storage::DueFlush::by_caller);
      }
      return take_results();
    }
    // These are decided first, because add() may run the further steps.
    Exchange& exchange = call_.exchange();
    Executor& loop = exchange.loop();
    const bool has_no_response = call_.acks() == ProduceCall::kAcksNone;
    const bool allows_pipelining = may_start_next_request() && std::ranges::none_of(batches_, may_wait_for_disk);

    context_.gatherer.add(loop, {.batches = batches_,
                                 .held_bytes = exchange.body().size() + rebuilt_bytes_of(batches_),
                                 .meter = exchange.meter().get(),
                                 .on_appended = BoundFunction::strong(shared_from_this(), [this] { take_results(); })});
    if (allows_pipelining) exchange.allow_pipelining();
    // The connection's next request waits for the outcome, so it should not wait for the end of the iteration too.
    if (has_no_response) context_.gatherer.append_now(loop);
  }

  void take_results() {
    const MeteredWork work(call_.exchange().meter());
    for (const ValidBatch& batch : batches_) {
      if (const std::optional<ProduceWait> pending = take_append_result(call_, batch)) waits_.push_back(*pending);
    }
    batches_.clear();
    if (!validator_.is_done()) return validate();
    wait();
  }

  void wait() {
    if (waits_.empty()) return respond();
    call_.exchange().release_frame();
    if (may_start_next_request()) call_.exchange().allow_pipelining();
    wait_for_appends(call_, waits_, BoundFunction::strong(shared_from_this(), [this] { respond(); }));
  }

  void respond() {
    Exchange& exchange = call_.exchange();
    call_.settle();
    if (call_.acks() != ProduceCall::kAcksNone) return exchange.answer(call_.response());
    // Without a response, only the end of its connection makes the client look for a new leader.
    const auto failed = std::ranges::find_if(call_.entries(), &ProduceEntry::has_failed);
    if (failed == call_.entries().end()) return exchange.answer_nothing();
    exchange.close_instead_of(call_.response(), "a Produce request with acks=0 failed: " +
                                                    std::string(protocol::name_of(failed->result->error_code)));
  }

  // The pipelining rule, for a request whose valid batches are all gathered or appended:
  // docs/contributing/decisions/0002-one-request-at-a-time.md
  bool may_start_next_request() {
    const bool may_close_connection = call_.acks() == ProduceCall::kAcksNone;
    const bool is_throttled = call_.exchange().min_pause().value > 0;
    return validator_.is_done() && may_overlap_ && !may_close_connection && !is_throttled;
  }

  ProduceContext& context_;
  ProduceCall call_;
  BatchValidator validator_{call_};
  Reused<std::vector<ValidBatch>> batches_;  // validated, and without a result yet
  Reused<std::vector<ProduceWait>> waits_;
  // Whether the producers' next batches may be appended before this request has its response.
  bool may_overlap_ = true;
};

}  // namespace

void handle_produce(Broker& broker, Exchange exchange) {
  if (exchange.meter()) exchange.throttle(broker.security().quotas().charge_produce(exchange));
  make_shared_reused<ProduceHandler>(broker.produce_context(), std::move(exchange))->start();
}

}  // namespace cordwood::broker
