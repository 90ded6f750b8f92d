#include "decoding/protobuf/protobuf.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "base/text/base64.h"
#include "decoding/framing.h"
#include "decoding/limits.h"
#include "decoding/protobuf/limited_output.h"
#include "decoding/values/json_writer.h"

namespace cordwood::decoding::protobuf_test {

using namespace std::string_literals;
using testing::HasSubstr;
using testing::StartsWith;
using Files = std::map<std::string, std::string, std::less<>>;

std::string varint(std::uint64_t value) {
  ByteWriter writer;
  writer.uvarint(value);
  return std::string(as_text(writer.view()));
}

std::string number(std::uint64_t field, std::int64_t value) {
  return varint(field << 3) + varint(static_cast<std::uint64_t>(value));
}

std::string bytes(std::uint64_t field, const std::string& content) {
  return varint((field << 3) | 2) + varint(content.size()) + content;
}

std::string group(std::uint64_t field, const std::string& content) {
  return varint((field << 3) | 3) + content + varint((field << 3) | 4);
}

template <class T>
std::string fixed(std::uint64_t field, T value) {
  return varint((field << 3) | (sizeof(T) == 4 ? 5 : 1)) + std::string(as_text(std::as_bytes(std::span(&value, 1))));
}

std::string repeat(const std::string& text, std::size_t count) {
  std::string all;
  for (std::size_t i = 0; i < count; ++i) all += text;
  return all;
}

std::string proto3(const std::string& declarations) {
  return "syntax = \"proto3\";\n" + declarations;
}

Result<std::shared_ptr<const ProtobufSchema>> compile(const std::string& text, const Files& files = {}) {
  return compile_protobuf("main.proto", text, [&](std::string_view path) -> Result<std::string> {
    const auto found = files.find(path);
    if (found == files.end()) return Error{Errc::not_found, "no such file"};
    return found->second;
  });
}

std::string describe(const Error& error) {
  return (error.code == Errc::limit ? "limit: " : "error: ") + error.what;
}

// Returns JSON or the error. A sink that skips everything must get the same result.
std::string json_of(const Result<const PayloadReader*>& reader, const std::string& payload) {
  if (!reader) return describe(reader.error());
  std::string json;
  JsonWriter writer(json);
  const Result<void> read = (*reader)->read(as_bytes(payload), writer);
  std::string start;
  JsonWriter skipping(start, 0);
  EXPECT_EQ((*reader)->read(as_bytes(payload), skipping).has_value(), read.has_value());
  return read ? json : describe(read.error());
}

std::string decode(const std::string& text, const std::string& payload = "", const Files& files = {}) {
  const auto schema = compile(text, files);
  return schema ? json_of((*schema)->message_named(""), payload) : describe(schema.error());
}

// Decodes a message of a built-in type.
std::string builtin(const std::string& path, const std::string& type, const std::string& payload) {
  const auto schema = compile(proto3(fmt::format("import \"{}.proto\";", path)));
  return schema ? json_of((*schema)->message_named(type), payload) : describe(schema.error());
}

std::string by_number(const std::string& payload) {
  std::string json;
  JsonWriter writer(json);
  const Result<void> read = read_protobuf_by_field_number(as_bytes(payload), writer);
  return read ? json : describe(read.error());
}

TEST(ProtobufValues, ScalarsKeepEveryDigit) {
  const std::string schema = proto3(R"(message M {
    int32 a = 1; int64 b = 2; uint32 c = 3; uint64 d = 4; sint32 e = 5; sint64 f = 6; fixed32 g = 7; fixed64 h = 8;
    sfixed32 i = 9; sfixed64 j = 10; float k = 11; double l = 12; bool m = 13; string n = 14; bytes o = 536870911; })");
  const std::string payload = number(1, -1) + number(2, INT64_MIN) + number(3, UINT32_MAX) + number(4, -1) +
                              number(5, 3) + number(6, -2) + fixed(7, UINT32_MAX) + fixed(8, UINT64_MAX) +
                              fixed(9, -5) + fixed(10, INT64_MIN) + fixed(11, 0.1F) + fixed(12, -2.5) + number(13, 2) +
                              bytes(14, "Zürich") + bytes(536870911, "\xff");
  EXPECT_EQ(decode(schema, payload),
            R"({"a":-1,"b":-9223372036854775808,"c":4294967295,"d":18446744073709551615,"e":-2,)"
            R"("f":9223372036854775807,"g":4294967295,"h":18446744073709551615,"i":-5,"j":-9223372036854775808,)"
            R"("k":0.1,"l":-2.5,"m":true,"n":"Zürich","o":"/w=="})");
}

TEST(ProtobufValues, OnlyFieldsWithoutPresenceShowTheirDefaults) {
  const std::string schema = proto3(R"(message M {
    int32 item_count = 1; string s = 2; E e = 3; repeated int32 r = 4; map<string, M> m = 5; optional int32 o = 6;
    M child = 7; oneof kind { bool b = 8; } enum E { NONE = 0; } })");
  EXPECT_EQ(decode(schema), R"({"item_count":0,"s":"","e":"NONE","r":[],"m":{}})");
  EXPECT_EQ(decode(schema, number(8, 0) + number(6, 0) + number(3, 7)),
            R"({"item_count":0,"s":"","e":7,"r":[],"m":{},"o":0,"b":false})");
  EXPECT_EQ(decode("message M { optional int32 a = 1 [default = 5]; }"), "{}");
}

TEST(ProtobufValues, RepeatedFieldsArePackedOrNot) {
  const std::string schema = proto3("message M { repeated sint32 r = 1; repeated fixed32 f = 2; }");
  EXPECT_EQ(decode(schema, number(1, 1) + fixed(2, 9) + bytes(1, "\x02\x04") + bytes(2, "\x01\0\0\0"s) + bytes(1, "")),
            R"({"r":[-1,1,2],"f":[9,1]})");
  EXPECT_EQ(decode(schema, bytes(2, "abcde")), "error: field f: the payload ends too early");
}

TEST(ProtobufValues, LaterOccurrencesReplaceScalarsAndMergeMessages) {
  const std::string schema = R"(message M {
    optional int32 a = 1; optional int32 b = 2; optional M m = 3; oneof kind { M x = 4; int32 y = 5; } })";
  EXPECT_EQ(
      decode(schema, bytes(3, number(1, 1) + number(2, 2)) + number(1, 8) + bytes(3, number(1, 3)) + number(1, 9)),
      R"({"a":9,"m":{"a":3,"b":2}})");
  EXPECT_EQ(decode(schema, bytes(4, number(1, 1)) + bytes(4, number(2, 2))), R"({"x":{"a":1,"b":2}})");
  EXPECT_EQ(decode(schema, bytes(4, number(1, 1)) + number(5, 7) + bytes(4, number(2, 2))), R"({"x":{"b":2}})");
  EXPECT_EQ(decode(schema, bytes(4, "") + number(5, 7)), R"({"y":7})");
}

TEST(ProtobufValues, MapsHaveOneMemberForEachKey) {
  const std::string schema = proto3("message M { map<sint64, string> a = 1; map<bool, N> b = 2; } message N {}");
  const std::string payload = bytes(1, number(1, 1) + bytes(2, "old")) + bytes(1, "") +
                              bytes(1, bytes(2, "new") + number(1, 1)) + bytes(2, number(1, 1));
  EXPECT_EQ(decode(schema, payload), R"({"a":{"-1":"new","0":""},"b":{"true":{}}})");
}

TEST(ProtobufValues, Proto2HasGroupsExtensionsAndRequiredFields) {
  const std::string schema = R"(syntax = "proto2"; package p;
    message M { repeated group Item = 1 { required int32 id = 2; } extensions 100 to max; }
    extend M { optional string note = 100; repeated int32 unused = 101; })";
  EXPECT_EQ(decode(schema, group(1, number(2, 5)) + bytes(100, "hi")), R"({"item":[{"id":5}],"[p.note]":"hi"})");
  EXPECT_EQ(decode(schema, group(1, "")), "error: field item.id: this required field is missing");
}

TEST(ProtobufValues, UnknownFieldsStayVisible) {
  EXPECT_EQ(decode(proto3("message M { int32 a = 1; }"), number(9, 1) + bytes(1, "text") + number(9, 2)),
            R"({"a":0,"1":"text","9":[1,2]})");
}

TEST(ProtobufValues, MalformedPayloadsAreErrors) {
  const std::string schema = proto3("message M { M m = 1; string s = 2; }");
  EXPECT_EQ(decode(schema, bytes(1, bytes(1, "\x12\x05x"))), "error: field m.m: the payload ends too early");
  EXPECT_EQ(decode(schema, bytes(2, "\xff")), "error: field s: a string is not valid UTF-8");
  EXPECT_EQ(decode(schema, "\x12" + varint(UINT64_MAX)), "error: the payload ends too early");
  EXPECT_EQ(decode(schema, "\0\0"s), "error: a tag has an invalid field number");
  EXPECT_EQ(decode(schema, "\x0f"), "error: a tag has an invalid wire type");
  EXPECT_EQ(decode(schema, "\x0c"), "error: a group ends that has not started");
  EXPECT_EQ(decode(schema, "\x0b\x14"), "error: a group ends with another field's number");
  EXPECT_EQ(decode(schema, "\x08" + repeat("\x80", 11)), "error: a varint is longer than 10 bytes");
}

TEST(ProtobufValues, DepthAndCountsAreLimited) {
  const std::string recursive = proto3("message M { M m = 1; }");
  std::string payload;
  for (std::size_t depth = 1; depth < kMaxDepth; ++depth) payload = bytes(1, payload);
  EXPECT_THAT(decode(recursive, payload), StartsWith(R"({"m":{"m":)"));
  EXPECT_THAT(decode(recursive, bytes(1, payload)), StartsWith("limit: the value is nested deeper"));
  EXPECT_THAT(by_number(bytes(1, bytes(1, payload))), StartsWith(R"({"1":{"1":)"));
  EXPECT_EQ(decode(recursive, repeat("\x0b", 100'000)), "error: groups are nested too deeply");
  EXPECT_THAT(decode(proto3("package google.protobuf; message BoolValue { BoolValue v = 1; }")), StartsWith("limit:"));

  std::string fields;
  for (int i = 1; i <= 1000; ++i) fields += fmt::format("bool f{0} = {0};", i);
  const std::string wide = proto3("message M { repeated W w = 1; } message W {" + fields + "}");
  EXPECT_THAT(decode(wide, repeat(bytes(1, ""), 200)), HasSubstr("limit of 106400 values"));
  EXPECT_THAT(by_number(repeat("\x08\x01", protobuf::kMaxWireFields + 1)), HasSubstr("limit of 2000000 fields"));
}

TEST(ProtobufWellKnown, TimesAreTextUnlessTheyAreOutOfRange) {
  const auto timestamp = [](const std::string& payload) {
    return builtin("google/protobuf/timestamp", "google.protobuf.Timestamp", payload);
  };
  EXPECT_EQ(timestamp(""), R"("1970-01-01T00:00:00Z")");
  EXPECT_EQ(timestamp(number(1, -1) + number(2, 500'000'000)), R"("1969-12-31T23:59:59.500Z")");
  EXPECT_EQ(timestamp(number(2, -1)), R"({"seconds":0,"nanos":-1})");
  EXPECT_EQ(timestamp(number(3, 1)), R"({"seconds":0,"nanos":0,"3":1})");
  const auto duration = [](std::int64_t seconds, std::int64_t nanos) {
    return builtin("google/protobuf/duration", "google.protobuf.Duration", number(1, seconds) + number(2, nanos));
  };
  EXPECT_EQ(duration(1000, 0), R"("1000s")");
  EXPECT_EQ(duration(0, -1'500'000), R"("-0.001500s")");
  EXPECT_EQ(duration(1, -1), R"({"seconds":1,"nanos":-1})");
  const auto date = [](std::int64_t year) {
    return builtin("google/type/date", "google.type.Date", number(1, year) + number(2, 2) + number(3, 29));
  };
  EXPECT_EQ(date(2024), R"("2024-02-29")");
  EXPECT_EQ(date(2025), R"({"year":2025,"month":2,"day":29})");
  EXPECT_EQ(builtin("google/type/timeofday", "google.type.TimeOfDay", number(1, 9) + number(3, 5)), R"("09:00:05")");
}

TEST(ProtobufWellKnown, WrappersStructsMasksAndDecimalsAreTheirValues) {
  EXPECT_EQ(builtin("google/protobuf/wrappers", "google.protobuf.Int64Value", ""), "0");
  const std::string list = bytes(1, number(1, 0)) + bytes(1, fixed(2, 1.5)) + bytes(1, bytes(5, ""));
  EXPECT_EQ(
      builtin("google/protobuf/struct", "google.protobuf.Struct", bytes(1, bytes(1, "k") + bytes(2, bytes(6, list)))),
      R"({"k":[null,1.5,{}]})");
  const auto mask = [](const std::string& payload) {
    return builtin("google/protobuf/field_mask", "google.protobuf.FieldMask", payload);
  };
  EXPECT_EQ(mask(bytes(1, "user.first_name") + bytes(1, "id")), R"("user.firstName,id")");
  EXPECT_EQ(mask(bytes(1, "ID")), R"({"paths":["ID"]})");
  EXPECT_EQ(builtin("confluent/type/decimal", "confluent.type.Decimal", bytes(1, "\xfb\x2e") + number(3, 2)), "-12.34");
  EXPECT_EQ(builtin("confluent/type/decimal", "confluent.type.Decimal", ""), "0");
}

TEST(ProtobufWellKnown, AnyShowsItsContent) {
  const auto any = [](const std::string& type, const std::string& value) {
    return decode(proto3(R"(import "google/protobuf/any.proto";
                            message M { google.protobuf.Any a = 1; } message N { int32 id = 1; })"),
                  bytes(1, bytes(1, "x/" + type) + bytes(2, value)));
  };
  EXPECT_EQ(any("N", number(1, 4)), R"({"a":{"@type":"x/N","id":4}})");
  EXPECT_EQ(any("Other", number(1, 4)), R"({"a":{"@type":"x/Other","value":{"1":4}}})");
  EXPECT_EQ(any("google.protobuf.Duration", number(1, 4)),
            R"({"a":{"@type":"x/google.protobuf.Duration","value":"4s"}})");
}

TEST(ProtobufSchemas, EveryFileThatTheRegistryProvidesIsBuiltIn) {
  const std::map<std::string, std::vector<std::pair<std::string, std::string>>> packages = {
      {"confluent", {{"meta", "Meta"}, {"type/variant", "type.Variant"}, {"types/decimal", "type.Decimal"}}},
      {"google/protobuf", {{"api", "Api"}, {"descriptor", "FileDescriptorSet"}, {"empty", "Empty"}}},
      {"google/type",
       {{"calendar_period", "CalendarPeriod"},
        {"color", "Color"},
        {"datetime", "DateTime"},
        {"dayofweek", "DayOfWeek"},
        {"decimal", "Decimal"},
        {"expr", "Expr"},
        {"fraction", "Fraction"},
        {"interval", "Interval"},
        {"latlng", "LatLng"},
        {"localized_text", "LocalizedText"},
        {"money", "Money"},
        {"month", "Month"},
        {"phone_number", "PhoneNumber"},
        {"postal_address", "PostalAddress"},
        {"quaternion", "Quaternion"}}}};
  for (const auto& [folder, files] : packages) {
    std::string package = folder;
    std::ranges::replace(package, '/', '.');
    for (const auto& [file, type] : files) {
      const std::string text =
          fmt::format(R"(import "{}/{}.proto"; message M {{ optional {}.{} f = 1; }})", folder, file, package, type);
      EXPECT_EQ(decode(text), "{}") << file;
    }
  }
}

TEST(ProtobufSchemas, NamesResolveFromTheInnermostScopeAndAcrossImports) {
  const Files files = {{"a.proto", proto3(R"(import public "b.proto";)")},
                       {"b.proto", proto3("package shop; message Id { string outer = 1; }")}};
  const std::string schema = proto3(R"(package shop.v1; import "a.proto"; import "b.proto";
    message M { Id a = 1; .shop.Id b = 2; shop.Id c = 3; message Id { int32 inner = 1; } })");
  EXPECT_EQ(decode(schema, bytes(1, "") + bytes(2, "") + bytes(3, ""), files),
            R"({"a":{"inner":0},"b":{"outer":""},"c":{"outer":""}})");
}

TEST(ProtobufSchemas, OptionsAndTheirImportsAreNotNeeded) {
  testing::internal::CaptureStderr();
  EXPECT_EQ(decode(R"(import "validate/validate.proto"; import "google/protobuf/descriptor.proto";
    option (unknown) = { a: [1, 2] };
    extend google.protobuf.FieldOptions { optional validate.Rules mine = 50000; }
    message M { optional int32 id = 1 [(validate.rules).int32.gt = 0]; } service S { rpc Get(X) returns (Y); })",
                   number(1, 3)),
            R"({"id":3})");
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
}

TEST(ProtobufSchemas, ErrorsNameTheFileLineAndColumn) {
  EXPECT_EQ(decode(proto3("message M {\n  int32 a = 1\n}")), R"(error: main.proto:4:1: Expected ";".)");
  EXPECT_EQ(decode(proto3("message M {\n  map<string, Nope> a = 1; }")),
            R"(error: main.proto:3:3: the type "Nope" is not defined)");
  EXPECT_EQ(decode(proto3("import \"x.proto\";\nmessage M { X x = 1; }")),
            R"(error: main.proto:3:13: the type "X" is not defined; main.proto:2:1: cannot import "x.proto": )"
            "no such file");
  EXPECT_EQ(decode(proto3("message M { int32 a = 1; int32 b = 1; }")),
            "error: main.proto:2:36: M has two fields with the number 1");
  EXPECT_THAT(decode(proto3("message M { int32 a = 1; int32 a = 2; }")), HasSubstr("two fields named a"));
  EXPECT_THAT(decode(proto3("message M { int32 a = 0; }")), HasSubstr("must be from 1 to 536870911"));
  EXPECT_EQ(decode(proto3("message M {} message M {}")), "error: main.proto:2:22: M is already defined");
  EXPECT_THAT(decode("message M { optional double d = 1 [default = 1e]; }"), StartsWith("error: main.proto:1:"));
  const Files cycle = {{"a.proto", R"(import "b.proto";)"}, {"b.proto", R"(import "a.proto";)"}};
  EXPECT_EQ(decode(R"(import "a.proto";)", "", cycle), R"(error: b.proto:1:1: the import of "a.proto" forms a cycle)");
  EXPECT_THAT(decode("AAAA"), HasSubstr("neither .proto source nor"));
}

TEST(ProtobufSchemas, SizeAndNestingAreLimited) {
  EXPECT_THAT(decode(repeat("message M {", 50'000)), HasSubstr("limit of 32 nested braces"));
  EXPECT_THAT(decode(repeat(";", 500'001)), HasSubstr("limit of 500000 tokens"));
  EXPECT_THAT(decode(std::string(kMaxSchemaBytes + 1, ' ')), StartsWith("limit:"));
  EXPECT_THAT(decode("message " + repeat("M", 1001) + " {}"), StartsWith("limit:"));
  const auto endless = compile_protobuf("m", R"(import "x";)", [](std::string_view path) -> Result<std::string> {
    return fmt::format(R"(import "{}x";)", path);
  });
  ASSERT_FALSE(endless);
  EXPECT_THAT(endless.error().what, HasSubstr("limit of 1000 imports"));
}

TEST(ProtobufSchemas, BinaryDescriptorsWorkLikeText) {
  const auto int32_field = [](const std::string& name, int field_number) {
    return bytes(1, name) + number(3, field_number) + number(4, 1) + number(5, 5);
  };
  const auto file = [](const std::string& fields, const std::string& rest) {
    return to_base64(as_bytes(bytes(1, "m.proto") + bytes(4, bytes(1, "M") + fields) + rest));
  };
  EXPECT_EQ(decode(file(bytes(2, int32_field("id", 1)), bytes(12, "proto3"))), R"({"id":0})");
  const std::string implicit = bytes(8, bytes(21, number(1, 2)));
  EXPECT_EQ(
      decode(file(bytes(2, int32_field("a", 1)) + bytes(2, int32_field("b", 2) + implicit), bytes(12, "editions"))),
      R"({"b":0})");
  EXPECT_EQ(decode(file(bytes(2, int32_field("\x1b", 1)), "")),
            "error: main.proto: a name is empty or has invalid characters");
}

TEST(ProtobufSchemas, EditionsChoosePresenceAndEncoding) {
  const std::string schema = R"(// The first edition.
    edition = "2023"; option features.field_presence = IMPLICIT;
    message M { int32 a = 1; int32 b = 2 [features.field_presence = EXPLICIT];
                M m = 3 [features.message_encoding = DELIMITED]; })";
  EXPECT_EQ(decode(schema, group(3, number(2, 0))), R"({"a":0,"m":{"a":0,"b":0}})");
  EXPECT_THAT(decode(R"(edition = "2024"; export message M {})"), HasSubstr("only editions have is not supported"));
}

TEST(ProtobufSchemas, MessagesAreFoundByIndexesOrName) {
  const auto schema = *compile(proto3(R"(package p; enum E { Z = 0; }
    message A { int32 a = 1; } message B { message C { int32 c = 1; } })"));
  EXPECT_EQ(json_of(schema->message_at(std::vector{0}), ""), R"({"a":0})");
  EXPECT_EQ(json_of(schema->message_at(std::vector{1, 0}), ""), R"({"c":0})");
  for (const auto& indexes : {std::vector{2}, std::vector{-1}, std::vector{1, 1}, std::vector{1, 0, -1}}) {
    EXPECT_THAT(json_of(schema->message_at(indexes), ""), StartsWith("error: the schema has no message with"));
  }
  for (const char* name : {"B.C", "p.B.C", ".p.B.C"}) EXPECT_EQ(json_of(schema->message_named(name), ""), R"({"c":0})");
  EXPECT_EQ(json_of(schema->message_named("X"), ""), R"(error: the schema has no message "X"; it defines p.A, p.B)");
}

TEST(ProtobufSchemas, IndexesMayCountMapEntriesOrNot) {
  const std::string nested = "message X { int32 x = 1; } message Y { string y = 1; } }";
  const auto implied = *compile(proto3("message M { map<string, string> m = 1; " + nested));
  EXPECT_EQ(json_of(implied->message_at(std::vector{0, 0}), ""), R"({"x":0})");
  EXPECT_EQ(json_of(implied->message_at(std::vector{0, 1}), ""), R"({"y":""})");
  EXPECT_EQ(json_of(implied->message_at(std::vector{0, 1}), number(1, 5)), R"({"x":5})");
  EXPECT_EQ(json_of(implied->message_at(std::vector{0, 2}), ""), R"({"y":""})");
  const auto spelled_out = *compile(proto3(R"(message M { repeated MEntry m = 1;
    message MEntry { option map_entry = true; string key = 1; string value = 2; })" +
                                           nested));
  EXPECT_EQ(json_of(spelled_out->message_at(std::vector{0, 1}), ""), R"({"x":0})");
  EXPECT_EQ(json_of(spelled_out->message_at(std::vector{0}), bytes(1, bytes(1, "k"))), R"({"m":{"k":""}})");
}

TEST(ProtobufSchemas, IndexesAreZigzagOrInTheDeprecatedFormat) {
  for (const std::string& indexes : {"\x02\x06"s, "\x01\x03"s}) {
    const std::string record = "\0\0\0\0\x07"s + indexes + "rest";
    const auto frame = ProtobufFrame::parse(*find_frame(as_bytes(record), {}, Part::value));
    ASSERT_TRUE(frame);
    EXPECT_THAT(std::vector(frame->indexes().begin(), frame->indexes().end()), testing::ElementsAre(3));
    EXPECT_EQ(as_text(frame->message()), "rest");
  }
}

TEST(ProtobufSchemas, ThreadsCompileAndReadAtOnce) {
  const std::string text = proto3(R"(import "google/protobuf/descriptor.proto"; message M { int32 id = 1; })");
  const auto shared = *compile(text);
  std::vector<std::jthread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] { EXPECT_EQ(decode(text), json_of(shared->message_named("M"), "")); });
  }
}

TEST(ProtobufByNumber, TypesAreGuessedFromTheContent) {
  const std::string uuid = "123e4567-e89b-12d3-a456-426614174000";
  EXPECT_EQ(by_number(number(1, -3) + bytes(2, "hi") + bytes(3, number(1, 7) + number(1, 8)) + bytes(4, "\xff\xfe") +
                      fixed(5, 19.99) + fixed(6, std::uint64_t{42}) + fixed(7, 0.5F) + bytes(8, "") +
                      bytes(9, bytes(1, uuid)) + bytes(10, "\nline") + group(11, number(1, 1))),
            R"({"1":-3,"2":"hi","3":{"1":[7,8]},"4":"//4=","5":19.99,"6":42,"7":0.5,"8":"","9":{"1":")" + uuid +
                R"("},"10":"\nline","11":{"1":1}})");
  EXPECT_EQ(by_number(""), "{}");
}

TEST(ProtobufByNumber, OtherBytesAreRarelyAccepted) {
  EXPECT_THAT(by_number("\x08\x80\x00"s), StartsWith("error: a varint is longer"));
  EXPECT_EQ(by_number(number(1, 1) + bytes(1, "a")), "error: field 1 has two different wire types");
  std::uint64_t state = 1;
  int accepted = 0;
  for (int i = 0; i < 5000; ++i) {
    std::string payload(24, '\0');
    for (char& c : payload) {
      state = (state * 6364136223846793005U) + 1442695040888963407U;
      c = static_cast<char>(state >> 56);
    }
    accepted += by_number(payload).starts_with('{') ? 1 : 0;
  }
  EXPECT_LT(accepted, 50);
}

}  // namespace cordwood::decoding::protobuf_test
