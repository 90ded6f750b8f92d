#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

#include "decoding/decoder_testing.h"
#include "decoding/schemas/compiled_schema.h"
#include "decoding/values/json_writer.h"

namespace cordwood::decoding::avro_test {
namespace {

using namespace std::string_literals;
using testing::HasSubstr;

// Returns the JSON, or the error's message. A sink that skips everything must get the same error.
std::string read(std::string_view schema, std::string_view payload, const std::vector<std::string>& references = {}) {
  const Result<CompiledSchema> compiled = CompiledSchema::avro(schema, references);
  if (!compiled) return compiled.error().what;
  std::string json;
  JsonWriter writer(json);
  const Result<void> result = compiled->reader->read(as_bytes(payload), writer);
  std::string ignored;
  JsonWriter skipper(ignored, 0);
  const Result<void> skipped = compiled->reader->read(as_bytes(payload), skipper);
  EXPECT_EQ(result ? "" : result.error().what, skipped ? "" : skipped.error().what);
  return result ? json : result.error().what;
}

std::string logical(std::string_view type, std::string_view name, std::string_view more = {}) {
  return fmt::format(R"({{"type":"{}","name":"n","logicalType":"{}"{}}})", type, name, more);
}

std::string record_of(std::string_view name, std::string_view type) {
  return fmt::format(R"({{"type":"record","name":"{}","fields":[{{"name":"f","type":{}}}]}})", name, type);
}

constexpr std::int64_t kMaxLong = std::numeric_limits<std::int64_t>::max();

TEST(Avro, ReadsPrimitives) {
  EXPECT_EQ(read(R"("null")", ""), "null");
  EXPECT_EQ(read(R"({"type":"boolean"})", "\x01"), "true");
  EXPECT_EQ(read(R"("long")", avro_long(-kMaxLong - 1)), "-9223372036854775808");
  EXPECT_EQ(read(R"("float")", "\xcd\xcc\xcc\x3d"), "0.1");
  EXPECT_EQ(read(R"("float")", "\0\0\x80\xff"s), R"("-Infinity")");
  EXPECT_EQ(read(R"("double")", "\0\0\0\0\0\0\0\x80"s), "-0.0");
  EXPECT_EQ(read(R"("double")", "\0\0\0\0\0\0\xf8\x7f"s), R"("NaN")");
  EXPECT_EQ(read(R"("bytes")", avro_string("\xff\x01")), R"("/wE=")");
  EXPECT_EQ(read(R"("string")", avro_string("\xff\x1b")), "\"\xEF\xBF\xBD\\u001b\"");
}

TEST(Avro, ReadsContainersAndBlocksWithSizes) {
  EXPECT_EQ(read(R"({"type":"array","items":["null","int"]})", "\x03\x06\x00\x02\x02\x02\x02\x04\x00"s), "[null,1,2]");
  EXPECT_EQ(read(R"({"type":"map","values":{"type":"enum","name":"E","symbols":["A","B"]}})", "\x02\x02k\x02\x00"s),
            R"({"k":"B"})");
  EXPECT_EQ(read(record_of("L", R"(["null","L"])"), "\x02\x00"s), R"({"f":{"f":null}})");
}

TEST(Avro, ResolvesNamespacesAndAliases) {
  EXPECT_EQ(read(R"({"type":"record","name":"R","namespace":"my-db.a","connect.name":"x","fields":[
      {"name":"a","type":{"type":"fixed","name":"F","size":1,"aliases":["Old"]},"default":7},
      {"name":"b","type":{"type":"record","name":"b.R","fields":[
          {"name":"own","type":{"type":"enum","name":"F","symbols":["X"]}},
          {"name":"same","type":"F"}, {"name":"outer","type":"my-db.a.F"}]}},
      {"name":"c","type":{"type":"Old"}}]})",
                 "A\0\0BC"s),
            R"({"a":"QQ==","b":{"own":"X","same":"X","outer":"Qg=="},"c":"Qw=="})");
}

TEST(Avro, UsesReferencesInAnyOrderAndWithCycles) {
  const std::vector<std::string> references = {"not JSON", record_of("x.B", R"(["null","A"])"),
                                               record_of("x.A", R"("B")"), record_of("Unused", R"("Missing")")};
  EXPECT_EQ(read(R"(["x.A"])", "\0\x02\0"s, references), R"({"f":{"f":{"f":{"f":null}}}})");
}

TEST(Avro, PrintsDecimalsWithEveryDigit) {
  const std::string cents = logical("bytes", "decimal", R"(,"precision":60,"scale":2)");
  EXPECT_EQ(read(cents, avro_string("\xff")), "-0.01");
  EXPECT_EQ(read(cents, avro_string("\x03\xe8")), "10.00");
  EXPECT_EQ(read(cents, avro_string("\x80" + std::string(7, '\0'))), "-92233720368547758.08");
  EXPECT_EQ(read(cents, avro_string("\x80" + std::string(15, '\0'))), "-1701411834604692317316873037158841057.28");
  EXPECT_EQ(read(logical("fixed", "decimal", R"(,"size":2,"precision":4)"), "\x01\x01"), "257");
  const std::string big = logical("bytes", "big-decimal");
  EXPECT_EQ(read(big, avro_string(avro_string("\x7b") + avro_long(-3))), "123e+3");
  EXPECT_EQ(read(big, avro_string(avro_string("\x7b") + avro_long(2'000'000'000))), "123e-2000000000");
}

TEST(Avro, PrintsTimesAsIso8601) {
  EXPECT_EQ(read(logical("int", "date"), avro_long(-1)), R"("1969-12-31")");
  EXPECT_EQ(read(logical("int", "date"), avro_long(-2'147'483'648)), R"("-5877641-06-23")");
  EXPECT_EQ(read(logical("int", "time-millis"), avro_long(86'399'100)), R"("23:59:59.100")");
  EXPECT_EQ(read(logical("long", "time-micros"), avro_long(0)), R"("00:00:00")");
  EXPECT_EQ(read(logical("long", "timestamp-micros"), avro_long(-1)), R"("1969-12-31T23:59:59.999999Z")");
  EXPECT_EQ(read(logical("long", "timestamp-millis"), avro_long(kMaxLong)), R"("+292278994-08-17T07:12:55.807Z")");
  EXPECT_EQ(read(logical("long", "local-timestamp-nanos"), avro_long(-kMaxLong - 1)),
            R"("1677-09-21T00:12:43.145224192")");
  EXPECT_EQ(read(logical("fixed", "duration", R"(,"size":12)"), "\x01\0\0\0\x02\0\0\0\xbc\x0b\0\0"s),
            R"("P1M2DT3.004S")");
  EXPECT_EQ(read(logical("fixed", "uuid", R"(,"size":16)"), "0123456789abcdef"),
            R"("30313233-3435-3637-3839-616263646566")");
}

TEST(Avro, FallsBackToTheBaseType) {
  EXPECT_EQ(read(logical("long", "date"), "\x02"), "1");
  EXPECT_EQ(read(logical("int", "unheard-of"), "\x02"), "1");
  EXPECT_EQ(read(logical("int", "time-millis"), "\x01"), "-1");
  EXPECT_EQ(read(logical("bytes", "decimal", R"(,"precision":2,"scale":3)"), "\x02x"), R"("eA==")");
  EXPECT_EQ(read(logical("fixed", "decimal", R"(,"size":1,"precision":3)"), "x"), R"("eA==")");
  EXPECT_EQ(read(logical("fixed", "uuid", R"(,"size":1)"), "x"), R"("eA==")");
  EXPECT_EQ(read(logical("bytes", "big-decimal"), "\x02x"), R"("eA==")");
}

TEST(Avro, NamesTheFieldThatDoesNotMatch) {
  EXPECT_EQ(read(record_of("A", record_of("B", R"("string")")), "\x08x"), "field f.f: the payload ends too early");
  EXPECT_EQ(read(record_of("A", R"("int")"), "\x02xy"), "bytes are left after the value: 2");
  EXPECT_THAT(read(record_of("A", R"("boolean")"), "\x02"), HasSubstr("neither 0 nor 1"));
  EXPECT_THAT(read(record_of("A", R"("int")"), avro_long(std::int64_t{1} << 31)), HasSubstr("more than 32 bits"));
  EXPECT_THAT(read(record_of("A", R"("long")"), std::string(11, '\xff')), HasSubstr("more than 64 bits"));
  EXPECT_THAT(read(record_of("A", R"("bytes")"), "\x01"), HasSubstr("negative"));
  EXPECT_THAT(read(record_of("A", R"(["null"])"), "\x01"), HasSubstr("no branch"));
}

TEST(Avro, LimitsValuesThatTakeNoBytes) {
  const std::string_view nulls = R"({"type":"array","items":"null"})";
  EXPECT_THAT(read(nulls, avro_long(kMaxLong) + '\0'), HasSubstr("exceed the limit"));
  EXPECT_THAT(read(nulls, avro_long(-kMaxLong - 1) + "\0\0"s), HasSubstr("exceed the limit"));
  EXPECT_THAT(read(record_of("Endless", R"("Endless")"), ""), HasSubstr("limit of 200 levels"));
  std::string doubling = R"({"type":"record","name":"R0","fields":[]})";
  for (int i = 1; i < 60; ++i) {
    doubling = fmt::format(
        R"({{"type":"record","name":"R{}","fields":[{{"name":"a","type":{}}},{{"name":"b","type":"R{}"}}]}})", i,
        doubling, i - 1);
  }
  EXPECT_THAT(read(doubling, ""), HasSubstr("exceed the limit"));
}

TEST(Avro, ExplainsABadSchema) {
  EXPECT_THAT(read("{\n\"type\": }", ""), HasSubstr("line 2"));
  EXPECT_EQ(read(record_of("A", R"("Nope")"), ""), R"(field "f" of "A": the type "Nope" is not defined)");
  EXPECT_THAT(read(record_of("A", record_of("A", R"("int")")), ""), HasSubstr("defined twice"));
  EXPECT_THAT(read(R"([["int"]])", ""), HasSubstr("cannot directly contain"));
  EXPECT_THAT(read(R"({"type":"fixed","name":"F"})", ""), HasSubstr("size"));
  EXPECT_THAT(read(R"({"type":"array"})", ""), HasSubstr("a type is missing"));
  EXPECT_THAT(read(std::string(100'000, '['), ""), HasSubstr("limit of 500 levels"));
  std::vector<std::string> chain;
  for (int i = 0; i < 300; ++i) chain.push_back(record_of(fmt::format("R{}", i), fmt::format(R"("R{}")", i + 1)));
  EXPECT_THAT(read(R"("R0")", "", chain), HasSubstr("limit of 500 levels"));
}

}  // namespace
}  // namespace cordwood::decoding::avro_test
