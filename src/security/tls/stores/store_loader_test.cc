// Files from keytool and `openssl pkcs12 -legacy` are covered by tests/scenarios/test_security_keys.py.
#include "security/tls/stores/store_loader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "io/memory_file_system.h"
#include "security/tls/stores/jks.h"
#include "security/tls/stores/password_encryption.h"
#include "security/tls/stores/pkcs12.h"
#include "security/tls/stores/stores_testing.h"

namespace cordwood::security::store_loader_test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using Properties = std::map<std::string, std::string>;

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  for (std::size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
  }
  return text;
}

class StoreLoader : public ::testing::Test {
 protected:
  void write(const std::string& path, const std::string& content) {
    ASSERT_TRUE(io::write_file_atomically(fs_, path, as_bytes(content)));
  }

  static Settings settings_of(const Properties& properties) {
    Settings settings;
    for (const auto& [key, value] : properties) settings.set(key, value);
    return settings;
  }

  static std::string subjects(const std::vector<Certificate>& certificates) {
    std::string text;
    for (const Certificate& certificate : certificates) text += CertificateInfo::of(*certificate).subject + ";";
    return text;
  }

  // These return the subjects in the store, or the error.
  std::string keys(const Properties& properties) {
    const auto entries = load_key_store(settings_of(properties), fs_);
    if (!entries) return entries.error().what;
    std::string text;
    for (const KeyEntry& entry : *entries) text += subjects(entry.chain);
    return text;
  }
  std::string keys_in(const std::string& content, Properties properties) {
    write("/store", content);
    properties["ssl.keystore.location"] = "/store";
    return keys(properties);
  }
  std::string pem_keys_in(const std::string& content) { return keys_in(content, {{"ssl.keystore.type", "PEM"}}); }
  std::string binary_keys_in(const std::string& content) {
    return keys_in(content, {{"ssl.keystore.password", password_}});
  }
  std::string trusted_in(const std::string& content, Properties properties = {}) {
    write("/store", content);
    properties["ssl.truststore.location"] = "/store";
    const auto store = load_trust_store(settings_of(properties), fs_);
    return store ? subjects(store->certificates) + store->why_empty : store.error().what;
  }

  io::MemFileSystem fs_;
  const std::string password_ = random_test_password();
  const TestCertificate root_ = TestCertificate::authority("root");
  const TestCertificate middle_ = root_.issue({.subject = {{"CN", "middle"}}, .is_authority = true});
  const TestCertificate leaf_ = middle_.issue_server("leaf");
  const std::string pem_ = leaf_.key_pem() + leaf_.chain_pem();
  const std::string chain_ = "CN=leaf;CN=middle;";
};

TEST_F(StoreLoader, PemBlocksMayComeInAnyOrder) {
  EXPECT_EQ(pem_keys_in(pem_), chain_);
  EXPECT_EQ(pem_keys_in(root_.certificate_pem() + middle_.certificate_pem() + leaf_.key_pem() + leaf_.chain_pem()),
            chain_ + "CN=root;");
}

TEST_F(StoreLoader, PemIsReadAsPeopleSaveIt) {
  std::string utf16 = "\xFF\xFE";
  for (const char c : pem_) utf16 += {c, '\0'};
  const std::string attributes = "Bag Attributes\n    localKeyID: 01 00\nsubject=CN = leaf\n-----BEGIN";
  for (const std::string& text :
       {"\xEF\xBB\xBF" + pem_, utf16, replaced(pem_, "\n", "\r\n"), replaced(pem_, "\n", "\r"),
        replaced(pem_, "\n", "  \n\n\t"), replaced(pem_, "\n", "\xC2\xA0\n"), replaced(pem_, "\n", ""),
        replaced(pem_, "-----BEGIN", attributes), "```\n" + pem_ + "```\n\x1A"}) {
    EXPECT_EQ(pem_keys_in(text), chain_);
  }
}

TEST_F(StoreLoader, InlinePemNeedsNoLineEnds) {
  for (const char* line_end : {"\n", " ", "\\n", " \\\n"}) {
    EXPECT_EQ(keys({{"ssl.keystore.type", "PEM"},
                    {"ssl.keystore.key", replaced(leaf_.key_pem(), "\n", line_end)},
                    {"ssl.keystore.certificate.chain", replaced(leaf_.chain_pem(), "\n", line_end)}}),
              chain_);
  }
}

TEST_F(StoreLoader, PemKeysMayBeEncryptedOrTraditional) {
  const std::string triple_des = TestCertificate::written([&](BIO* out) {
    return PEM_write_bio_PKCS8PrivateKey_nid(out, leaf_.key(), NID_pbe_WithSHA1And3_Key_TripleDES_CBC, password_.data(),
                                             static_cast<int>(password_.size()), nullptr, nullptr);
  });
  for (const std::string& key : {leaf_.key_pem(password_), triple_des}) {
    const std::string text = key + leaf_.chain_pem();
    EXPECT_EQ(keys_in(text, {{"ssl.keystore.type", "PEM"}, {"ssl.key.password", password_}}), chain_);
    EXPECT_THAT(pem_keys_in(text), HasSubstr("check ssl.key.password"));
  }
  const std::string traditional = TestCertificate::written([&](BIO* out) {
    return PEM_write_bio_PrivateKey_traditional(out, leaf_.key(), nullptr, nullptr, 0, nullptr, nullptr);
  });
  EXPECT_EQ(pem_keys_in(traditional + leaf_.chain_pem()), chain_);
}

TEST_F(StoreLoader, BadPemNamesTheCause) {
  EXPECT_EQ(pem_keys_in(root_.key_pem() + leaf_.chain_pem()),
            "ssl.keystore.location: cannot use /store: the private key does not match its certificate");
  EXPECT_THAT(pem_keys_in(leaf_.chain_pem()), HasSubstr("no private key; its first block is of type CERTIFICATE"));
  EXPECT_THAT(pem_keys_in(leaf_.key_pem()), HasSubstr("no certificate"));
  EXPECT_THAT(pem_keys_in(pem_ + root_.key_pem()), HasSubstr("is a second key"));
  EXPECT_THAT(pem_keys_in("\n\n" + pem_.substr(0, 100)), HasSubstr("line 3: the PRIVATE KEY has no END line"));
  EXPECT_THAT(pem_keys_in(pem_.substr(0, 100) + leaf_.chain_pem()), HasSubstr("has no END line"));
  EXPECT_THAT(pem_keys_in(replaced(pem_, "\nMI", "\n?I")), HasSubstr("not Base64"));
  EXPECT_THAT(pem_keys_in(replaced(pem_, "CERTIFICATE-----\nMI", "CERTIFICATE-----\nAA")), HasSubstr("is corrupt"));
}

TEST_F(StoreLoader, AFileOfAnotherKindIsNamed) {
  const std::string pkcs12 = test_pkcs12(password_.c_str(), &leaf_, {});
  const std::string der = TestCertificate::written([&](BIO* out) { return i2d_X509_bio(out, root_.certificate()); });
  EXPECT_THAT(binary_keys_in(pem_), HasSubstr("set ssl.keystore.type=PEM"));
  EXPECT_THAT(pem_keys_in(pkcs12), HasSubstr("set ssl.keystore.type=PKCS12"));
  EXPECT_THAT(pem_keys_in(test_jks(password_, {})), HasSubstr("set ssl.keystore.type=JKS"));
  EXPECT_THAT(binary_keys_in(to_base64(as_bytes(pkcs12)) + "\n"), HasSubstr("Base64-encoded"));
  EXPECT_THAT(pem_keys_in(to_base64(as_bytes(pem_))), HasSubstr("Base64-encoded"));
  EXPECT_THAT(trusted_in(der), HasSubstr("certificate in DER format"));
  EXPECT_THAT(binary_keys_in("\xCE\xCE\xCE\xCE...."), HasSubstr("JCEKS"));
  EXPECT_THAT(binary_keys_in("hello"), HasSubstr("not a JKS or PKCS12 file"));
  EXPECT_THAT(binary_keys_in(""), HasSubstr("the file is empty"));
  EXPECT_THAT(binary_keys_in(std::string(kMaxStoreSize.value + 1, 'x')), HasSubstr("larger than 4 MiB"));
  ASSERT_TRUE(fs_.create_directories("/folder"));
  EXPECT_THAT(keys({{"ssl.keystore.location", "/folder"}}), HasSubstr("/folder: it is a directory"));
  EXPECT_THAT(keys({{"ssl.keystore.location", "/none"}}), HasSubstr("/none: the file does not exist"));
  EXPECT_THAT(keys({{"ssl.keystore.location", pem_}}), AllOf(HasSubstr("not its content"), Not(HasSubstr("MI"))));
}

TEST_F(StoreLoader, ContradictorySettingsAreRejected) {
  EXPECT_THAT(keys_in(pem_, {{"ssl.keystore.type", "PEM"}, {"ssl.keystore.password", password_}}),
              AllOf(HasSubstr("a PEM store has no password"), Not(HasSubstr(password_))));
  EXPECT_THAT(keys({{"ssl.keystore.password", password_}}), HasSubstr("ssl.keystore.location is not set"));
  EXPECT_THAT(keys_in(test_jks(password_, {}), {}), HasSubstr("ssl.keystore.password is not set"));
  EXPECT_THAT(keys({{"ssl.keystore.key", pem_}, {"ssl.keystore.certificate.chain", pem_}}), HasSubstr("type=PEM"));
  EXPECT_THAT(keys({{"ssl.keystore.type", "PEM"}, {"ssl.keystore.key", pem_}}), HasSubstr("chain is not set"));
  EXPECT_THAT(keys_in(pem_, {{"ssl.keystore.type", "PKCS11"}}), HasSubstr("\"PKCS11\" is not supported"));
  EXPECT_THAT(trusted_in(pem_, {{"ssl.truststore.type", "PEM"}, {"ssl.truststore.certificates", pem_}}),
              HasSubstr("remove one of them"));
  // An empty location must not fall back to the system's authorities.
  EXPECT_FALSE(load_trust_store(settings_of({{"ssl.truststore.location", ""}}), fs_));
}

TEST_F(StoreLoader, JksKeysMayHaveTheirOwnPassword) {
  const std::string key_password = random_test_password();
  const std::string jks = test_jks(password_, {{"ca", root_, ""}, {"key", leaf_, key_password}});
  EXPECT_EQ(keys_in(jks, {{"ssl.keystore.type", "PKCS12"},
                          {"ssl.keystore.password", password_},
                          {"ssl.key.password", key_password}}),
            "CN=leaf;");
  EXPECT_THAT(binary_keys_in(jks), HasSubstr("check ssl.key.password"));
  EXPECT_THAT(keys_in(jks, {{"ssl.keystore.password", key_password}}), HasSubstr("the store password is wrong"));
  EXPECT_EQ(trusted_in(jks), "CN=root;CN=leaf;");
  EXPECT_THAT(trusted_in(jks, {{"ssl.truststore.password", key_password}}), HasSubstr("the store password is wrong"));
}

TEST_F(StoreLoader, SeveralKeysComeInJavasOrder) {
  std::vector<TestJksEntry> entries;
  for (const std::string n : {"0", "1", "2", "3"}) entries.push_back({"key" + n, root_.issue_server(n), password_});
  EXPECT_THAT(binary_keys_in(test_jks(password_, entries)), ::testing::StartsWith("CN=1;"));
}

TEST_F(StoreLoader, Pkcs12GivesTheKeyWithItsChain) {
  for (const int scheme : {0, NID_pbe_WithSHA1And3_Key_TripleDES_CBC, -1}) {
    EXPECT_EQ(binary_keys_in(test_pkcs12(password_.c_str(), &leaf_, {root_, middle_}, scheme)), chain_ + "CN=root;");
  }
  for (const char* empty : {"", static_cast<const char*>(nullptr)}) {
    EXPECT_EQ(keys_in(test_pkcs12(empty, &leaf_, {middle_}), {{"ssl.keystore.password", ""}}), chain_);
  }
  EXPECT_THAT(binary_keys_in(test_pkcs12("", &leaf_, {})), HasSubstr("the store password is wrong"));
}

TEST_F(StoreLoader, Pkcs12TrustsOnlyWhatJavaTrusts) {
  const Properties with_password = {{"ssl.truststore.password", password_}};
  const std::string with_key = test_pkcs12(password_.c_str(), &leaf_, {middle_});
  EXPECT_EQ(trusted_in(with_key, with_password), "CN=leaf;");
  EXPECT_EQ(trusted_in(with_key), "its certificates are encrypted, and ssl.truststore.password is not set");
  EXPECT_THAT(trusted_in(test_pkcs12(password_.c_str(), nullptr, {root_}), with_password),
              ::testing::StartsWith("its certificates lack Java's trust attribute"));
}

TEST_F(StoreLoader, EveryTruncationIsAnError) {
  const std::string jks = test_jks(password_, {{"key", leaf_, password_}});
  const std::string pkcs12 = test_pkcs12(password_.c_str(), &leaf_, {});
  for (std::size_t size = 0; size < jks.size(); ++size) EXPECT_FALSE(read_jks(as_bytes(jks).first(size), {})) << size;
  for (std::size_t size = 0; size < pkcs12.size(); ++size) {
    EXPECT_FALSE(read_pkcs12(as_bytes(pkcs12).first(size), {password_, password_})) << size;
  }
}

TEST_F(StoreLoader, IterationsAreBoundedBeforeTheyRun) {
  const OpenSslObject<X509_ALGOR, X509_ALGOR_free> modern(PKCS5_pbe2_set(EVP_aes_256_cbc(), INT32_MAX, nullptr, 0));
  const OpenSslObject<X509_ALGOR, X509_ALGOR_free> legacy(
      PKCS5_pbe_set(NID_pbe_WithSHA1And40BitRC2_CBC, INT32_MAX, nullptr, 0));
  for (const X509_ALGOR* algorithm : {modern.get(), legacy.get()}) {
    IterationBudget budget;
    EXPECT_EQ(decrypt_with_password(*algorithm, ByteVector(16), "", budget).error().code, Errc::limit);
  }
}

TEST_F(StoreLoader, TheSystemBundleIsFoundOnOtherDistributions) {
  unsetenv("SSL_CERT_FILE");
  EXPECT_THAT(load_trust_store({}, fs_)->why_empty, HasSubstr("this system has none"));
  ASSERT_TRUE(fs_.create_directories("/etc/pki/tls/certs"));
  write("/etc/pki/tls/certs/ca-bundle.crt", "# Test CA\n" + root_.certificate_pem());
  EXPECT_EQ(subjects(load_trust_store({}, fs_)->certificates), "CN=root;");
}

}  // namespace
}  // namespace cordwood::security::store_loader_test
