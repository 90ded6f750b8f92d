#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <bit>
#include <thread>

#include "base/mutex.h"
#include "decoding/decoder_testing.h"
#include "security/tls/keys_testing.h"

namespace cordwood::decoding::registry_store_test {
namespace {

using testing::HasSubstr;

// Serves fixed responses on a loopback port, and 404 for all other paths.
class FakeRegistry {
 public:
  explicit FakeRegistry(std::shared_ptr<const security::TlsContext> tls = nullptr)
      : tls_(std::move(tls)), fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    auto address = std::bit_cast<sockaddr>(sockaddr_in{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}});
    socklen_t size = sizeof address;
    EXPECT_EQ(::bind(fd_, &address, size), 0);
    EXPECT_EQ(::listen(fd_, 4), 0);
    EXPECT_EQ(::getsockname(fd_, &address, &size), 0);
    port_ = ntohs(std::bit_cast<sockaddr_in>(address).sin_port);
    thread_ = std::thread([this] {
      for (int client = 0; (client = ::accept(fd_, nullptr, nullptr)) >= 0; ::close(client)) serve(client);
    });
  }
  ~FakeRegistry() {
    ::shutdown(fd_, SHUT_RDWR);
    thread_.join();
    ::close(fd_);
  }

  std::string url(std::string_view user_info = {}) const {
    return fmt::format("{}://{}127.0.0.1:{}", tls_ ? "https" : "http", user_info, port_);
  }
  void respond(const std::string& path, std::string_view status, std::string_view body) {
    const MutexLock lock(mu_);
    responses_[path] = fmt::format("HTTP/1.1 {}\r\nContent-Length: {}\r\n\r\n{}", status, body.size(), body);
  }
  void add_schema(const std::string& path, std::string_view schema, std::string_view more = {}) {
    respond(path, "200 OK", fmt::format(R"({{"schema":{}{}}})", json_quoted(schema), more));
  }
  std::vector<std::string> requests() {
    const MutexLock lock(mu_);
    return requests_;
  }

 private:
  void serve(int client) {
    const security::SslSession ssl = tls_ ? tls_->accept().value() : nullptr;
    if (ssl && (SSL_set_fd(ssl.get(), client) != 1 || SSL_accept(ssl.get()) != 1)) return;
    std::string request;
    for (char c = 0; !request.ends_with("\r\n\r\n"); request += c) {
      if ((ssl ? SSL_read(ssl.get(), &c, 1) : ::read(client, &c, 1)) != 1) return;
    }
    const MutexLock lock(mu_);
    requests_.push_back(request);
    const auto found = responses_.find(request.substr(4, request.find(' ', 4) - 4));
    const std::string text = found != responses_.end() ? found->second : "HTTP/1.1 404 No\r\nContent-Length: 0\r\n\r\n";
    EXPECT_GT(ssl ? SSL_write(ssl.get(), text.data(), static_cast<int>(text.size()))
                  : ::send(client, text.data(), text.size(), MSG_NOSIGNAL),
              0);
  }

  std::shared_ptr<const security::TlsContext> tls_;
  int fd_;
  std::uint16_t port_ = 0;
  Mutex mu_;
  std::map<std::string, std::string> responses_ GUARDED_BY(mu_);
  std::vector<std::string> requests_ GUARDED_BY(mu_);
  std::thread thread_;
};

// Long timeouts keep a slow machine from failing a test.
TestProperties registry_at(const std::string& url) {
  return {{"schema.registry.url", url}, {"http.connect.timeout.ms", "600000"}, {"http.read.timeout.ms", "600000"}};
}

TEST(RegistryStore, FetchesASchemaAndItsReferencesOnce) {
  FakeRegistry registry;
  registry.add_schema("/sr/schemas/ids/1", R"("E")", R"(,"references":[{"name":"E","subject":"a/b c","version":2}])");
  registry.add_schema("/sr/subjects/a%2Fb%20c/versions/2?deleted=true",
                      R"({"type":"enum","name":"E","symbols":["A","B"]})");
  const std::string password = security::random_test_password();
  const TestDecoder test(registry_at(registry.url("me:" + password + "@") + "/sr/"));
  EXPECT_TRUE(registry.requests().empty());
  for (int i = 0; i < 3; ++i) EXPECT_EQ(test.value(framed(1, "\x02")).json, R"("B")");
  EXPECT_EQ(registry.requests().size(), 3U);
  EXPECT_THAT(registry.requests(), testing::Each(HasSubstr("Basic " + to_base64(as_bytes("me:" + password)))));
  EXPECT_EQ(test.value(framed(2, "\x02")).reason,
            fmt::format("schema 2 is unknown: the registry {}/sr does not have it", registry.url()));
  EXPECT_EQ(test.feed_calls, 0);
}

TEST(RegistryStore, TrustsOnlyTheConfiguredAuthority) {
  const security::TestKeys keys;
  FakeRegistry registry(keys.server_context());
  registry.add_schema("/schemas/ids/1", R"("int")");
  TestProperties properties = registry_at(registry.url());
  properties["schema.registry.ssl.ca.location"] = "/tls/ca.pem";
  TestDecoder trusting(properties);
  EXPECT_THAT(trusting.decoder.check_files().error().what, HasSubstr("schema.registry.ssl.ca.location"));
  trusting.write_file("/tls/ca.pem", keys.authority.certificate_pem());
  EXPECT_EQ(trusting.value(framed(1, "\x02")).json, "1");
  TestDecoder distrusting(properties);
  distrusting.write_file("/tls/ca.pem", security::TestCertificate::authority("Other").certificate_pem());
  EXPECT_THAT(distrusting.value(framed(1, "\x02")).reason, HasSubstr("TLS failed"));
}

TEST(RegistryStore, TriesTheNextServerButFollowsNoRedirect) {
  FakeRegistry first;
  FakeRegistry second;
  first.respond("/schemas/ids/1", "307 Moved\r\nLocation: " + second.url() + "/schemas/ids/1", "");
  second.add_schema("/schemas/ids/1", R"("int")");
  EXPECT_THAT(TestDecoder(registry_at(first.url())).value(framed(1, "\x02")).reason, HasSubstr("not followed"));
  EXPECT_TRUE(second.requests().empty());
  EXPECT_EQ(TestDecoder(registry_at(first.url() + "," + second.url())).value(framed(1, "\x02")).json, "1");
}

TEST(RegistryStore, PausesDuringAnOutageAndKeepsWhatItKnows) {
  FakeRegistry registry;
  registry.respond("/schemas/ids/1", "401 No", "");
  TestDecoder test(registry_at(registry.url()));
  for (int id = 1; id < 20; ++id) EXPECT_THAT(test.value(framed(id, "\x02")).reason, HasSubstr("status 401"));
  EXPECT_EQ(test.value(framed(1, "{}")).json, "{}");
  EXPECT_EQ(registry.requests().size(), 1U);
  registry.add_schema("/schemas/ids/1", R"("int")");
  test.clock.advance({1000});
  EXPECT_EQ(test.value(framed(1, "\x02")).json, "1");
  registry.respond("/schemas/ids/1", "503 Down", "");
  test.clock.advance({60'000});
  EXPECT_EQ(test.value(framed(1, "\x02")).json, "1");
  EXPECT_EQ(registry.requests().size(), 3U);
}

TEST(RegistryStore, RandomIdsDoNotDelayARealOne) {
  FakeRegistry registry;
  registry.add_schema("/schemas/ids/1", R"("int")");
  const TestDecoder test(registry_at(registry.url()));
  for (int id = 0; id < 3000; ++id) test.value(framed(50'000'000 + id, "\x02"));
  EXPECT_EQ(registry.requests().size(), 201U);
  EXPECT_EQ(test.value(framed(1, "\x02")).json, "1");
}

}  // namespace
}  // namespace cordwood::decoding::registry_store_test
