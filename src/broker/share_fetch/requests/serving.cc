#include "broker/share_fetch/requests/serving.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>

#include "base/threads/spares.h"
#include "broker/replication/delayed_operation.h"
#include "broker/request_meter.h"
#include "broker/share_fetch/delayed_request.h"
#include "broker/share_fetch/dependencies.h"
#include "broker/share_fetch/requests/admission.h"
#include "broker/share_fetch/requests/response.h"

namespace cordwood::broker::share_fetch {
namespace {

using protocol::ErrorCode;

// A decoded request that keeps the capacity of its lists for the thread's next one.
template <class Request>
class ReusedShareRequest {
 public:
  explicit ReusedShareRequest(const Exchange& exchange)
      : is_small_(exchange.request_bytes().value <= kMaxReusedBytes) {}
  ~ReusedShareRequest() {
    if (is_small_) Spares<Request>::keep(request_, kMaxReusedBytes);
  }
  ReusedShareRequest(const ReusedShareRequest&) = delete;
  ReusedShareRequest& operator=(const ReusedShareRequest&) = delete;

  Request& get() { return request_; }

 private:
  static constexpr std::int64_t kMaxReusedBytes = 4 * KiB;
  const bool is_small_;
  Request request_ = Spares<Request>::take();
};

// Step 1 after the decoding. Returns false if it has rejected the request.
template <class Request>
bool prepare_share_request(Manager& manager, Exchange& exchange, const Request& request,
                           const RequestCheck<Request>& check, ShareRequest& work) {
  work.is_fetch = std::is_same_v<Request, protocol::ShareFetchRequest>;
  ErrorCode error = check(exchange, request);
  if (error == ErrorCode::NONE) error = admit_to_session(manager, exchange, request, work);
  if (error == ErrorCode::NONE) return true;
  work.error = error;
  respond_to_share_request(manager.dependencies(), exchange, work);
  return false;
}

void respond_on_worker(const Dependencies& deps, Exchange& exchange, ShareRequest& request) {
  deps.worker.post(std::move(exchange), [&deps, finished = std::make_shared<ShareRequest>(std::move(request))](
                                            Exchange same) { respond_to_share_request(deps, same, *finished); });
}

// Step 1 of a large request. It is kept until the acknowledgements have been applied, so it may own the decoded
// request.
using PrepareShareRequest = std::function<bool(Exchange&, ShareRequest&)>;

// The request worker owns the other fields until the stage is `prepared`. If the event loop has abandoned the request
// before that, the worker closes the exchange.
struct SharePreparation {
  enum class Stage : std::uint8_t { pending, prepared, abandoned };

  SharePreparation(Exchange from, PrepareShareRequest function)
      : exchange(std::move(from)), prepare(std::move(function)) {}

  void run(Manager& manager, const BoundFunction& wake_loop) {
    if (stage.load() == Stage::pending) {
      const MeteredWork work(exchange.meter());
      is_admitted = prepare(exchange, request);
    }
    if (stage.exchange(Stage::prepared) == Stage::pending) return wake_loop();
    // The request may have opened a session after the connection's sessions were ended.
    manager.disconnected(exchange.peer().connection_id);
    if (exchange.pending()) exchange.close("disconnected");
  }

  std::atomic<Stage> stage = Stage::pending;
  Exchange exchange;
  PrepareShareRequest prepare;
  ShareRequest request;
  bool is_admitted = false;
};

// Waits on the event loop for the request worker, and so learns of a disconnect or a shutdown in the meantime.
class SharePreparationWait final : public DelayedOperation {
 public:
  SharePreparationWait(Manager& manager, std::shared_ptr<SharePreparation> preparation)
      : DelayedOperation(manager.dependencies().delayed_operations, preparation->exchange.peer()),
        manager_(manager),
        preparation_(std::move(preparation)) {}

 private:
  using Stage = SharePreparation::Stage;

  bool is_ready() override { return preparation_->stage.load() == Stage::prepared; }

  void on_complete(Completion completion) override {
    if (preparation_->stage.exchange(Stage::abandoned) != Stage::prepared || !preparation_->is_admitted) return;
    Exchange& exchange = preparation_->exchange;
    if (completion == Completion::disconnected) return exchange.close("disconnected");
    if (completion == Completion::shut_down) return exchange.close("the broker is shutting down");
    const MeteredWork work(exchange.meter());
    start_share_request(manager_, std::move(exchange), std::move(preparation_->request),
                        std::bind_front(respond_on_worker, std::cref(manager_.dependencies())));
  }

  Manager& manager_;
  const std::shared_ptr<SharePreparation> preparation_;
};

template <class Request>
void serve_large_request(Manager& manager, Exchange exchange, const RequestCheck<Request>& check) {
  const auto preparation = std::make_shared<SharePreparation>(
      std::move(exchange),
      [&manager, check, decoded = std::make_shared<Request>()](Exchange& same, ShareRequest& work) {
        return same.decode(*decoded) && prepare_share_request(manager, same, *decoded, check, work);
      });
  const auto operation = std::make_shared<SharePreparationWait>(manager, preparation);
  operation->wait();
  manager.dependencies().worker.post(
      [&manager, preparation, wake_loop = operation->waker()] { preparation->run(manager, wake_loop); });
}

template <class Request>
bool fetches_from_large_session(const Manager& manager, const Request& request) {
  return std::is_same_v<Request, protocol::ShareFetchRequest> && request.share_session_epoch > kInitialShareEpoch &&
         request.group_id && request.member_id &&
         manager.has_more_partitions(*request.group_id, *request.member_id, kMaxLoopShareSessionPartitions);
}

template <class Request>
void serve_share_request(Manager& manager, Exchange exchange, const RequestCheck<Request>& check) {
  if (exchange.request_bytes() > kMaxLoopShareRequestBytes)
    return serve_large_request(manager, std::move(exchange), check);
  ReusedShareRequest<Request> decoded(exchange);
  Request& request = decoded.get();
  if (!exchange.decode(request)) return;
  if (fetches_from_large_session(manager, request)) return serve_large_request(manager, std::move(exchange), check);
  ShareRequest work;
  if (!prepare_share_request(manager, exchange, request, check, work)) return;
  start_share_request(manager, std::move(exchange), std::move(work), [&manager](Exchange& same, ShareRequest& served) {
    respond_to_share_request(manager.dependencies(), same, served);
  });
}

}  // namespace

void serve_share_fetch(Manager& manager, Exchange exchange, const RequestCheck<protocol::ShareFetchRequest>& check) {
  serve_share_request(manager, std::move(exchange), check);
}

void serve_share_acknowledge(Manager& manager, Exchange exchange,
                             const RequestCheck<protocol::ShareAcknowledgeRequest>& check) {
  serve_share_request(manager, std::move(exchange), check);
}

}  // namespace cordwood::broker::share_fetch
