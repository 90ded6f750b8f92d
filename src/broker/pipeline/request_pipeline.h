// The stages that every request passes through:
//
//   1. Admit. On a SASL listener, the Authenticator takes every request until the connection has logged in. handle()
//      then reads the header, and closes the connection if the API or its version is not served.
//      With --faults, the FaultStage then gets the request, and may fail or hold it (faults/fault_stage.h).
//   2. Limit. The RequestLimiter rejects a request that is too large, and chooses the thread for the others.
//   3. Authorize and handle. The handler calls authorise() for each resource, because only the handler knows the
//      resources of a request and the error code for each. The exchange carries the pipeline's Authorizer.
//   4. Throttle and measure. Every way to end an exchange calls complete(), on whichever thread that happens.
//
// An exchange that is destroyed without having ended, as when the broker stops, is only counted as received.
// Thread safety: safe for all threads. An exchange may outlive the pipeline, but must not be used after it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/types.h"
#include "broker/api/throttle.h"
#include "broker/authorizer.h"
#include "broker/exchange.h"
#include "broker/pipeline/request_metrics.h"
#include "protocol/exchange.h"
#include "protocol/response_summary.h"

namespace cordwood::broker {

class FaultRules;
class FaultStage;

class RequestPipeline {
 public:
  // A null authorizer allows everything, and a null throttle never pauses a client. `clock` and `registry` must outlive
  // the pipeline.
  RequestPipeline(const Clock& clock, metrics::Registry& registry, std::shared_ptr<const Authorizer> authorizer,
                  std::shared_ptr<Throttle> throttle);

  // Internal. Adds the FaultStage. Call it before the first request. `broker` must outlive the pipeline.
  void enable_faults(Broker& broker, std::shared_ptr<FaultRules> rules);
  // Internal. Once this has returned, no request that a fault has held reaches its handler.
  void stop_faults();

  // Runs stages 1 to 3. Must be called on the event loop of the connection.
  void handle(Broker& broker, protocol::Request request);

  void count_fetch(FetchKind kind) { metrics_.record_fetch_received(kind); }

  // Runs stage 4 for an exchange that is about to end. Returns how long its connection must pause, which is at most
  // INT32_MAX milliseconds, or zero.
  DurationMs complete(const Exchange& exchange, Exchange::Ending ending, const protocol::ErrorCounts& errors,
                      ByteCount response_bytes);

  // Returns the number of admitted requests of an API, which is 0 if the API is not served.
  std::uint64_t received(std::int16_t api_key) const;

  // For released programs (compat/).
  bool allows_merging() const;
  void admit_merged(const Exchange& exchange, std::size_t count);

 private:
  void close_unserved(protocol::Request& request, UnservedReason reason, std::string why);

  const Clock& clock_;
  const std::shared_ptr<const Authorizer> authorizer_;
  const std::shared_ptr<Throttle> throttle_;
  RequestMetrics metrics_;
  std::shared_ptr<FaultStage> faults_;  // null without --faults
};

}  // namespace cordwood::broker
