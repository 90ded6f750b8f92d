// Fuzz entry point: JAAS configurations, the messages of PLAIN and SCRAM, and the responses during a client's login.
//
// The passwords are random, so no input may complete a login. The lines of an input are the messages of an exchange.
#include <cstdint>
#include <cstdlib>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/text/strings.h"
#include "security/sasl/client_handshake.h"
#include "security/sasl/jaas.h"
#include "security/sasl/plain.h"
#include "security/sasl/scram.h"
#include "security/sasl/scram_messages.h"

namespace {

using namespace cordwood;
using namespace cordwood::security;

void parse_as_jaas(std::string_view text) {
  const auto entries = parse_jaas_line(text);
  if (entries && entries->empty()) std::abort();
  const auto file = parse_jaas_file(text, [](std::string_view name) { return std::string(name); });
  if (!file && !file.error().what.starts_with("line ")) std::abort();
}

void send_to_server(const SaslServerFactory& factory, const std::vector<std::string_view>& messages) {
  const auto server = factory.begin();
  for (const std::string_view message : messages) {
    const auto step = server->step(as_bytes(message));
    if (!step) return;
    if (step->identity) std::abort();
  }
}

void send_to_client(const std::vector<std::string_view>& frames) {
  const ManualClock clock;
  ClientHandshake handshake(make_plain_login("user", random_scram_text()), "fuzz", clock, MayBlock::no);
  ByteVector request = handshake.start().value();
  constexpr std::size_t kCorrelationIdAt = 8;
  for (const std::string_view frame : frames) {
    ByteWriter response;
    response.i32(load_be<std::int32_t>(request, kCorrelationIdAt));
    response.text(frame);
    const auto next = handshake.receive(response.view());
    if (!next || !*next) return;
    request = next->value_or(request);
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const auto plain = make_plain_server({{.module = "org.apache.kafka.common.security.plain.PlainLoginModule",
                                                .options = {{"user_user", random_scram_text()}}}});
  static const ScramAccount account{derive_scram_credential(ScramMechanism::sha256, random_scram_text(), {}), {}};
  static const auto scram = make_scram_server({.find_user = [](ScramMechanism, std::string_view) { return account; },
                                               .make_nonce = [] { return std::string("server"); }});

  const std::string_view text = as_text(std::as_bytes(std::span(data, size)));
  parse_as_jaas(text);
  const std::vector<std::string_view> messages = split_at(text, '\n');
  send_to_server(*plain, messages);
  send_to_server(*scram, messages);
  send_to_client(messages);
  // A SCRAM client would spend its time deriving keys, so its parsers are called directly.
  std::ignore = parse_scram_server_first(messages.front());
  std::ignore = parse_scram_server_final(messages.back());
  return 0;
}
