// Forwards a client's request to the active controller in an Envelope (KIP-590), under the client's principal.
//
// Thread safety: safe for all threads. Callbacks run on the control loop, or never if the broker stops first.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "base/result.h"
#include "broker/metadata/controller_channel.h"
#include "protocol/client_connection.h"
#include "protocol/exchange.h"

namespace cordwood::broker {

struct ForwardedRequest {
  std::int16_t api_key = 0;
  std::int16_t version = 0;
  std::string client_id;
  ByteVector body;
  DurationMs timeout;
};

// `done` gets the body of the controller's response, which is valid during the call. Errors: io if no controller has
// responded in time; unsupported if the controller lacks the version; invalid if it rejected the Envelope.
void send_in_envelope(metadata::ControllerChannel& channel, const protocol::Peer& client,
                      const ForwardedRequest& request, std::function<void(const Result<BytesView>&)> done);

// The same with encoding and decoding. A malformed response gives Errc::corrupt.
template <class Response, class Request>
void call_in_envelope(metadata::ControllerChannel& channel, const protocol::Peer& client, std::string client_id,
                      const Request& request, std::int16_t version, DurationMs timeout,
                      std::function<void(Result<Response>)> done) {
  protocol::Encoder encoder(Request::form(version));
  encode(request, encoder, version);
  send_in_envelope(channel, client, {Request::kApiKey, version, std::move(client_id), encoder.take_bytes(), timeout},
                   [version, done = std::move(done)](const Result<BytesView>& body) {
                     if (!body) return done(body.error());
                     Result<protocol::Reply<Response>> reply =
                         protocol::decode_reply<Response>({nullptr, *body}, version);
                     if (!reply) return done(reply.error());
                     done(std::move(reply->message));
                   });
}

}  // namespace cordwood::broker
