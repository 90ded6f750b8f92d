#include "protocol/messages/envelope.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "broker/controller_node/controller_apis.h"
#include "broker/role/client_identity.h"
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
  const ControllerApi* api = find_controller_api(header.api_key);
  if (api == nullptr || api->route != ControllerApi::Route::also_forwarded) return ErrorCode::INVALID_REQUEST;
  if (header.version < api->min_version || header.version > api->max_version) return ErrorCode::UNSUPPORTED_VERSION;
  const BytesView body = BytesView(request.request_data).subspan(header.body_at);
  return is_acceptable_body(header.api_key, header.version, body) ? ErrorCode::NONE : ErrorCode::INVALID_REQUEST;
}

}  // namespace

void handle_envelope(const Services& services, Exchange exchange) {
  protocol::EnvelopeRequest request;
  if (!exchange.decode(request)) return;
  const auto reject = [&](ErrorCode code) { exchange.answer(EnvelopeResponse{.error_code = code}); };
  std::optional<ForwardedPrincipal> principal =
      decode_forwarded_principal(request.request_principal.value_or(ByteVector()));
  if (!principal) return reject(ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE);
  std::optional<std::string> host = decode_client_address(request.client_host_address);
  Result<protocol::RequestHeader> header = protocol::decode_request_header(request.request_data);
  if (!host || !header) return reject(ErrorCode::INVALID_REQUEST);
  if (const ErrorCode code = check_forwarded(request, *header); code != ErrorCode::NONE) return reject(code);

  // Not a copy of the broker's Peer, whose login state belongs to its event loop.
  auto client = std::make_shared<protocol::Peer>();
  client->connection_id = exchange.peer().connection_id;
  client->listener_name = exchange.peer().listener_name;
  client->loop = exchange.peer().loop;
  client->remote_host = *std::move(host);
  client->principal = std::move(principal->principal);
  client->is_token_authenticated = principal->is_token_authenticated;
  const Exchange::Admission admission = exchange.admission();
  protocol::Request forwarded{.frame = std::make_unique<ForwardedFrame>(std::move(request.request_data)),
                              .peer = std::move(client),
                              .received = exchange.received()};
  forwarded.responder = protocol::Responder(std::make_shared<EnvelopeChannel>(std::move(exchange)), 0);
  Services for_client = services;
  for_client.is_forwarded = true;
  const ControllerApi& api = *find_controller_api(header->api_key);
  api.handler(for_client, Exchange(std::move(forwarded), std::move(*header), admission));
}

}  // namespace cordwood::broker::controller_node
