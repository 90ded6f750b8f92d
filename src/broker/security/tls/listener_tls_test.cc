#include "broker/security/tls/listener_tls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/executor.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "io/memory_file_system.h"
#include "security/tls/keys_testing.h"

namespace cordwood::broker::listener_tls_test {
namespace {

using security::CertificateInfo;
using security::TestCertificate;
using ::testing::HasSubstr;

class ListenerTlsTest : public ::testing::Test {
 protected:
  ListenerTlsTest() {
    config_.listeners = {{"PLAIN", "PLAINTEXT", "", 1}, {"TLS", "SSL", "", 2}};
    config_.inter_broker_listener_name = "PLAIN";
    config_.given = {{"ssl.keystore.type", "PEM"},
                     {"ssl.keystore.location", key_store("/static", first_)},
                     {"ssl.truststore.type", "PEM"},
                     {"ssl.truststore.location", write("/ca", ca_.certificate_pem())}};
  }

  std::string write(const std::string& path, const std::string& content) {
    EXPECT_TRUE(io::write_file_atomically(fs_, path, as_bytes(content)));
    return path;
  }
  std::string key_store(const std::string& path, const TestCertificate& owner) {
    return write(path, owner.key_pem() + owner.chain_pem());
  }

  static metadata::Image image_with(const metadata::ConfigValues& values) {
    metadata::Image image;
    for (const auto& [key, value] : values) {
      image.configs[{metadata::ResourceType::broker, "1"}]["listener.name.tls." + key] = value;
    }
    return image;
  }

  Result<void> open(const metadata::Image* image) {
    tls_ = TRY(ListenerTls::open(config_, image, {fs_, clock_, logger_}, io_));
    return {};
  }
  Result<void> open() {
    const metadata::Image empty;
    return open(&empty);
  }

  std::string objection(const metadata::ConfigValues& values) const {
    const Result<void> verdict = tls_->validate(image_with(values));
    return verdict ? "" : verdict.error().what;
  }
  std::string objection_to(const TestCertificate& owner) {
    return objection({{"ssl.keystore.location", key_store("/new", owner)}});
  }
  bool serves(const TestCertificate& owner) const {
    return tls_->server_context("TLS")->certificates().chains.front().front() ==
           CertificateInfo::of(*owner.certificate());
  }
  bool admits_anonymous_clients() const {
    security::Settings client;
    ca_.set_as_trust_store(client);
    return security::TlsContext::try_handshake(*security::test_client_context(client), *tls_->server_context("TLS"))
        .has_value();
  }

  ManualClock clock_{SystemClock().now()};
  io::MemFileSystem fs_;
  MemoryLogger logger_;
  ManualExecutor io_{clock_};
  const TestCertificate ca_ = TestCertificate::authority();
  const TestCertificate first_ = ca_.issue_server();
  const TestCertificate second_ = ca_.issue_server();
  Config config_;
  std::unique_ptr<ListenerTls> tls_;
};

TEST_F(ListenerTlsTest, DoesNothingWithoutATlsListener) {
  config_.listeners.pop_back();
  config_.given["ssl.keystore.location"] = "/missing";
  ASSERT_TRUE(open());
  tls_->reload();
  clock_.advance({100'000'000});
  EXPECT_EQ(io_.run_ready(), 0U);
  EXPECT_EQ(tls_->server_context("PLAIN"), nullptr);
}

TEST_F(ListenerTlsTest, ReloadsOnTheExecutorAndNotifiesObservers) {
  ASSERT_TRUE(open());
  std::vector<std::string> reloaded;
  tls_->observe([&](const std::string& listener) { reloaded.push_back(listener); });
  EXPECT_EQ(objection_to(second_), "");
  const metadata::Image image = image_with({{"ssl.keystore.location", "/new"}});
  tls_->on_image(image);
  EXPECT_TRUE(serves(first_));
  io_.run_ready();
  EXPECT_TRUE(serves(second_));

  key_store("/new", first_);
  tls_->on_image(image);
  EXPECT_EQ(io_.run_ready(), 0U);
  for (int round = 0; round < 2; ++round) {
    tls_->reload();
    io_.run_ready();
  }
  EXPECT_TRUE(serves(first_));
  EXPECT_THAT(reloaded, ::testing::ElementsAre("TLS", "TLS"));
}

TEST_F(ListenerTlsTest, ABadStoreKeepsTheOldOneAndBlocksNoOtherSetting) {
  ASSERT_TRUE(open());
  write("/static", "broken");
  EXPECT_EQ(objection({{"max.connections", "5"}}), "");
  tls_->reload();
  io_.run_ready();
  EXPECT_TRUE(serves(first_));
  EXPECT_TRUE(logger_.contains("listener TLS keeps its TLS certificates"));
}

TEST_F(ListenerTlsTest, RejectsCertificatesThatClientsWouldNotAccept) {
  ASSERT_TRUE(open());
  const std::string names = "DNS:localhost,IP:127.0.0.1,IP:::1";
  const TestCertificate fewer_names = ca_.issue({.subject = {{"CN", "broker"}}, .alternative_names = "DNS:localhost"});
  EXPECT_THAT(objection({{"ssl.keystore.location", "/missing"}}), HasSubstr("/missing: the file does not exist"));
  EXPECT_THAT(objection_to(ca_.issue_server("other")), HasSubstr("from CN=broker to CN=other"));
  EXPECT_THAT(objection_to(fewer_names), HasSubstr("lacks the alternative name IP:127.0.0.1"));
  EXPECT_THAT(objection_to(ca_.issue({.subject = {{"CN", "broker"}}, .alternative_names = names, .last_day = -1})),
              HasSubstr("expired on"));
  EXPECT_EQ(objection_to(ca_.issue({.subject = {{"CN", "BROKER"}}, .alternative_names = names + ",DNS:more"})), "");
  EXPECT_EQ(objection_to(TestCertificate::authority("Other CA").issue_server()), "");
  config_.given["ssl.allow.dn.changes"] = "true";
  EXPECT_EQ(objection_to(ca_.issue_server("other")), "");
  config_.given["ssl.allow.san.changes"] = "true";
  EXPECT_EQ(objection_to(fewer_names), "");
}

TEST_F(ListenerTlsTest, TheInterBrokerListenerMustTrustItself) {
  config_.is_cluster_member = true;
  config_.inter_broker_listener_name = "TLS";
  config_.controller_listener.protocol = "SASL_SSL";
  ASSERT_TRUE(open());
  EXPECT_NE(tls_->client_context("TLS"), nullptr);
  EXPECT_NE(tls_->client_context("CONTROLLER"), nullptr);
  const TestCertificate other = TestCertificate::authority("Other CA");
  EXPECT_EQ(objection_to(second_), "");
  EXPECT_THAT(objection_to(other.issue_server()), HasSubstr("inter-broker listener TLS"));
  // Brokers that still have the old stores could not connect.
  EXPECT_NE(objection({{"ssl.keystore.location", "/new"},
                       {"ssl.truststore.location", write("/other", other.certificate_pem())}}),
            "");
  config_.given["ssl.keystore.location"] = "/new";
  EXPECT_FALSE(open());
}

TEST_F(ListenerTlsTest, ABrokenDynamicStoreFallsBackButKeepsClientAuthentication) {
  const metadata::Image image = image_with({{"ssl.keystore.location", "/missing"}, {"ssl.client.auth", "required"}});
  ASSERT_TRUE(open(&image));
  EXPECT_TRUE(serves(first_));
  EXPECT_FALSE(admits_anonymous_clients());
  EXPECT_TRUE(logger_.contains("uses the key store of the static configuration"));

  // A cluster member gets its metadata later, and not all at once.
  ASSERT_TRUE(open(nullptr));
  tls_->on_image({});
  io_.run_ready();
  EXPECT_TRUE(admits_anonymous_clients());
  tls_->on_image(image);
  tls_->finish_reload();
  EXPECT_FALSE(admits_anonymous_clients());
}

TEST_F(ListenerTlsTest, AWorkingDynamicStoreNeedsNoStaticOne) {
  ASSERT_TRUE(fs_.remove_file("/static"));
  EXPECT_FALSE(open());
  const metadata::Image image = image_with({{"ssl.keystore.location", key_store("/new", second_)}});
  ASSERT_TRUE(open(&image));
  EXPECT_TRUE(serves(second_));
}

TEST_F(ListenerTlsTest, WarnsWhenTheExpiryComesNear) {
  ASSERT_TRUE(open());
  EXPECT_THAT(logger_.lines(), ::testing::IsEmpty());
  clock_.advance({std::int64_t{340} * 86'400'000});
  io_.run_ready();
  EXPECT_TRUE(logger_.contains("key store of listener TLS: the certificate CN=broker expires on"));
}

TEST_F(ListenerTlsTest, AQueuedReloadMayOutliveTheObject) {
  ASSERT_TRUE(open());
  key_store("/static", second_);
  tls_->reload();
  tls_.reset();
  io_.run_ready();
  EXPECT_THAT(logger_.lines(), ::testing::IsEmpty());
}

}  // namespace
}  // namespace cordwood::broker::listener_tls_test
