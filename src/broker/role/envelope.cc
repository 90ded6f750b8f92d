#include "broker/role/envelope.h"

#include <fmt/format.h>

#include "broker/common/node_errors.h"
#include "broker/role/client_identity.h"
#include "protocol/header.h"
#include "protocol/messages/envelope.h"

namespace cordwood::broker {

void send_in_envelope(metadata::ControllerChannel& channel, const protocol::Peer& client,
                      const ForwardedRequest& request, std::function<void(const Result<BytesView>&)> done) {
  using protocol::ErrorCode;
  protocol::Encoder data(protocol::request_form(request.api_key, request.version));
  protocol::encode_request_header({request.api_key, request.version, 0, request.client_id}, data);
  data.raw(request.body);
  protocol::EnvelopeRequest envelope;
  envelope.request_data = data.take_bytes();
  envelope.request_principal = encode_forwarded_principal(client);
  envelope.client_host_address = encode_client_address(client.remote_host);
  metadata::call_controller<protocol::EnvelopeResponse>(
      channel, metadata::ControllerLane::forwarding, std::move(envelope), request.timeout,
      [api_key = request.api_key, version = request.version,
       done = std::move(done)](Result<protocol::Reply<protocol::EnvelopeResponse>> reply) {
        if (!reply) return done(reply.error());
        const protocol::EnvelopeResponse& response = reply->message;
        if (response.error_code != ErrorCode::NONE || !response.response_data) {
          return done(Error{response.error_code == ErrorCode::UNSUPPORTED_VERSION ? Errc::unsupported : Errc::invalid,
                            fmt::format("the controller responded with {}", describe_node_error(response.error_code))});
        }
        protocol::Decoder header(*response.response_data, protocol::response_header_form(api_key, version));
        header.i32();  // the correlation id
        if (header.form() == protocol::Form::flexible) header.skip_tagged_fields();
        if (!header.ok()) return done(Error{Errc::corrupt, "the header of the controller's response is malformed"});
        done(BytesView(*response.response_data).subspan(header.position()));
      });
}

}  // namespace cordwood::broker
