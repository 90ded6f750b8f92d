// The quotas of users and client ids: bytes produced, bytes fetched, request time and controller mutations.
//
// The pipeline charges the time of each request through record(). The handlers charge the other quotas, because the
// verdict changes what they do. A request without a RequestMeter arrived while there were no quotas, and is free.
//
//   - producer_byte_rate is charged with the header and body when the request arrives. The records are stored even if
//     it is exceeded, but the connection's next request is not pipelined.
//   - consumer_byte_rate is charged with the size of the response, before the fetch session is updated. If it is
//     exceeded, the response has no topics, the charge is undone, and the session keeps its state.
//   - request_percentage is charged when the response is ready. Its pause is at most one window.
//   - controller_mutation_rate is charged inside the controller's decision. Versions that know
//     THROTTLING_QUOTA_EXCEEDED get that error, and so does automatic topic creation. Older versions go ahead.
//
// The response leaves at once with the longest pause, and the connection is muted for that long (KIP-219). Followers'
// fetches, authorized WriteTxnMarkers requests and SASL logins are not charged, and neither is the time of a Produce
// request with acks=0. rates.h has the arithmetic.
//
// Thread safety: safe for all threads, but one at a time calls on_image() or apply(). No call waits for I/O.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "base/clock.h"
#include "base/types.h"
#include "broker/api/throttle.h"
#include "broker/config.h"
#include "broker/metadata/image_delta.h"

namespace cordwood::metrics {
class Registry;
}

namespace cordwood::broker {

class MutationQuota;

class ClientQuotas final : public Throttle {
 public:
  // Reads quota.window.* and controller.quota.window.* from `config.given`. `clock` and `registry` must outlive it.
  ClientQuotas(const Config& config, const Clock& clock, metrics::Registry& registry);
  ~ClientQuotas() override;

  // Puts the quotas of the image into force. Usage that was already recorded still counts.
  void on_image(const metadata::Image& image);
  // The same for the next image.
  void apply(const metadata::ImageDelta& delta);

  bool needs_meter() const override { return has_quotas_.load(std::memory_order_relaxed); }
  bool is_idle() const override { return !needs_meter(); }  // For released programs (compat/).
  DurationMs record(const Exchange& request, const RequestUsage& usage) override;

  // Charges the bytes of a Produce request that has just arrived. Returns the pause that must follow its response.
  DurationMs charge_produce(const Exchange& request);

  // Returns the most bytes that a consumer's fetch can get without being throttled, or nullopt if it has no quota.
  std::optional<ByteCount> max_fetch_bytes(const Exchange& request) const;
  // Charges a consumer's fetch for its time and for the response that it is about to get, in place of record(). If a
  // pause is returned, the bytes were not charged, and the response must be sent without topics.
  DurationMs charge_fetch(const Exchange& request, ByteCount response_bytes);

  // Returns the quota for one request that creates or deletes partitions (mutation_quota.h), or null if the client has
  // none. `principal` is like "User:alice". The result must not be used after this object is destroyed.
  std::shared_ptr<MutationQuota> mutation_quota(std::string_view principal, std::string_view client_id,
                                                std::int16_t api_key, std::int16_t version);
  // The same for the client of `request`. A Metadata request gets the quota of automatic topic creation.
  std::shared_ptr<MutationQuota> mutation_quota(const Exchange& request);

 private:
  class State;

  std::atomic<bool> has_quotas_ = false;
  std::unique_ptr<State> state_;
};

}  // namespace cordwood::broker
