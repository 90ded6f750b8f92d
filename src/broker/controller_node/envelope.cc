#include "protocol/messages/envelope.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "broker/controller_node/controller_apis.h"
#include "protocol/header.h"

namespace cordwood::broker::controller_node {
namespace {

using protocol::EnvelopeResponse;
using protocol::ErrorCode;

class ForwardedFrame final : public protocol::Frame {
 public:
  explicit ForwardedFrame(ByteVector bytes) : bytes_(std::move(bytes)) {}
  MutableBytesView bytes() override { return bytes_; }

 private:
  ByteVector bytes_;
};

// Sends the response of the forwarded request as that of its Envelope. No such response contains file ranges.
class EnvelopeChannel final : public protocol::ResponseChannel {
 public:
  explicit EnvelopeChannel(Exchange envelope) : envelope_(std::move(envelope)) {}

  void send(std::uint64_t /*sequence*/, protocol::Payload payload) override {
    EnvelopeResponse response;
    ByteVector& data = response.response_data.emplace();
    for (const protocol::Payload::Piece& piece : payload.pieces) {
      const auto& bytes = std::get<ByteVector>(piece);
      data.insert(data.end(), bytes.begin(), bytes.end());
    }
    envelope_.answer(response);
  }
  void send_nothing(std::uint64_t /*sequence*/) override { envelope_.answer_nothing(); }
  void close(std::uint64_t /*sequence*/, std::string why) override { envelope_.close(std::move(why)); }

 private:
  Exchange envelope_;
};

ErrorCode check_forwarded(const protocol::EnvelopeRequest& request, const protocol::RequestHeader& header) {
  if (!request.request_principal) return ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE;
  const std::size_t address_bytes = request.client_host_address.size();
  const ControllerApi* api = find_controller_api(header.api_key);
  if ((address_bytes != 4 && address_bytes != 16) || api == nullptr ||
      api->route != ControllerApi::Route::also_forwarded) {
    return ErrorCode::INVALID_REQUEST;
  }
  if (header.version < api->min_version || header.version > api->max_version) return ErrorCode::UNSUPPORTED_VERSION;
  const BytesView body = BytesView(request.request_data).subspan(header.body_at);
  return is_acceptable_body(header.api_key, header.version, body) ? ErrorCode::NONE : ErrorCode::INVALID_REQUEST;
}

}  // namespace

void handle_envelope(const Services& services, Exchange exchange) {
  protocol::EnvelopeRequest request;
  if (!exchange.decode(request)) return;
  Result<protocol::RequestHeader> header = protocol::decode_request_header(request.request_data);
  const ErrorCode code = header ? check_forwarded(request, *header) : ErrorCode::INVALID_REQUEST;
  if (code != ErrorCode::NONE) return exchange.answer(EnvelopeResponse{.error_code = code});

  protocol::Request forwarded{.frame = std::make_unique<ForwardedFrame>(std::move(request.request_data)),
                              .peer = exchange.peer_ptr(),
                              .received = exchange.received()};
  forwarded.responder = protocol::Responder(std::make_shared<EnvelopeChannel>(std::move(exchange)), 0);
  const ControllerApi& api = *find_controller_api(header->api_key);
  api.handler(services, Exchange(std::move(forwarded), std::move(*header), {}));
}

}  // namespace cordwood::broker::controller_node
