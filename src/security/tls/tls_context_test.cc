// The outcomes are those of Kafka 4.4.0's DefaultSslEngineFactory on Java 17.
#include "security/tls/tls_context.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "io/memory_file_system.h"
#include "security/java_options.h"
#include "security/tls/host_name.h"
#include "security/tls/keys_testing.h"
#include "security/tls/stores/stores_testing.h"

namespace cordwood::security::tls_context_test {
namespace {

using ::testing::HasSubstr;

Settings with(Settings settings, const std::map<std::string, std::string>& changes) {
  for (const auto& [key, value] : changes) settings.set(key, value);
  return settings;
}

Settings with_java(Settings settings, const std::string& options) {
  add_java_variables(settings, {{"KAFKA_OPTS", options}});
  return settings;
}

Settings trusting(const TestCertificate& anchor) {
  Settings settings;
  anchor.set_as_trust_store(settings);
  return settings;
}

// A handshake in memory. The client's context is gone before it starts, as it may be after a reload.
struct Handshake {
  Handshake(const Settings& client_settings, const Settings& server_settings, const std::string& host = "localhost")
      : context(test_server_context(server_settings)),
        client(test_client_context(client_settings)->connect(host).value()),
        server(context->accept().value()) {
    BIO* client_end = nullptr;
    BIO* server_end = nullptr;
    BIO_new_bio_pair(&client_end, 0, &server_end, 0);
    SSL_set_bio(client.get(), client_end, client_end);
    SSL_set_bio(server.get(), server_end, server_end);
    for (int round = 0; round < 4; ++round) {
      step(*client, client_error);
      step(*server, server_error);
    }
  }

  // Reading, unlike SSL_do_handshake(), also receives an alert that comes after a TLS 1.3 client has finished.
  static void step(SSL& session, std::string& error) {
    char byte = 0;
    if (error.empty() && SSL_get_error(&session, SSL_read(&session, &byte, 1)) != SSL_ERROR_WANT_READ) {
      error = describe_tls_failure(session);
    }
    EXPECT_EQ(ERR_peek_error(), 0U);
  }

  bool ok() const { return client_error.empty() && server_error.empty() && SSL_is_init_finished(server.get()) == 1; }
  std::string version() const { return ok() ? SSL_get_version(server.get()) : server_error; }
  std::string cipher() const {
    return ok() ? SSL_CIPHER_standard_name(SSL_get_current_cipher(server.get())) : server_error;
  }
  std::string principal() const {
    if (!ok()) return server_error;
    const Result<std::string> name = context->principal(*server);
    return name ? *name : name.error().what;
  }

  std::shared_ptr<const TlsContext> context;
  SslSession client;
  SslSession server;
  std::string client_error;
  std::string server_error;
};

class TlsContexts : public ::testing::Test {
 protected:
  // Returns the client's error.
  std::string verdict(const TestCertificate& server, const TestCertificate& anchor) const {
    return Handshake(trusting(anchor), keys_.settings_of(server)).client_error;
  }
  std::string server_error(const std::map<std::string, std::string>& changes) {
    const auto context = TlsContext::for_server(with(server_, changes), {fs_, clock_, logger_});
    return context ? "" : context.error().what;
  }

  const TestKeys keys_;
  const TestCertificate& ca_ = keys_.authority;
  const Settings client_ = keys_.client_settings();
  const Settings server_ = keys_.server_settings();
  io::MemFileSystem fs_;
  SystemClock clock_;
  MemoryLogger logger_;
};

TEST_F(TlsContexts, NegotiatesTheEnabledVersions) {
  const std::map<std::string, std::string> only12 = {{"ssl.enabled.protocols", "TLSv1.1, TLSv1.2"}};
  const std::map<std::string, std::string> protocol12 = {{"ssl.protocol", "TLSv1.2"}};
  EXPECT_EQ(Handshake(client_, server_).version(), "TLSv1.3");
  EXPECT_EQ(Handshake(client_, with(server_, only12)).version(), "TLSv1.2");
  EXPECT_EQ(Handshake(with(client_, protocol12), server_).version(), "TLSv1.2");
  EXPECT_EQ(Handshake(client_, with(server_, protocol12)).version(), "TLSv1.3");
  const Handshake mismatch(with(client_, only12), with(server_, {{"ssl.enabled.protocols", "TLSv1.3"}}));
  EXPECT_THAT(mismatch.client_error, HasSubstr("ssl.enabled.protocols"));
  EXPECT_THAT(mismatch.server_error, HasSubstr("ssl.enabled.protocols"));
}

TEST_F(TlsContexts, TheServersOrderOfCipherSuitesDecides) {
  const auto suites = [](const Settings& settings, const std::string& list) {
    return with(settings, {{"ssl.cipher.suites", list}});
  };
  const Settings client = suites(client_, "TLS_AES_256_GCM_SHA384,TLS_AES_128_GCM_SHA256");
  EXPECT_EQ(Handshake(client, server_).cipher(), "TLS_AES_128_GCM_SHA256");
  EXPECT_EQ(Handshake(client_, suites(server_, "TLS_AES_256_GCM_SHA384,TLS_AES_128_GCM_SHA256")).cipher(),
            "TLS_AES_256_GCM_SHA384");
  // Without a suite of TLS 1.3, that version is disabled.
  const std::string older = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384";
  EXPECT_EQ(Handshake(client_, suites(server_, older + ",SSL_RSA_WITH_3DES_EDE_CBC_SHA")).cipher(), older);
  EXPECT_THAT(Handshake(client, suites(server_, "TLS_CHACHA20_POLY1305_SHA256")).cipher(),
              HasSubstr("no cipher suite"));
}

TEST_F(TlsContexts, RejectsSettingsThatItCannotHonour) {
  for (const auto& [key, value] :
       std::multimap<std::string, std::string>{{"ssl.enabled.protocols", "TLSv1.1"},
                                               {"ssl.enabled.protocols", "TLS1.2"},
                                               {"ssl.protocol", "DTLS"},
                                               {"ssl.cipher.suites", "ECDHE-RSA-AES128-GCM-SHA256"},
                                               {"ssl.cipher.suites", "TLS_RSA_WITH_NULL_SHA256"},
                                               {"ssl.client.auth", "true"},
                                               {"ssl.provider", "BCJSSE"},
                                               {"ssl.engine.factory.class", "com.example.Factory"},
                                               {"ssl.trustmanager.algorithm", "Spiffe"},
                                               {"ssl.principal.mapping.rules", "RULE:x"}}) {
    EXPECT_THAT(server_error({{key, value}}), ::testing::StartsWith(key + ": ")) << value;
  }
  EXPECT_FALSE(
      TlsContext::for_client(with(client_, {{"ssl.endpoint.identification.algorithm", "no"}}), {fs_, clock_, logger_}));
}

TEST_F(TlsContexts, ACertificateSignedWithSha1IsRejected) {
  const TestCertificate weak = ca_.issue_server();
  ASSERT_GT(X509_sign(weak.certificate(), ca_.key(), EVP_sha1()), 0);
  EXPECT_THAT(
      server_error({{"ssl.keystore.key", weak.key_pem()}, {"ssl.keystore.certificate.chain", weak.chain_pem()}}),
      HasSubstr("CN=broker in the key store: its chain is signed with SHA-1"));
}

TEST_F(TlsContexts, ClientCertificates) {
  const TestCertificate other = TestCertificate::authority("Other CA");
  const TestCertificate impostor = TestCertificate::authority();  // has the name of the trusted one
  const TestCertificate expired = ca_.issue({.subject = {{"CN", "old"}}, .last_day = -1});
  for (const char* version : {"TLSv1.2", "TLSv1.3"}) {
    const auto connect = [&](const Settings& client, const std::string& client_auth) {
      return Handshake(client, with(keys_.server_settings(client_auth), {{"ssl.enabled.protocols", version}}));
    };
    EXPECT_EQ(connect(client_, "none").principal(), "User:ANONYMOUS");
    EXPECT_EQ(connect(trusting(ca_), "requested").principal(), "User:ANONYMOUS");
    EXPECT_EQ(connect(keys_.settings_of(other.issue_client("x")), "requested").principal(), "User:ANONYMOUS");
    const Handshake anonymous = connect(trusting(ca_), "required");
    EXPECT_THAT(anonymous.server_error, HasSubstr("sent no certificate"));
    EXPECT_THAT(anonymous.client_error, HasSubstr("set ssl.keystore.location"));
    for (const char* client_auth : {"requested", "required"}) {
      EXPECT_EQ(connect(client_, client_auth).principal(), "User:CN=alice");
      const Handshake late = connect(keys_.settings_of(expired), client_auth);
      EXPECT_EQ(late.server_error, "the certificate CN=old has expired");
      EXPECT_THAT(late.client_error, HasSubstr("certificate unknown"));
      EXPECT_THAT(connect(keys_.settings_of(impostor.issue_client("alice")), client_auth).server_error,
                  HasSubstr("CN=alice is not trusted"));
    }
  }
}

TEST_F(TlsContexts, MapsThePrincipal) {
  const auto principal = [&](const std::string& rules) {
    return Handshake(client_, with(keys_.server_settings("required"), {{"ssl.principal.mapping.rules", rules}}))
        .principal();
  };
  EXPECT_EQ(principal("RULE:^CN=(.*)$/$1/U"), "User:ALICE");
  EXPECT_THAT(principal("RULE:^O=(.*)$/$1/"), HasSubstr("no rule"));
}

TEST_F(TlsContexts, AnyTrustedCertificateIsAnAnchor) {
  const TestCertificate middle = ca_.issue({.subject = {{"CN", "middle"}}, .is_authority = true});
  const TestCertificate leaf = middle.issue_server();
  EXPECT_EQ(verdict(leaf, ca_), "");
  EXPECT_EQ(verdict(leaf, middle), "");
  EXPECT_EQ(verdict(leaf, leaf), "");
  EXPECT_THAT(verdict(keys_.server, middle), HasSubstr("its issuer CN=Test CA is not in ssl.truststore.certificates"));
  EXPECT_NE(verdict(middle.issue_server(), leaf), "");
  // A certificate that is no authority cannot issue others, even if it is trusted itself.
  EXPECT_NE(verdict(keys_.client.issue_server(), keys_.client), "");
  EXPECT_NE(verdict(keys_.client.issue_server(), ca_), "");
}

TEST_F(TlsContexts, TheSignatureDecidesAmongIssuersWithOneName) {
  const TestCertificate renewed = TestCertificate::authority();
  const TestCertificate impostor = TestCertificate::authority();
  const TestCertificateOptions middle{.subject = {{"CN", "middle"}}, .is_authority = true};
  for (const std::string& both :
       {ca_.certificate_pem() + renewed.certificate_pem(), renewed.certificate_pem() + ca_.certificate_pem()}) {
    const auto principal = [&](const TestCertificate& client) {
      const Settings server = with(keys_.server_settings("required"), {{"ssl.truststore.certificates", both}});
      return Handshake(keys_.settings_of(client), server).principal();
    };
    for (const TestCertificate& issuer : {ca_, renewed}) {
      EXPECT_EQ(principal(issuer.issue_client("a")), "User:CN=a");
      EXPECT_EQ(principal(issuer.issue(middle).issue_client("a")), "User:CN=a");
      EXPECT_EQ(principal(issuer.issue_client("Test CA")), "User:CN=Test CA");
      // Every other check still applies.
      EXPECT_THAT(principal(issuer.issue({.last_day = -1})), HasSubstr("has expired"));
      EXPECT_THAT(principal(issuer.issue({.extended_key_usage = "serverAuth"})), HasSubstr("key usage"));
      EXPECT_THAT(principal(issuer.issue_client("a").issue_client("b")), testing::StartsWith("the certificate"));
      const TestCertificate expired = issuer.issue({.subject = {{"CN", "old"}}, .is_authority = true, .last_day = -1});
      EXPECT_THAT(principal(expired.issue_client("a")), HasSubstr("CN=old has expired"));
    }
    EXPECT_THAT(principal(impostor.issue_client("a")), HasSubstr("is not trusted"));
    EXPECT_THAT(principal(impostor.issue(middle).issue_client("a")), HasSubstr("is not trusted"));
    EXPECT_THAT(principal(impostor), HasSubstr("is not trusted"));
  }
}

TEST_F(TlsContexts, ACertificateMayHaveTheSubjectOfItsIssuer) {
  EXPECT_EQ(verdict(ca_.issue_server("Test CA"), ca_), "");
  EXPECT_NE(verdict(TestCertificate::authority().issue_server("Test CA"), ca_), "");
  const TestCertificate successor = ca_.issue({.subject = {{"CN", "Test CA"}}, .is_authority = true});
  EXPECT_EQ(verdict(successor.issue_server(), ca_), "");
  const TestCertificate weak = ca_.issue_server("Test CA");
  ASSERT_GT(X509_sign(weak.certificate(), ca_.key(), EVP_sha1()), 0);
  EXPECT_THAT(Handshake(keys_.settings_of(weak), keys_.server_settings("required")).principal(), HasSubstr("too weak"));
}

TEST_F(TlsContexts, TheJvmsTrustStoreReplacesTheSystemsBundle) {
  const std::string password = random_test_password();
  ASSERT_TRUE(io::write_file_atomically(fs_, "/trusted", as_bytes(test_jks(password, {{"ca", ca_, ""}}))));
  const auto outcome = [&](const std::string& options, const Settings& own = {}) {
    const auto client = TlsContext::for_client(with_java(own, options), {fs_, clock_, logger_});
    if (!client) return client.error().what;
    const Result<void> done = TlsContext::try_handshake(**client, *keys_.server_context());
    return done ? "" : done.error().what;
  };
  const std::string store = "-Djavax.net.ssl.trustStore=/trusted ";
  EXPECT_EQ(outcome(store), "");
  EXPECT_EQ(outcome(store + "-Djavax.net.ssl.trustStoreType=jks -Djavax.net.ssl.trustStorePassword=" + password), "");
  EXPECT_THAT(outcome(store + "-Djavax.net.ssl.trustStorePassword=x"), HasSubstr("password"));
  EXPECT_THAT(outcome(store, trusting(TestCertificate::authority("Other"))), HasSubstr("is not trusted"));
  EXPECT_THAT(outcome("-Djavax.net.ssl.trustStore=/absent"), HasSubstr("trustStore (KAFKA_OPTS): cannot use /absent"));
  EXPECT_THAT(outcome("-Djavax.net.ssl.trustStoreType=PKCS11"), HasSubstr("is not supported"));
}

TEST_F(TlsContexts, JvmOptionsLimitTheHandshake) {
  const auto server = [&](const std::string& options) { return with_java(server_, options); };
  EXPECT_EQ(Handshake(client_, server("-Djdk.tls.server.protocols=TLSv1.2")).version(), "TLSv1.2");
  EXPECT_EQ(Handshake(client_, server("-Djdk.tls.client.protocols=TLSv1.2")).version(), "TLSv1.3");
  EXPECT_EQ(Handshake(client_, server("-Djdk.tls.server.cipherSuites=TLS_AES_256_GCM_SHA384")).cipher(),
            "TLS_AES_256_GCM_SHA384");
  EXPECT_EQ(
      Handshake(client_, server("-Djdk.tls.disabledAlgorithms=TLSv1.3,GCM,ChaCha20-Poly1305,AES_128_CBC")).cipher(),
      "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA384");
  const Settings narrow = server("-Djdk.tls.namedGroups=ffdhe2048,x448");
  EXPECT_TRUE(Handshake(client_, narrow).ok());
  EXPECT_FALSE(Handshake(with_java(client_, "-Djdk.tls.disabledAlgorithms=X448"), narrow).ok());
  EXPECT_TRUE(
      Handshake(with_java(client_, "-Djdk.tls.client.SignatureSchemes=x,ecdsa_secp256r1_sha256"), server_).ok());
  EXPECT_FALSE(Handshake(with_java(client_, "-Djdk.tls.client.SignatureSchemes=ed25519"), server_).ok());
  EXPECT_THAT(
      Handshake(with_java(client_, "-Djdk.certpath.disabledAlgorithms='EC keySize < 257'"), server_).client_error,
      HasSubstr("has a key of 256 bits"));
}

TEST_F(TlsContexts, AJvmOptionThatCannotBeHonouredIsAnError) {
  const auto error_with = [&](const std::string& options, const std::string& file = "") {
    EXPECT_TRUE(io::write_file_atomically(fs_, "/security", as_bytes(file)));
    const auto context =
        TlsContext::for_server(with_java(keys_.server_settings("required"), options), {fs_, clock_, logger_});
    return context ? "" : context.error().what;
  };
  for (const std::string key :
       {"-Dcom.sun.net.ssl.checkRevocation", "-Dcom.sun.security.enableCRLDP", "-Dcom.redhat.fips"}) {
    EXPECT_THAT(error_with(key + "=TRUE"), testing::StartsWith(key + " (KAFKA_OPTS): "));
    EXPECT_EQ(error_with(key + "=false"), "");
  }
  for (const char* option :
       {"@options", "-XX:VMOptionsFile=a", "-Djdk.tls.allowLegacyMasterSecret=false", "-Djdk.tls.namedGroups=ffdhe2048",
        "-Djdk.tls.server.SignatureSchemes=x", "-Djava.security.properties=/absent"}) {
    EXPECT_THAT(error_with(option), HasSubstr("KAFKA_OPTS")) << option;
  }
  const std::string option = "-Djava.security.properties==file:/security";
  for (const char* line : {"ocsp.enable=true", "jdk.tls.disabledAlgorithms=SSLv3, RSA", "include other",
                           "jdk.certpath.disabledAlgorithms=SHA256", "security.provider.1=BouncyCastleFipsProvider"}) {
    EXPECT_THAT(error_with(option, line), HasSubstr("(/security line 1)")) << line;
  }
  EXPECT_EQ(error_with(option,
                       "networkaddress.cache.ttl=5\n"
                       "jdk.disabled.namedCurves=secp112r1, secp256k1, X9.62 c2tnb191v1\n"
                       "jdk.certpath.disabledAlgorithms=MD2, SHA1 jdkCA & usage TLSServer, DSA, RSA keySize < 2048\n"
                       "jdk.tls.disabledAlgorithms=SSLv3, TLSv1.1, RC4, DES, MD5withRSA, DH keySize < 2048, \\\n"
                       "  3DES_EDE_CBC, anon, NULL, ECDH, TLS_RSA_*, include jdk.disabled.namedCurves"),
            "");
  // A listener that asks for no certificate has none to check.
  EXPECT_TRUE(TlsContext::for_server(with_java(server_, "-Docsp.enable=true"), {fs_, clock_, logger_}));
}

TEST_F(TlsContexts, DatesAreCheckedBelowTheAnchor) {
  const TestCertificateOptions expired_authority{.subject = {{"CN", "old"}}, .is_authority = true, .last_day = -1};
  const TestCertificate root = TestCertificate::self_signed(expired_authority);
  const TestCertificate middle = ca_.issue(expired_authority);
  EXPECT_EQ(verdict(root.issue_server(), root), "");
  EXPECT_EQ(verdict(middle.issue_server(), middle), "");
  EXPECT_EQ(verdict(middle.issue_server(), ca_), "the certificate CN=old has expired");
  EXPECT_THAT(verdict(root.issue({.last_day = -1}), root), HasSubstr("has expired"));
  EXPECT_THAT(verdict(ca_.issue({.first_day = 2}), ca_), HasSubstr("is not valid yet"));
}

TEST_F(TlsContexts, OnlyThePeersOwnKeyUsageCounts) {
  EXPECT_THAT(verdict(ca_.issue({.extended_key_usage = "clientAuth"}), ca_), HasSubstr("key usage"));
  EXPECT_EQ(verdict(ca_.issue({.extended_key_usage = "anyExtendedKeyUsage"}), ca_), "");
  const TestCertificate middle =
      ca_.issue({.subject = {{"CN", "middle"}}, .is_authority = true, .extended_key_usage = "clientAuth"});
  EXPECT_EQ(verdict(middle.issue_server(), ca_), "");
}

TEST_F(TlsContexts, VerifiesTheHostAndSendsIt) {
  for (const char* host : {"LOCALHOST", "127.0.0.1", "0:0:0:0:0:0:0:1", "[::1]"}) {
    EXPECT_TRUE(Handshake(client_, server_, host).ok()) << host;
  }
  EXPECT_THAT(Handshake(client_, server_, "broker").client_error,
              HasSubstr("does not match the host broker; it is for DNS:localhost, IP:127.0.0.1, IP:::1"));
  EXPECT_FALSE(Handshake(trusting(keys_.server), server_, "127.0.0.2").ok());
  const Settings unverified = with(client_, {{"ssl.endpoint.identification.algorithm", ""}});
  EXPECT_STREQ(SSL_get_servername(Handshake(unverified, server_, "a.example.").server.get(), TLSEXT_NAMETYPE_host_name),
               "a.example");
  EXPECT_EQ(server_name_indication("127.0.0.1"), std::nullopt);
  EXPECT_EQ(server_name_indication("my_broker"), std::nullopt);
}

TEST_F(TlsContexts, HostNamesMatchAsInJava) {
  const auto matches = [&](const std::string& names, const std::string& host) {
    const TestCertificate server =
        ca_.issue({.subject = {{"CN", "first"}, {"CN", "10.0.0.1"}, {"CN", "last"}}, .alternative_names = names});
    return certificate_names_host(*server.certificate(), host);
  };
  EXPECT_TRUE(matches("DNS:*.kafka", "a.kafka"));
  EXPECT_TRUE(matches("DNS:b*r.kafka", "broker.kafka"));
  EXPECT_FALSE(matches("DNS:b*r.kafka", "brokers.kafka"));
  EXPECT_FALSE(matches("DNS:*.kafka", "b.a.kafka"));
  EXPECT_FALSE(matches("DNS:*.kafka", "kafka"));
  EXPECT_FALSE(matches("DNS:a.*.org", "a.b.org"));
  EXPECT_FALSE(matches("DNS:*", "a"));
  EXPECT_FALSE(matches("DNS:10.0.0.1", "10.0.0.1"));
  EXPECT_TRUE(matches("IP:10.0.0.2", "last"));
  EXPECT_FALSE(matches("DNS:a", "last"));
  EXPECT_FALSE(matches("", "first"));
  EXPECT_FALSE(matches("", "10.0.0.1"));
}

TEST_F(TlsContexts, SessionsCannotBeResumedOrRenegotiated) {
  EXPECT_EQ(SSL_SESSION_is_resumable(SSL_get_session(Handshake(client_, server_).client.get())), 0);
  Handshake older(with(client_, {{"ssl.protocol", "TLSv1.2"}}), server_);
  EXPECT_EQ(SSL_SESSION_is_resumable(SSL_get_session(older.client.get())), 0);
  EXPECT_EQ(SSL_renegotiate(older.server.get()), 0);
  ERR_clear_error();
}

TEST_F(TlsContexts, AServerWithoutAKeyStartsWithAWarning) {
  EXPECT_TRUE(TlsContext::for_server({}, {fs_, clock_, logger_}));
  EXPECT_TRUE(logger_.contains("ssl.keystore.location is not set, so every TLS handshake will fail"));
  EXPECT_THAT(Handshake(client_, {}).server_error, HasSubstr("no key store"));
}

TEST_F(TlsContexts, TriesAHandshakeInMemory) {
  const auto server = keys_.server_context("required");
  EXPECT_TRUE(TlsContext::try_handshake(**server->as_client(server_, {fs_, clock_, logger_}), *server));
  EXPECT_FALSE(TlsContext::try_handshake(*test_client_context(trusting(ca_)), *server));
}

TEST(CertificateInfo, WarnsBeforeAndAfterTheExpiry) {
  constexpr std::int64_t kDayMs = 86'400'000;
  CertificateInfo info{.subject = "CN=a\nb", .not_before = {kDayMs}, .not_after = {365 * kDayMs}};
  EXPECT_THAT(info.validity_warning({0}).value_or(""), HasSubstr("is not valid before 1970-01-02"));
  EXPECT_EQ(info.validity_warning({334 * kDayMs}), std::nullopt);
  EXPECT_EQ(info.validity_warning({336 * kDayMs}), "the certificate CN=a\\nb expires on 1971-01-01 00:00:00 UTC");
  EXPECT_THAT(info.validity_warning({366 * kDayMs}).value_or(""), HasSubstr("expired on"));
  info.not_after = {9 * kDayMs};
  EXPECT_EQ(info.validity_warning({6 * kDayMs}), std::nullopt);
  EXPECT_NE(info.validity_warning({8 * kDayMs}), std::nullopt);
}

}  // namespace
}  // namespace cordwood::security::tls_context_test
