#include "broker/handlers/forwarding/envelope.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <string_view>

#include "protocol/header.h"
#include "protocol/messages/envelope.h"

namespace cordwood::broker {
namespace {

// Kafka's DefaultPrincipalData in version 0, which is flexible.
ByteVector encode_principal(std::string_view principal) {
  const std::size_t colon = principal.find(':');
  const bool has_type = colon != std::string_view::npos;
  protocol::Encoder encoder(protocol::Form::flexible);
  encoder.i16(0);
  encoder.string(has_type ? principal.substr(0, colon) : "User");
  encoder.string(has_type ? principal.substr(colon + 1) : principal);
  encoder.boolean(false);  // TokenAuthenticated
  encoder.uvarint(0);      // no tagged fields
  return encoder.take_bytes();
}

ByteVector encode_client_address(const std::string& host) {
  ByteVector address(sizeof(in6_addr));
  if (::inet_pton(AF_INET6, host.c_str(), address.data()) == 1) return address;
  address.resize(sizeof(in_addr));
  // A client inside this process has no address.
  if (::inet_pton(AF_INET, host.c_str(), address.data()) != 1) store_be<std::uint32_t>(address, 0, INADDR_LOOPBACK);
  return address;
}

}  // namespace

void send_in_envelope(metadata::ControllerChannel& channel, const protocol::Peer& client,
                      const ForwardedRequest& request, std::function<void(const Result<BytesView>&)> done) {
  using protocol::ErrorCode;
  protocol::Encoder data(protocol::request_form(request.api_key, request.version));
  protocol::encode_request_header({request.api_key, request.version, 0, request.client_id}, data);
  data.raw(request.body);
  protocol::EnvelopeRequest envelope;
  envelope.request_data = data.take_bytes();
  envelope.request_principal = encode_principal(client.principal);
  envelope.client_host_address = encode_client_address(client.remote_host);
  metadata::call_controller<protocol::EnvelopeResponse>(
      channel, metadata::ControllerLane::forwarding, std::move(envelope), request.timeout,
      [api_key = request.api_key, version = request.version,
       done = std::move(done)](Result<protocol::Reply<protocol::EnvelopeResponse>> reply) {
        if (!reply) return done(reply.error());
        const protocol::EnvelopeResponse& response = reply->message;
        if (response.error_code != ErrorCode::NONE || !response.response_data) {
          return done(Error{response.error_code == ErrorCode::UNSUPPORTED_VERSION ? Errc::unsupported : Errc::invalid,
                            fmt::format("the controller responded with {}", protocol::name_of(response.error_code))});
        }
        protocol::Decoder header(*response.response_data, protocol::response_header_form(api_key, version));
        header.i32();  // the correlation id
        if (header.form() == protocol::Form::flexible) header.skip_tagged_fields();
        if (!header.ok()) return done(Error{Errc::corrupt, "the header of the controller's response is malformed"});
        done(BytesView(*response.response_data).subspan(header.position()));
      });
}

}  // namespace cordwood::broker
