#include "security/sasl/jaas.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "io/memory_file_system.h"
#include "security/client_security.h"
#include "security/sasl/jaas_lookup.h"

namespace cordwood::security::jaas_test {
namespace {

using Options = decltype(JaasEntry::options);

const std::string kPlain = "org.apache.kafka.common.security.plain.PlainLoginModule";
const std::string kScram = "org.apache.kafka.common.security.scram.ScramLoginModule";

template <class T>
std::string error_of(const Result<T>& result) {
  return result ? "accepted" : result.error().what;
}

TEST(JaasLine, ReadsJavasSyntax) {
  const auto entries = parse_jaas_line(
      "a.B$C /* x */ SUFFICIENT word=a-1.b_c 'key'='it\\'s' // rest\n"
      "escapes = \"\\\"\\\\\\t\\q\\101\\351\\477\" slashes=\"/* // ${x}\" twice=a twice=b empty=\"\";");
  ASSERT_TRUE(entries) << error_of(entries);
  ASSERT_EQ(entries->size(), 1U);
  EXPECT_EQ(entries->front().module, "a.B$C");
  const Options expected = {{"word", "a-1.b_c"},       {"key", "it's"}, {"escapes", "\"\\\tqA\u00E9'7"},
                            {"slashes", "/* // ${x}"}, {"twice", "b"},  {"empty", ""}};
  EXPECT_EQ(entries->front().options, expected);
}

TEST(JaasLine, ErrorsGiveThePositionAndNeverTheText) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"", "character 1 of the value: expected the class of a login module"},
      {"M xyzzy;", "character 3 of the value: expected required"},
      {"M required a=\"xyzzy\"", "end the line with a backslash"},
      {"M required a=\"xyzzy;", "character 14 of the value: the quote that starts here is not closed"},
      {"M required a=1xyzzy;", "character 14 of the value: expected a value in double quotes"},
      {"M required a=\"x\"xyzzy\" b\" c;", "expected '='"},
      {"M required a=x xyzzy;", "expected '='"},
      {"M required a=\u201Cxyzzy\u201D;", "typographic quotes"},
      {"M required; # xyzzy", "A comment starts with //"},
      {"M required\n a=xyzzy!;", "line 2, column 9"},
  };
  for (const auto& [text, expected] : cases) {
    const std::string error = error_of(parse_jaas_line(text));
    EXPECT_TRUE(error.contains(expected)) << text << ": " << error;
    EXPECT_FALSE(error.contains("xyzzy")) << error;
  }
}

TEST(JaasFileText, IsTheSameHoweverItWasSaved) {
  std::string utf16 = "\xFF\xFE";
  for (const char c : std::string_view("S {\r\n M required\r\n a=\"\xE9\";\r\n};\r\n")) utf16 += {c, '\0'};
  for (const std::string& bytes : {
           std::string("S {\n M required\n a=\"\u00E9\";\n};"),
           std::string("\xEF\xBB\xBFS { // c\r\n M required\r\n a=\"\u00E9\";\r\n};\r\n\x1A"),
           std::string("S { // c\r M required\r a=\"\xE9\";\r};"),
           std::string("S\u00A0{\n\u00A0M\u00A0required\u200B\n\ta = \"\u00E9\" ; } ; /* end"),
           utf16,
       }) {
    const auto file = parse_jaas_file(bytes);
    ASSERT_TRUE(file) << error_of(file);
    ASSERT_EQ(file->at("S").size(), 1U);
    EXPECT_EQ(file->at("S")[0].options, (Options{{"a", "\u00E9"}}));
    EXPECT_EQ(file->at("S")[0].line, 2U);
  }
}

TEST(JaasFileText, ErrorsNameTheLine) {
  EXPECT_EQ(error_of(parse_jaas_file("S {\n M required;\n}")),
            "line 3, column 2: expected ';' after '}', but the file ends");
  EXPECT_TRUE(error_of(parse_jaas_file("S {\n M required a=b\n};")).starts_with("line 3, column 1: expected the name"));
  EXPECT_TRUE(error_of(parse_jaas_file("S {};\nS {};")).starts_with("line 2, column 1: a section"));
  EXPECT_TRUE(error_of(parse_jaas_file("S { M required a='b'; };")).contains("double quotes"));
  EXPECT_TRUE(error_of(parse_jaas_file(std::string(kMaxJaasBytes + 1, ' '))).contains("larger than 16 MiB"));
}

TEST(JaasFileText, ReplacesProperties) {
  const auto properties = [](std::string_view name) {
    return name == "p" ? std::optional<std::string>("${v}") : std::nullopt;
  };
  const auto file = parse_jaas_file(R"(S { M required a="x${p}${/}${{k}}${open"; };)", properties);
  ASSERT_TRUE(file) << error_of(file);
  EXPECT_EQ(file->at("S")[0].option("a"), "x${v}/${{k}}${open");
  const std::string error = error_of(parse_jaas_file(R"(S { M required a="${xyzzy}"; };)", properties));
  EXPECT_TRUE(error.contains("that property is not set")) << error;
  EXPECT_FALSE(error.contains("xyzzy"));
}

class JaasLookup : public ::testing::Test {
 protected:
  void write_file(const std::string& text) {
    ASSERT_TRUE(io::write_file_atomically(fs_, "/a.jaas", as_bytes(text)));
    add_java_options(settings_,
                     "-Xmx1g -Djava.security.auth.login.config=/old\t-Djava.security.auth.login.config==file:/a.jaas");
  }
  std::string server_origin(std::string_view listener) {
    const auto entries = find_server_jaas(settings_, listener, "PLAIN", environment_);
    return entries ? entries->front().origin : entries.error().what;
  }
  Result<ClientSecurity> open_client(std::string_view mechanism) {
    return ClientSecurity::open(protocol::SecurityProtocol::sasl_plaintext, mechanism, settings_, environment_);
  }

  io::MemFileSystem fs_;
  ManualClock clock_;
  MemoryLogger logger_;
  Environment environment_{fs_, clock_, logger_};
  Settings settings_;
};

TEST_F(JaasLookup, ListenerPrefersTheSettingThenItsSection) {
  settings_.set("sasl.jaas.config", kPlain + " required;");
  EXPECT_TRUE(server_origin("B").contains("Set listener.name.b.plain.sasl.jaas.config="));
  EXPECT_TRUE(logger_.contains("sasl.jaas.config has no effect on a listener"));
  write_file("KafkaServer {" + kPlain + " required;};\nb.KafkaServer {" + kPlain +
             " required;};\nUnused {X required;};");
  EXPECT_EQ(server_origin("A"), "JAAS file /a.jaas line 1");
  EXPECT_EQ(server_origin("B"), "JAAS file /a.jaas line 2");
  settings_.set("plain.sasl.jaas.config", kPlain + " required;", "s.properties line 4");
  EXPECT_EQ(server_origin("B"), "plain.sasl.jaas.config (s.properties line 4)");
}

TEST_F(JaasLookup, JavaOptionsDoNotSetKafkasOwnKeys) {
  settings_.set("a", "1");
  add_java_options(settings_, "-Da=2 -Db=x=y -Dssl.client.auth=none -D");
  EXPECT_EQ(settings_.find("a"), "1");
  EXPECT_EQ(settings_.find("b"), "x=y");
  EXPECT_FALSE(settings_.find("ssl.client.auth"));
}

TEST_F(JaasLookup, ClientUsesTheEntryOfItsMechanism) {
  write_file("KafkaClient {" + kPlain + " required username=p password=x;" + kScram +
             " required username=s password=x;};");
  EXPECT_EQ(find_client_jaas(settings_, "PLAIN", environment_)->option("username"), "p");
  EXPECT_EQ(find_client_jaas(settings_, "SCRAM-SHA-512", environment_)->option("username"), "s");
  EXPECT_TRUE(error_of(open_client("OAUTHBEARER")).contains("needs the login module"));
  EXPECT_EQ(open_client("SCRAM-SHA-512")->sasl->mechanism(), "SCRAM-SHA-512");
}

TEST_F(JaasLookup, NodeLogsInWithTheEntryOfItsListener) {
  settings_.set("scram-sha-256.sasl.jaas.config", kScram + " required username=node password=x tokenauth=true;");
  const auto security = ClientSecurity::open_for_node(protocol::SecurityProtocol::sasl_plaintext, "INTERNAL",
                                                      "SCRAM-SHA-256", settings_, environment_);
  ASSERT_TRUE(security) << error_of(security);
  const ByteVector first = security->sasl->begin(MayBlock::no).value()->step({})->value();
  EXPECT_TRUE(as_text(first).starts_with("n,,n=node,r="));
  EXPECT_TRUE(as_text(first).ends_with(",tokenauth=true"));
}

TEST_F(JaasLookup, RejectsWhatItCannotServe) {
  const auto error_with = [&](const std::string& line) {
    settings_.set("sasl.jaas.config", line);
    return error_of(open_client("PLAIN"));
  };
  EXPECT_TRUE(error_of(open_client("GSSAPI")).starts_with("sasl.mechanism: the default is Kerberos"));
  EXPECT_TRUE(error_of(open_client("plain")).contains("\"plain\" is not supported"));
  settings_.set(std::string(kJaasFileKey), "/absent");
  EXPECT_TRUE(error_of(open_client("PLAIN")).contains("/absent"));
  EXPECT_TRUE(error_with("com.sun.security.auth.module.Krb5LoginModule required;").contains("Kerberos is not"));
  EXPECT_TRUE(error_with("x.OwnLoginModule required;").contains("\"x.OwnLoginModule\" is not supported"));
  EXPECT_FALSE(error_with("xyzzy required;").contains("xyzzy"));
  EXPECT_TRUE(error_with(kPlain + " required;" + kScram + " required;").contains("has 2 login modules"));
  EXPECT_TRUE(error_with(kPlain + " required username=a;").contains("needs the option password="));
  settings_.set("sasl.client.callback.handler.class", "x.Handler");
  EXPECT_TRUE(error_with(kPlain + " required username=a password=b;").contains("cannot load the Java class"));
}

}  // namespace
}  // namespace cordwood::security::jaas_test
