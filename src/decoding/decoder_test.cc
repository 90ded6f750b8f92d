#include "decoding/decoder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "decoding/decoder_testing.h"
#include "decoding/search/field_filter.h"

namespace cordwood::decoding::decoder_test {
namespace {

using namespace std::string_literals;
using testing::HasSubstr;

constexpr std::string_view kUser = R"({"type":"record","name":"User","fields":[
    {"name":"id","type":"long"},{"name":"name","type":"string"}]})";
constexpr std::string_view kAdaJson = R"({"id":17,"name":"Ada"})";
constexpr std::string_view kAda =
    "\x22\x06"
    "Ada";
constexpr std::string_view kTwoMessages = R"(syntax = "proto3"; message A { int32 a = 1; } message B { int32 b = 1; })";

std::string encoded(Format format, std::string_view text) {
  return std::string(as_text(encode_primitive(format, text).value()));
}

TEST(Decoder, KeepsTheDigitsAndUnescapesTheStringsOfJson) {
  const TestDecoder test;
  EXPECT_EQ(test.value("\xEF\xBB\xBF { \"c\\u00e9\" : \"Z\\u00fcrich\", \"n\": [1.50, -0, 0, 1E+400, {}, [], null,\n"
                       "123456789012345678901234567890.123456789012345678901, 18446744073709551615, true] }\n")
                .json,
            R"({"cé":"Zürich","n":[1.50,-0,0,1E+400,{},[],null,)"
            R"(123456789012345678901234567890.123456789012345678901,18446744073709551615,true]})");
  EXPECT_EQ(test.key("-12.50", Format::json).json, "-12.50");
}

TEST(Decoder, TellsTextFromFailures) {
  const TestDecoder test;
  for (const char* text : {"", "17", "[INFO] started", "\"a\" b"}) EXPECT_EQ(test.value(text).status, Status::text);
  EXPECT_EQ(test.decode({.topic = "t"}, Part::value).status, Status::absent);
  EXPECT_EQ(test.value("\xff\xfe").status, Status::unrecognized);
  EXPECT_EQ(test.value(R"({"a":1} x)").status, Status::unrecognized);
  EXPECT_EQ(test.value(R"([{"a":1},)").status, Status::unrecognized);
  EXPECT_EQ(test.value(std::string(200, '[') + std::string(200, ']')).status, Status::decoded);
  const TestDecoded deep = test.value(std::string(201, '[') + std::string(201, ']'));
  EXPECT_EQ(deep.status, Status::failed);
  EXPECT_EQ(deep.json, "");
  EXPECT_EQ(test.feed_calls, 0);
}

TEST(Decoder, ReadsFramedPayloadsOfEachFormat) {
  TestDecoder test;
  test.add_schema(1, "a", 1, kUser);
  test.add_schema(2, "b", 1, kTwoMessages, R"(,"schemaType":"PROTOBUF")");
  test.add_schema(3, "c", 1, "{}", R"(,"schemaType":"JSON")");
  test.add_schema(4, "d", 1, R"("bytes")");
  EXPECT_EQ(test.value(framed(1, kAda)).json, kAdaJson);
  EXPECT_EQ(test.value(framed(1, kAda)).schema_id, SchemaId(1));
  EXPECT_EQ(test.value(framed(2, "\0\x08\x05"s)).json, R"({"a":5})");
  EXPECT_EQ(test.value(framed(2, "\x02\x02\x08\x05")).json, R"({"b":5})");
  EXPECT_EQ(test.value(framed(3, "7")).json, "7");
  EXPECT_EQ(test.value(framed(4, "xyz")).json, R"("eHl6")");
  const TestDecoded cut = test.value(framed(1, "\x22\x06"));
  EXPECT_EQ(cut.status, Status::failed);
  EXPECT_EQ(cut.json, "");
  EXPECT_EQ(cut.reason, "the payload does not match schema 1: field name: the payload ends too early");
}

TEST(Decoder, ReadsTheSchemaGuidOfAHeader) {
  TestDecoder test;
  test.add_schema(1, "a", 1, kUser, R"(,"guid":"30313233-3435-3637-3839-616263646566")");
  const std::vector<record::HeaderView> headers = {{"__value_schema_id", as_bytes("\x01"
                                                                                  "0123456789abcdef")}};
  const RecordData record{"t", as_bytes("k"), as_bytes(kAda), headers};
  EXPECT_EQ(test.decode(record, Part::value).json, kAdaJson);
  EXPECT_EQ(test.decode(record, Part::key).status, Status::text);
}

TEST(Decoder, DoesWhatItCanWithAnUnknownId) {
  const TestDecoder test;
  const TestDecoded json = test.value(framed(9, R"({"id":1})"));
  EXPECT_EQ(json.status, Status::decoded);
  EXPECT_EQ(json.json, R"({"id":1})");
  const TestDecoded protobuf = test.value(framed(9, "\0\x08\x96\x01"s));
  EXPECT_EQ(protobuf.status, Status::by_field_number);
  EXPECT_EQ(protobuf.json, R"({"1":150})");
  const TestDecoded avro = test.value(framed(9, kAda));
  EXPECT_EQ(avro.status, Status::failed);
  EXPECT_EQ(avro.reason, "schema 9 is unknown: the topic _schemas does not have it");
  EXPECT_EQ(test.value(framed(9, "2")).status, Status::failed);
  EXPECT_EQ(test.value(framed(9, avro_string("12345"))).status, Status::failed);
  EXPECT_EQ(test.value(framed(9, "\n{}")).json, "{}");
}

TEST(Decoder, DoesNotTakeALongKeyForAFailure) {
  const TestDecoder test;
  EXPECT_EQ(test.key(encoded(Format::int64, "17")).status, Status::unrecognized);
  EXPECT_EQ(test.feed_calls, 0);
  const TestDecoded time = test.key(encoded(Format::int64, "1700000000000"));
  EXPECT_EQ(time.status, Status::unrecognized);
  EXPECT_THAT(time.reason, HasSubstr("may be the number 1700000000000"));
}

TEST(Decoder, EncodesAndReadsWhatKafkasSerializersWrite) {
  const TestDecoder test;
  EXPECT_EQ(encoded(Format::int16, " +258 "), "\x01\x02");
  EXPECT_EQ(encoded(Format::float32, "1.5"), "\x3f\xc0\0\0"s);
  EXPECT_EQ(encoded(Format::hex, "0x00 fF"), "\0\xff"s);
  const std::string uuid = "123e4567-e89b-12d3-a456-426614174000";
  EXPECT_EQ(encoded(Format::uuid, "123E4567-E89B-12D3-A456-426614174000"), uuid);
  EXPECT_EQ(test.key(uuid, Format::uuid).json, json_quoted(uuid));
  EXPECT_EQ(test.key("\x0a\xff", Format::hex).json, R"("0aff")");
  EXPECT_EQ(test.key(encoded(Format::int64, "-9007199254740993"), Format::int64).json, "-9007199254740993");
  EXPECT_EQ(test.key(encoded(Format::float64, "0.1"), Format::float64).json, "0.1");
  EXPECT_EQ(test.key("abc", Format::int32).reason, "the format int needs 4 bytes, but there are 3");
  EXPECT_FALSE(encode_primitive(Format::int32, "2147483648"));
  EXPECT_FALSE(encode_primitive(Format::int64, "1.5"));
  EXPECT_FALSE(encode_primitive(Format::hex, "abc"));
}

TEST(Decoder, LimitsTheJsonThatASmallPayloadBecomes) {
  TestDecoder test;
  test.add_schema(1, "a", 1,
                  fmt::format(R"({{"type":"array","items":{{"type":"enum","name":"E","symbols":["{}"]}}}})",
                              std::string(1 << 20, 'x')));
  const TestDecoded decoded = test.value(framed(1, avro_long(10'000) + std::string(10'001, '\0')));
  EXPECT_EQ(decoded.status, Status::failed);
  EXPECT_THAT(decoded.reason, HasSubstr("64 MiB"));
  EXPECT_TRUE(decoded.json.empty());

  const std::string payload = framed(1, avro_long(10'000) + std::string(10'001, '\0'));
  DecoderSession session(test.decoder);
  const FieldFilter filter = FieldFilter::parse(std::vector<std::string>{"$>1"}).value();
  EXPECT_EQ(filter.match(session, {.topic = "t", .value = as_bytes(payload)}).verdict, Verdict::undecodable);
}

TEST(Decoder, LooksUpASchemaOnceForAllThreads) {
  TestDecoder test;
  test.add_schema(1, "a", 1, kUser);
  std::atomic<int> decoded = 0;
  {
    std::vector<std::jthread> threads;
    for (int i = 0; i < 4; ++i) threads.emplace_back([&] { decoded += test.value(framed(1, kAda)).json == kAdaJson; });
  }
  EXPECT_EQ(decoded, 4);
  EXPECT_EQ(test.feed_calls, 1);
}

TEST(SchemaTopic, FindsASchemaThatWasRegisteredLater) {
  TestDecoder test;
  EXPECT_EQ(test.value(framed(1, kAda)).status, Status::failed);
  test.add_schema(1, "a", 1, kUser);
  EXPECT_EQ(test.value(framed(1, kAda)).json, kAdaJson);
}

TEST(SchemaTopic, SkipsJunkAndKeepsDeletedSchemas) {
  TestDecoder test;
  test.add_record(std::nullopt, "x");
  test.add_record("[1", "x");
  test.add_record(R"({"keytype":"NOOP","magic":0})", std::nullopt);
  test.add_record(TestDecoder::schema_key("b", 1), R"({"id":"two","schema":3})");
  test.add_schema(1, "a", 1, kUser, R"(,"deleted":true)");
  test.add_record(TestDecoder::schema_key("a", 1), std::nullopt);
  test.add_schema(2, "c", 1, "<x/>", R"(,"schemaType":"XML")");
  test.add_schema(3, "d", 1, R"("Nope")");
  EXPECT_EQ(test.value(framed(1, kAda)).json, kAdaJson);
  EXPECT_THAT(test.value(framed(2, kAda)).reason, HasSubstr("XML"));
  EXPECT_THAT(test.value(framed(3, kAda)).reason, HasSubstr("schema 3 cannot be used"));
}

TEST(SchemaTopic, FollowsReferencesWithinTheirContext) {
  TestDecoder test;
  const std::string_view to_user = R"(,"references":[{"name":"User","subject":"user","version":-1}])";
  test.add_schema(1, "other-value", 1, R"("string")");
  test.add_schema(1, ":.eu:t-value", 1, R"(["User"])", to_user);
  test.add_schema(2, ":.eu:user", 1, kUser, to_user);
  test.add_schema(3, ":.eu:user", 2, R"("int")", R"(,"deleted":true)");
  test.add_schema(4, "orphan", 1, R"("User")", to_user);
  EXPECT_EQ(test.value(framed(1, "\0"s + std::string(kAda))).json, kAdaJson);
  EXPECT_EQ(test.value(framed(1, "\x02x"), "elsewhere").json, R"("x")");
  EXPECT_THAT(test.value(framed(4, kAda)).reason, HasSubstr(R"(of the subject "user", but the topic)"));
}

TEST(SchemaTopic, IsNotReadForEachRandomIdOrWhileItFails) {
  TestDecoder test;
  for (int id = 1; id <= 2000; ++id) test.value(framed(id, kAda));
  EXPECT_EQ(test.feed_calls, 201);
  test.clock.advance({60'000});
  test.feed_error = Error{Errc::io, "no\nleader"};
  for (int id = 1; id <= 5; ++id) EXPECT_THAT(test.value(framed(id, kAda)).reason, HasSubstr("read: no\\nleader"));
  EXPECT_EQ(test.feed_calls, 202);
}

TEST(SchemaFile, ReadsUnframedAndFramedPayloads) {
  TestDecoder test(TestProperties{{"topic.a.b.value.schema.file", "/s/user.json"}});
  test.write_file("/s/user.json", "\xEF\xBB\xBF" + std::string(kUser) + "\r\n");
  EXPECT_EQ(test.value(kAda, "a.b").json, kAdaJson);
  EXPECT_EQ(test.value("\0\x06"s + "Ada", "a.b").json, R"({"id":0,"name":"Ada"})");
  EXPECT_EQ(test.value(framed(9, kAda), "a.b").json, kAdaJson);
  EXPECT_EQ(test.value("\x22", "a.b").status, Status::failed);
  EXPECT_FALSE(test.value(kAda, "a").has_value());
}

TEST(SchemaFile, DoesNotReadAFrameAsFields) {
  TestDecoder test(TestProperties{{"value.schema.file", "/s/r.avsc"}});
  test.write_file("/s/r.avsc", R"({"type":"record","name":"R","fields":[{"name":"a","type":"int"},
      {"name":"b","type":"int"},{"name":"c","type":"int"},{"name":"d","type":"int"},{"name":"e","type":"string"}]})");
  // Without the frame, these bytes are four zeros and a string of 6 bytes.
  EXPECT_EQ(test.value(framed(12, "\x02\x04\x06\x08\x02x")).json, R"({"a":1,"b":2,"c":3,"d":4,"e":"x"})");
  EXPECT_EQ(test.value("\0\0\0\0\x02x"s).json, R"({"a":0,"b":0,"c":0,"d":0,"e":"x"})");
}

TEST(SchemaFile, MayBeASavedResponseOfARegistryOrAnyAvroTypeInJson) {
  TestDecoder test(TestProperties{{"schema.files", "/s"}});
  test.write_file("/s/1.json", fmt::format(R"({{"schema":{}}})", json_quoted(kUser)));
  test.write_file("/s/2.json", fmt::format(R"({{"schemaType":"PROTOBUF","schema":{}}})", json_quoted(kTwoMessages)));
  test.write_file("/s/3.json", R"({"type":"array","items":"User"})");
  test.write_file("/s/4.json", R"({"type":"array","items":{"type":"integer"}})");
  EXPECT_EQ(test.value(framed(1, kAda)).json, kAdaJson);
  EXPECT_EQ(test.value(framed(2, "\0\x08\x05"s)).json, R"({"a":5})");
  EXPECT_EQ(test.value(framed(3, "\x02" + std::string(kAda) + '\0')).json, fmt::format("[{}]", kAdaJson));
  EXPECT_EQ(test.value(framed(4, "[1]")).json, "[1]");
}

TEST(SchemaFile, IsChosenByItsNameInAFolder) {
  TestDecoder test(TestProperties{{"schema.files", "/s"}, {"value.message", "B"}});
  test.write_file("/s/7.avsc", R"(["User"])");
  test.write_file("/s/types/user.avsc", kUser);
  test.write_file("/s/p/orders-value.proto", R"(syntax = "proto3"; import "p/money.proto"; message A {}
                                                message B { Money m = 1; })");
  test.write_file("/s/p/money.proto", R"(syntax = "proto3"; message Money { int64 cents = 1; })");
  EXPECT_EQ(test.value(framed(7, "\0"s + std::string(kAda))).json, kAdaJson);
  EXPECT_EQ(test.value("\x0a\x02\x08\x05", "orders").json, R"({"m":{"cents":5}})");
}

TEST(SchemaFile, IsNamedWhenItIsBad) {
  TestDecoder test(TestProperties{{"value.schema.file", "/s/user.avsc"}});
  EXPECT_THAT(test.decoder.check_files().error().what, HasSubstr("/s/user.avsc"));
  test.write_file("/s/user.avsc", "{\n\n,");
  EXPECT_THAT(test.decoder.check_files().error().what, HasSubstr("/s/user.avsc: line 3"));
  EXPECT_THAT(test.value(kAda).reason, HasSubstr("/s/user.avsc: line 3"));
  EXPECT_EQ(test.value("{}").status, Status::decoded);
}

TEST(DecodingSettings, ReadsOnlyItsPrefix) {
  const DecodingSettings settings = *parse_test_settings({{"p.schema.registry.url", "https://a:b%40@h/x/, http://g:81"},
                                                          {"p.schema.registry.basic.auth.user.info", "c:d"},
                                                          {"p.schema.registry.ssl.ca.location", "/ca.pem"},
                                                          {"p.key.format", "long"},
                                                          {"p.topic.t.key.format", "uuid"},
                                                          {"value.format", "hex"}},
                                                         "p.");
  ASSERT_EQ(settings.registry.servers.size(), 2U);
  EXPECT_EQ(settings.registry.servers[0].url.describe(), "https://h/x");
  EXPECT_EQ(settings.registry.servers[0].authorization, "Basic YTpiQA==");
  EXPECT_EQ(settings.registry.servers[1].authorization, "Basic Yzpk");
  EXPECT_EQ(settings.registry.tls.text("ssl.truststore.location"), "/ca.pem");
  EXPECT_EQ(settings.schemas_topic, "");
  EXPECT_EQ(settings.of("t", Part::key).format, Format::uuid);
  EXPECT_EQ(settings.of("u", Part::key).format, Format::int64);
  EXPECT_EQ(settings.of("t", Part::value).format, std::nullopt);
  EXPECT_TRUE(is_decoding_setting("topic.t.value.message"));
  EXPECT_FALSE(is_decoding_setting("topic.value.message"));
}

TEST(DecodingSettings, NamesABadKeyButNoSecret) {
  for (const auto& [key, value] :
       std::vector<std::pair<std::string, std::string>>{{"schema.registry.url", "https://u:1/hidden@h"},
                                                        {"schema.registry.url", "https://u:1,hidden@h"},
                                                        {"schema.registry.url", "file:///hidden"},
                                                        {"basic.auth.user.info", "hidden"},
                                                        {"http.read.timeout.ms", "0"},
                                                        {"key.format", "xml"}}) {
    const std::string message = parse_test_settings({{"p." + key, value}}, "p.").error().what;
    EXPECT_THAT(message, testing::StartsWith("p." + key));
    EXPECT_THAT(message, testing::Not(HasSubstr("hidden")));
  }
}

}  // namespace
}  // namespace cordwood::decoding::decoder_test
