// A server's TLS connections, over loopback.
#include "security/transport/tls_transport.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <array>
#include <future>

#include "net/tls/tls_testing.h"

namespace cordwood::net::tls_transport_test {
namespace {

using protocol::SecurityProtocol;

std::string patterned_text(std::size_t size) {
  return std::string(as_text(pattern(size)));
}

void respond_with_principal(protocol::Request request) {
  request.responder.send(payload_of(request.peer->principal));
}

TEST(TlsTransport, CarriesFramesAroundTheSizesOfRecordsAndBuffers) {
  TestSink sink;
  const SecuredServer running(sink, SecurityProtocol::ssl);
  for (const char* version : {"TLSv1.2", "TLSv1.3"}) {
    security::Settings settings = shared_test_keys().client_settings();
    settings.set("ssl.enabled.protocols", version);
    TlsTestClient client(running.port, security::test_client_context(settings));
    for (const std::size_t size : {1, 16'379, 16'380, 16'381, 65'537, 98'300, 98'301, 262'140, 262'141, 1'000'000}) {
      const std::string text = patterned_text(size);
      ASSERT_TRUE(client.call(text) == text) << version << " " << size;
    }
  }
}

// No further event announces the requests that were read ahead.
TEST(TlsTransport, ServesAllRequestsThatArriveTogether) {
  HeldRequests held;
  TestSink sink([&](protocol::Request request) { held.hold(std::move(request)); });
  const SecuredServer running(sink, SecurityProtocol::ssl);
  TlsTestClient client(running.port);
  ASSERT_TRUE(client.send_frame("first"));
  protocol::Request first = held.take();
  constexpr int kRequests = 11;
  const std::string text = patterned_text(10'000);
  for (int i = 0; i < kRequests; ++i) ASSERT_TRUE(client.send_frame(std::to_string(i) + text));
  first.responder.send_nothing();
  for (int i = 0; i < kRequests; ++i) {
    TestSink::echo(held.take());
    ASSERT_TRUE(client.receive_frame() == std::to_string(i) + text) << i;
  }
}

TEST(TlsTransport, RespondsAndThenClosesAfterCloseNotifyOnAnOpenSocket) {
  HeldRequests held;
  TestSink sink([&](protocol::Request request) { held.hold(std::move(request)); });
  const SecuredServer running(sink, SecurityProtocol::ssl);
  TlsTestClient client(running.port);
  ASSERT_TRUE(client.send_frame("first"));
  protocol::Request first = held.take();
  ASSERT_TRUE(client.send_frame("last"));
  client.end_session();
  first.responder.send_nothing();
  EXPECT_EQ(as_text(held.take().frame->bytes()), "last");
  EXPECT_TRUE(sink.wait_for_disconnects(1));
}

protocol::Payload payload_with_ranges(const std::shared_ptr<const ByteSource>& file) {
  protocol::Payload payload = payload_of("head");
  payload.pieces.emplace_back(FileRange{file, {5}, {2'500'000}});
  payload.pieces.emplace_back(FileRange{nullptr, {0}, {0}});
  payload.pieces.emplace_back(to_vector(as_bytes("middle")));
  payload.pieces.emplace_back(FileRange{file, {0}, {7}});
  return payload;
}

std::string text_with_ranges(const std::string& content) {
  return "head" + content.substr(5, 2'500'000) + "middle" + content.substr(0, 7);
}

TEST(TlsTransport, SendsFileRangesToASlowReader) {
  const std::string content = patterned_text(2'600'000);
  const auto file = std::make_shared<TestFile>(as_bytes(content));
  TestSink sink([&](protocol::Request request) { request.responder.send(payload_with_ranges(file)); });
  const SecuredServer running(sink, SecurityProtocol::ssl);
  TlsTestClient client(running.port, shared_test_keys().client_context(), 32 * KiB);
  // Together they exceed the socket's buffers.
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(client.send_frame("fetch"));
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(client.receive_frame() == text_with_ranges(content));
}

// It is never cached, and its reads wait until the test lets them go on.
class ColdFile final : public ByteSource {
 public:
  ColdFile(std::string content, std::shared_future<void> may_read)
      : content_(std::move(content)), may_read_(std::move(may_read)) {}
  int native_fd() const override { return -1; }
  bool is_cached(FilePosition /*position*/, ByteCount /*size*/) const override { return false; }
  Result<std::size_t> read_at(FilePosition position, MutableBytesView into) const override {
    may_read_.wait();
    const BytesView rest = as_bytes(content_).subspan(static_cast<std::size_t>(position.value));
    const std::size_t count = std::min(rest.size(), into.size());
    std::memcpy(into.data(), rest.data(), count);
    return count;
  }

 private:
  std::string content_;
  std::shared_future<void> may_read_;
};

TEST(TlsTransport, ServesOthersWhileAColdFileIsRead) {
  const std::string content = patterned_text(2'600'000);
  std::promise<void> may_read;
  const auto file = std::make_shared<ColdFile>(content, may_read.get_future().share());
  TestSink sink([&](protocol::Request request) {
    request.responder.send(as_text(request.frame->bytes()) == "cold" ? payload_with_ranges(file) : payload_of("warm"));
  });
  const SecuredServer running(sink, SecurityProtocol::ssl, {.loops = 1});
  TlsTestClient waiting(running.port);
  EXPECT_TRUE(waiting.send_frame("cold"));
  EXPECT_EQ(waiting.receive(8).substr(4), "head");
  EXPECT_EQ(TlsTestClient(running.port).call("other"), "warm");
  may_read.set_value();
  const std::string rest = text_with_ranges(content).substr(4);
  EXPECT_TRUE(waiting.receive(rest.size()) == rest);
}

TEST(TlsTransport, ClosesTheConnectionIfAFileIsTooShort) {
  std::promise<void> may_read;
  may_read.set_value();
  const std::array<std::shared_ptr<const ByteSource>, 2> files = {
      std::make_shared<TestFile>(as_bytes("too short")),
      std::make_shared<ColdFile>("too short", may_read.get_future().share())};
  for (const auto& file : files) {
    TestSink sink([&](protocol::Request request) { request.responder.send(payload_with_ranges(file)); });
    const SecuredServer running(sink, SecurityProtocol::ssl);
    TlsTestClient client(running.port);
    ASSERT_TRUE(client.send_frame("fetch"));
    ASSERT_TRUE(sink.wait_for_disconnects(1));
    EXPECT_TRUE(running.logger.contains("a file ended"));
  }
}

TEST(TlsTransport, TakesThePrincipalFromTheCertificateUnlessTheListenerUsesSasl) {
  TestSink sink(respond_with_principal);
  const SecuredServer ssl(sink, SecurityProtocol::ssl);
  EXPECT_EQ(TlsTestClient(ssl.port).call("who"), "User:CN=alice");
  security::Settings anonymous;
  shared_test_keys().authority.set_as_trust_store(anonymous);
  EXPECT_EQ(TlsTestClient(ssl.port, security::test_client_context(anonymous)).call("who"), "User:ANONYMOUS");
  const SecuredServer sasl(sink, SecurityProtocol::sasl_ssl);
  EXPECT_EQ(TlsTestClient(sasl.port).call("who"), "User:ANONYMOUS");
}

TEST(TlsTransport, RespondsToPlaintextWithOneAlert) {
  TestSink sink;
  const SecuredServer running(sink, SecurityProtocol::ssl);
  TestClient client(running.port);
  ASSERT_TRUE(client.send_frame("hello"));
  EXPECT_EQ(client.receive(7), to_vector(as_bytes(std::string_view("\x15\x03\x03\x00\x02\x02\x50", 7))));
  EXPECT_TRUE(client.closed_by_server());
  EXPECT_TRUE(running.logger.contains("on SECURE: the TLS handshake failed: the client does not use TLS"));
  EXPECT_EQ(sink.handled(), 0U);
}

TEST(TlsTransport, FailsClosedWithoutAContext) {
  TestSink sink;
  const SecuredServer running(sink, SecurityProtocol::ssl, {.tls_context = [](const std::string&) { return nullptr; }});
  TestClient client(running.port);
  EXPECT_TRUE(client.closed_by_server());
}

TEST(TlsTransport, ClosesTheConnectionAfterACorruptRecord) {
  TestSink sink;
  const SecuredServer running(sink, SecurityProtocol::ssl);
  TlsTestClient client(running.port);
  ASSERT_EQ(client.call("good"), "good");
  ASSERT_TRUE(client.socket().send(as_bytes(std::string("\x17\x03\x03\x00\x20", 5) + std::string(32, 'x'))));
  EXPECT_EQ(client.receive_frame(), std::nullopt);
  EXPECT_NE(client.failure(), "") << "the client gets an alert";
  ASSERT_TRUE(sink.wait_for_disconnects(1));
  EXPECT_TRUE(running.logger.contains("on SECURE: TLS failed: "));
}

TEST(TlsTransport, AllowsKeyUpdatesButNotAFloodOfThem) {
  TestSink sink;
  const SecuredServer running(sink, SecurityProtocol::ssl);
  const TestClient socket(running.port);
  const auto context = shared_test_keys().client_context();
  const security::SslSession session = context->connect("localhost").value();
  SSL_set_fd(session.get(), socket.fd());
  ASSERT_EQ(SSL_do_handshake(session.get()), 1);
  // From here on the test sends the records itself, which avoids SIGPIPE.
  BIO* const records = BIO_new(BIO_s_mem());
  SSL_set0_wbio(session.get(), records);
  const auto send_after_key_updates = [&](int updates) {
    for (int i = 0; i < updates; ++i) {
      ASSERT_EQ(SSL_key_update(session.get(), SSL_KEY_UPDATE_REQUESTED), 1);
      ASSERT_EQ(SSL_do_handshake(session.get()), 1);
    }
    const ByteVector frame = framed("ping");
    ASSERT_EQ(SSL_write(session.get(), frame.data(), 8), 8);
    ByteVector bytes(BIO_ctrl_pending(records));
    BIO_read(records, bytes.data(), static_cast<int>(bytes.size()));
    ::send(socket.fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  };
  send_after_key_updates(3);
  std::array<char, 8> response{};
  ASSERT_EQ(SSL_read(session.get(), response.data(), 8), 8);
  send_after_key_updates(100);
  ASSERT_TRUE(sink.wait_for_disconnects(1));
  EXPECT_EQ(sink.handled(), 1U);
  EXPECT_TRUE(running.logger.contains("too many handshake messages"));
}

}  // namespace
}  // namespace cordwood::net::tls_transport_test
