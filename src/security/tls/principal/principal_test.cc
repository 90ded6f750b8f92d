// The expected values are those of Kafka 4.4.0's SslPrincipalMapper and of X500Principal.getName().
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "security/tls/openssl_objects.h"
#include "security/tls/principal/distinguished_name.h"
#include "security/tls/principal/principal_mapper.h"

namespace cordwood::security::principal_test {
namespace {

using ::testing::HasSubstr;

struct Attribute {
  int nid = NID_commonName;
  std::string value;
  int type = V_ASN1_UTF8STRING;
  bool joins_previous = false;
};

std::string printed(const std::vector<Attribute>& attributes) {
  const OpenSslObject<X509_NAME, X509_NAME_free> name(X509_NAME_new());
  for (const Attribute& attribute : attributes) {
    EXPECT_EQ(
        X509_NAME_add_entry_by_NID(name.get(), attribute.nid, attribute.type, openssl_input(as_bytes(attribute.value)),
                                   static_cast<int>(attribute.value.size()), -1, attribute.joins_previous ? -1 : 0),
        1);
  }
  return distinguished_name(*name);
}

std::string mapped(const std::string& rules, const std::string& subject) {
  const Result<PrincipalMapper> mapper = PrincipalMapper::parse(rules);
  if (!mapper) return "invalid: " + mapper.error().what;
  const Result<std::string> name = mapper->map(subject);
  return name ? *name : "no match";
}

TEST(DistinguishedName, ListsTheLastComponentFirst) {
  EXPECT_EQ(printed({{NID_countryName, "DE"}, {NID_organizationName, "Acme, Inc."}, {NID_commonName, "dave"}}),
            R"(CN=dave,O=Acme\, Inc.,C=DE)");
  EXPECT_EQ(
      printed({{NID_commonName, "a"}, {NID_organizationName, "b", V_ASN1_UTF8STRING, true}, {NID_commonName, "z"}}),
      "CN=z,CN=a+O=b");
  EXPECT_EQ(printed({}), "");
}

TEST(DistinguishedName, PrintsAttributesWithoutAKeywordInHex) {
  EXPECT_EQ(printed({{NID_domainComponent, "com", V_ASN1_IA5STRING},
                     {NID_userId, "u"},
                     {NID_streetAddress, "s"},
                     {NID_serialNumber, "12", V_ASN1_PRINTABLESTRING},
                     {NID_pkcs9_emailAddress, "a@b", V_ASN1_IA5STRING}}),
            "1.2.840.113549.1.9.1=#1603614062,2.5.4.5=#13023132,STREET=s,UID=u,DC=com");
  EXPECT_EQ(printed({{NID_commonName, "12", V_ASN1_NUMERICSTRING}}), "CN=#12023132");
  EXPECT_EQ(printed({{NID_commonName, std::string("\0\0\0M", 4), V_ASN1_UNIVERSALSTRING}}), "CN=#1c040000004d");
}

TEST(DistinguishedName, EscapesAsJavaDoes) {
  EXPECT_EQ(printed({{NID_commonName, R"( #a=b+c<d>;"e\,  )"}}), R"(CN=\ \#a\=b\+c\<d\>\;\"e\\\,\ \ )");
  EXPECT_EQ(printed({{NID_commonName, std::string("Müller\0\r", 9)}}), "CN=Müller\\00\\\r");
  EXPECT_EQ(printed({{NID_commonName, "  "}}), R"(CN=\ \ )");
  EXPECT_EQ(printed({{NID_commonName, ""}}), "CN=");
}

// Java 25 does so. Java 17 reads these bytes as UTF-8, which gives different names the same text.
TEST(DistinguishedName, DecodesOlderStringTypes) {
  EXPECT_EQ(printed({{NID_commonName, "M\xfc", V_ASN1_T61STRING}}), "CN=Mü");
  EXPECT_EQ(printed({{NID_commonName, std::string("\0M\0\xfc", 4), V_ASN1_BMPSTRING}}), "CN=Mü");
}

TEST(PrincipalMapper, TheFirstMatchingRuleDecides) {
  const std::string rules = "RULE:^CN=(.*?),OU=Services,.*$/$1-svc/L, \n RULE:^CN=(.*?),.*$/$1/U";
  EXPECT_EQ(mapped(rules, "CN=Bob,OU=Services,O=x"), "bob-svc");
  EXPECT_EQ(mapped(rules, "CN=Bob,O=x"), "BOB");
  EXPECT_EQ(mapped(rules, "CN=Bob"), "no match");
  EXPECT_EQ(mapped(rules + ",DEFAULT", "CN=Bob"), "CN=Bob");
  EXPECT_EQ(mapped(" , DEFAULT ,, ", "CN=a"), "CN=a");
  EXPECT_EQ(mapped("", "CN=a"), "no match");
  EXPECT_EQ(mapped("RULE:CN=a/x/", "CN=a,O=b"), "no match");
}

TEST(PrincipalMapper, ReplacesAsJavaDoes) {
  EXPECT_EQ(mapped("RULE:.*/x/", "CN=a"), "xx");
  EXPECT_EQ(mapped("RULE:CN=(.*?)/$1!/", "CN=ab"), "!ab");
  EXPECT_EQ(mapped("RULE:^CN=(.*)$/$2-$1/", "CN=a"), "$2-a");
  EXPECT_EQ(mapped("RULE:^CN=(.*)$/$12/", "CN=a"), "a2");
  EXPECT_EQ(mapped("RULE:^CN=(x)?(.*)$/$1$2$0/", "CN=a"), "aCN=a");
  EXPECT_EQ(mapped(R"(RULE:^CN=(.*)\/(.*)$/$2\/\$$1/)", "CN=a/b"), "b/$a");
  EXPECT_EQ(mapped("RULE:^CN=(.*)$//", "CN=a"), "");
}

TEST(PrincipalMapper, ReadsJavasSyntax) {
  EXPECT_EQ(mapped("RULE:^CN=(?<n>.*)$/${n}/U", "CN=straße"), "STRASSE");
  EXPECT_EQ(mapped("RULE:^CN=(.*)$/$1/L", "CN=ÄΟΔΟΣ İ"), "äοδος i\u0307");
  EXPECT_EQ(mapped(R"(RULE:^\QCN=\E(\p{Alpha}+)\s?[\p{Digit}]*$/$1/)", "CN=ab 12"), "ab");
  EXPECT_EQ(mapped("RULE:(?i)^cn=(\\u00e4)$/$1/", "CN=ä"), "ä");
  EXPECT_EQ(mapped("RULE:^CN=(.*)$/$1/", "CN=a\rb"), "no match");
}

TEST(PrincipalMapper, RejectsBadRulesWithTheirNumber) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"default", "neither RULE: nor DEFAULT"},
      {"RULE:^(a)$/$1", "a slash is missing"},
      {"RULE:^(a)$/$1/LU", "a comma must come before \"U\""},
      {"RULE:^(a)$/$1/ L", "a comma must come"},
      {"RULE:^(a$/$1/", "missing )"},
      {"RULE:^a$/$1/", "the pattern has none"},
      {"RULE:^(a)$/$/", "needs a group number"},
      {"RULE:^(a)$/${b}/", "names a group"},
      {"RULE:^(?!a).*/x/", "lookaheads"},
      {R"(RULE:(a)\1/x/)", "backreferences"},
      {"RULE:a*+/x/", "possessive"},
      {"RULE:[a-z&&[^b]]/x/", "character classes"},
      {"RULE:(?U)a*/x/", "flags"},
  };
  for (const auto& [rule, message] : cases) {
    EXPECT_THAT(mapped("DEFAULT," + rule, "a"), ::testing::AllOf(HasSubstr("invalid: rule 2: "), HasSubstr(message)));
  }
  EXPECT_THAT(mapped(std::string(PrincipalMapper::kMaxRulesSize + 1, ','), "a"), HasSubstr("longer than"));
}

}  // namespace
}  // namespace cordwood::security::principal_test
