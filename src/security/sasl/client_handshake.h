// The client's side of a SASL login on one connection: ApiVersions, SaslHandshake and SaslAuthenticate. It does no I/O.
//
//   ByteVector frame = TRY(handshake.start());
//   for (;;) {
//     write(frame);
//     std::optional<ByteVector> next = TRY(handshake.receive(read_frame()));
//     if (!next) break;
//     frame = std::move(*next);
//   }
//
// Frames to write are complete, with their length prefix. Received frames are passed without it. The connection must
// have no other request outstanding from start() until the login has ended. After an error, close the connection.
//
// Before each later request, check is_renewal_due(). If it is, wait for the outstanding responses and run the same loop
// again (KIP-368). A broker older than 1.0 gets its tokens without request headers, which the caller need not know.
//
// Errors: Errc::invalid if the credentials or the mechanism were rejected, so that a retry will not help; Errc::corrupt
// for a malformed response; and those of SaslLogin::begin().
// Thread safety: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/result.h"
#include "protocol/error_code.h"
#include "security/sasl/mechanism.h"

namespace cordwood::security {

// No response during a login is larger. A larger length prefix means that the peer does not speak this protocol.
inline constexpr std::size_t kMaxLoginResponseBytes = std::size_t{1} << 20;

class ClientHandshake {
 public:
  // `clock` must outlive the handshake. `may_block` is passed to SaslLogin::begin().
  ClientHandshake(std::shared_ptr<SaslLogin> login, std::string client_id, const Clock& clock, MayBlock may_block);

  // Begins the login or its renewal, and returns the first frame.
  Result<ByteVector> start();
  // Takes the response to the last frame. Returns the next frame, or nothing when the login has succeeded.
  Result<std::optional<ByteVector>> receive(BytesView frame);

  // Whether 85% to 95% of the session's lifetime have passed. It is false for a session without a lifetime.
  bool is_renewal_due() const { return renew_at_ && clock_.monotonic() >= *renew_at_; }

  // After Errc::invalid: SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM or ILLEGAL_SASL_STATE. Otherwise NONE.
  protocol::ErrorCode rejection() const { return rejection_; }

 private:
  enum class Awaiting : std::uint8_t { nothing, api_versions, handshake, token };

  template <class Request>
  ByteVector request_frame(const Request& request, std::int16_t version);
  template <class Response>
  Result<Response> read_response(BytesView frame, std::int16_t version) const;
  ByteVector handshake_frame();
  Result<std::optional<ByteVector>> receive_api_versions(BytesView frame);
  Result<std::optional<ByteVector>> receive_handshake(BytesView frame);
  Result<std::optional<ByteVector>> receive_token(BytesView frame);
  Result<std::optional<ByteVector>> next_token(BytesView reply);
  void schedule_renewal();
  Error reject(protocol::ErrorCode code, std::string message);

  std::shared_ptr<SaslLogin> login_;
  std::string client_id_;
  const Clock& clock_;
  MayBlock may_block_;
  std::unique_ptr<SaslClient> client_;
  Awaiting awaiting_ = Awaiting::nothing;
  bool is_renewal_ = false;
  std::int32_t correlation_id_ = 0;
  std::optional<std::int16_t> handshake_version_;     // known after ApiVersions
  std::optional<std::int16_t> authenticate_version_;  // absent for tokens without headers
  MonotonicNs token_sent_at_;
  DurationMs session_lifetime_{0};
  std::optional<MonotonicNs> renew_at_;
  protocol::ErrorCode rejection_ = protocol::ErrorCode::NONE;
};

}  // namespace cordwood::security
