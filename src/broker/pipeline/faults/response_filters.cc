#include "broker/pipeline/faults/response_filters.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "broker/local_connection.h"
#include "protocol/exchange.h"
#include "protocol/header.h"

namespace cordwood::broker {
namespace {

// Stands between a handler and the connection. It does not pass allow_pipelining() on, because a later request would
// then be applied although a dropped response has closed the connection before it.
class FilteredChannel final : public protocol::ResponseChannel {
 public:
  // Ends the original responder. The payload is empty if the request has no response.
  using Finish = std::function<void(protocol::Responder&, const protocol::Payload&)>;

  static void install(Exchange& exchange, Finish finish) {
    auto channel = std::make_shared<FilteredChannel>(std::move(exchange.responder()), std::move(finish));
    exchange.responder() = protocol::Responder(std::move(channel), 0);
  }

  FilteredChannel(protocol::Responder original, Finish finish)
      : original_(std::move(original)), finish_(std::move(finish)) {}

  void send(std::uint64_t /*sequence*/, protocol::Payload payload) override { finish_(original_, payload); }
  void send_nothing(std::uint64_t /*sequence*/) override { finish_(original_, {}); }
  void close(std::uint64_t /*sequence*/, std::string why) override { original_.close(std::move(why)); }
  void mute(DurationMs duration) override { original_.mute(duration); }

 private:
  protocol::Responder original_;
  const Finish finish_;
};

}  // namespace

void drop_response(Exchange& exchange, std::string reason) {
  FilteredChannel::install(exchange,
                           [reason = std::move(reason)](protocol::Responder& responder, const protocol::Payload&) {
                             responder.close(reason);
                           });
}

void edit_response(Exchange& exchange, ResponseEdit edit) {
  const protocol::Form form = protocol::request_form(exchange.api_key(), exchange.version());
  const bool has_tags =
      protocol::response_header_form(exchange.api_key(), exchange.version()) == protocol::Form::flexible;
  const std::size_t header_size = sizeof(std::int32_t) + (has_tags ? 1 : 0);
  FilteredChannel::install(exchange, [form, header_size, edit = std::move(edit)](protocol::Responder& responder,
                                                                                 const protocol::Payload& response) {
    const Result<ByteVector> bytes = flatten_payload(response);
    if (!bytes) return responder.close(bytes.error().message());
    if (bytes->empty()) return responder.send_nothing();
    protocol::Decoder decoder(BytesView(*bytes).subspan(header_size), form);
    protocol::Encoder encoder(form);
    encoder.raw(BytesView(*bytes).first(header_size));
    edit(decoder, encoder);
    if (!decoder.ok()) return responder.close("a fault could not be applied, because the response is too large");
    responder.send(encoder.take());
  });
}

}  // namespace cordwood::broker
