#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "decoding/decoder_testing.h"
#include "decoding/search/field_filter.h"
#include "decoding/search/number_text.h"
#include "decoding/search/text_search.h"

namespace cordwood::decoding::search_test {
namespace {

using namespace std::string_literals;

constexpr std::string_view kOrder = R"({"customer":{"id":17,"city":"Z\u00fcrich","vip":true,"note":null},
    "items":[{"sku":"A-1","price":9.90},{"sku":"B 2","price":"120.5","tags":["x",["y"]]}],"id":9007199254740993,
    "a.b":{"$c":"007"},"created":"2026-01-31T23:30:00.000001Z","empty":"","eq":"a=b"})";

Verdict verdict(const TestDecoder& test, const std::vector<std::string>& conditions, std::string_view value) {
  DecoderSession session(test.decoder);
  return FieldFilter::parse(conditions)->match(session, {"t", as_bytes(R"({"id":5})"), as_bytes(value), {}}).verdict;
}

TEST(FieldFilter, MatchesTheseConditions) {
  const TestDecoder test;
  for (const char* condition : {"customer.id=17",
                                " $.customer.id == 17.0 ",
                                "value:.customer['id']=1.7e1",
                                "customer.id>9",
                                "customer.id<=17",
                                "customer.city=Zürich",
                                R"(customer.city="Z\u00fcrich")",
                                "customer.vip=true",
                                "customer.note=null",
                                "customer!=null",
                                "customer.note!=1",
                                "items.sku=B 2",
                                "items[].sku=A-1",
                                "items[*].price=9.9",
                                "items[1].price>20",
                                "items.0.sku=A-1",
                                "items.tags=y",
                                "items.sku!=A-1",
                                "id=9007199254740993",
                                R"("a.b".$c=007)",
                                "created=2026-01-31",
                                "created>2026-02-01T00:30+01:00",
                                R"(empty="")",
                                "eq=a=b",
                                "key:id=5"}) {
    EXPECT_EQ(verdict(test, {condition}, kOrder), Verdict::match) << condition;
  }
}

TEST(FieldFilter, DoesNotMatchTheseConditions) {
  const TestDecoder test;
  for (const char* condition :
       {"id=17", R"(customer.id="17")", "customer.id!=17", "customer.id>17", "customer.id.x=17", "customer[0].id=17",
        "customer.vip='true'", "missing=null", "missing!=1", "items[0].sku=B 2", "items[2].sku=A-1", "items.price>200",
        "id=9007199254740992", "a.b.$c=007", R"("a.b".$c=7)", "customer.city>5", "created>2026-01-31",
        "created=2026-01-31T23:30:00Z", "key:id=17"}) {
    EXPECT_EQ(verdict(test, {condition}, kOrder), Verdict::no_match) << condition;
  }
  EXPECT_EQ(verdict(test, {"customer.id=17", "key:id=5"}, kOrder), Verdict::match);
  EXPECT_EQ(verdict(test, {"customer.id=17", "key:id=6"}, kOrder), Verdict::no_match);
}

TEST(FieldFilter, RejectsBadSyntax) {
  for (const std::string& condition : {""s, "id"s, "=1"s, "id="s, "a..b=1"s, "a.=1"s, "a[x]=1"s, "a[-1]=1"s, "a[1=1"s,
                                       "a[0]b=1"s, "\"a=1"s, "a=\"x\\"s, "a='x'y"s, "a=>1"s, "a!1"s}) {
    const Result<FieldFilter> filter = FieldFilter::parse(std::vector{condition});
    ASSERT_FALSE(filter) << condition;
    EXPECT_THAT(filter.error().what, testing::HasSubstr("is not a field filter"));
  }
}

TEST(FieldFilter, TellsUndecodableRecordsFromOthers) {
  TestDecoder test;
  test.add_schema(1, "a", 1, R"({"type":"record","name":"R","fields":[
      {"name":"id","type":"int"},{"name":"rest","type":"string"}]})");
  EXPECT_EQ(verdict(test, {"id=1"}, framed(1, "\x02\x02x")), Verdict::match);
  EXPECT_EQ(verdict(test, {"id=1"}, framed(1, "\x02\x02xy")), Verdict::undecodable);
  EXPECT_EQ(verdict(test, {"id=1"}, framed(9, "\x02\x02x")), Verdict::undecodable);
  EXPECT_EQ(verdict(test, {"id=1", "key:id=6"}, framed(9, "\x02\x02x")), Verdict::no_match);
  EXPECT_EQ(verdict(test, {"id=1"}, R"({"id":1,)"), Verdict::undecodable);
  EXPECT_EQ(verdict(test, {"id=1"}, "plain"), Verdict::no_match);
  EXPECT_EQ(verdict(test, {"$=plain"}, "plain"), Verdict::match);
  const std::string protobuf = framed(9, "\0\x08\x05"s);
  EXPECT_EQ(verdict(test, {"id=5"}, protobuf), Verdict::undecodable);
  EXPECT_EQ(verdict(test, {"1=5"}, protobuf), Verdict::match);
  EXPECT_EQ(verdict(test, {"1=6"}, protobuf), Verdict::no_match);
}

TEST(NumberText, OrdersNumbersExactly) {
  const std::vector<std::vector<std::string_view>> ascending = {{"-1e400"},
                                                                {"-10", "-1e1"},
                                                                {"-9.99"},
                                                                {"0", "-0.0", "0e9"},
                                                                {"0.05", ".050", "5e-2"},
                                                                {"1.5", "+001.50", "15E-1"},
                                                                {"1.5000000000000000000001"},
                                                                {"100", "100.", "0.1e3"}};
  for (std::size_t i = 0; i < ascending.size(); ++i) {
    for (std::size_t j = 0; j < ascending.size(); ++j) {
      for (const std::string_view a : ascending[i]) {
        EXPECT_TRUE(NumberText::parse(a)->compare(*NumberText::parse(ascending[j][0])) == (i <=> j)) << a << ' ' << j;
      }
    }
  }
  for (const char* text : {"", "-", ".", "1e", "1x", "1.2.3", "e5"}) EXPECT_FALSE(NumberText::parse(text)) << text;
}

TEST(TextSearch, SeesDecodedStrings) {
  const TestDecoder test;
  DecoderSession session(test.decoder);
  const auto search = [&](std::string_view value, std::string_view needle) {
    return search_decoded_text(session, {.topic = "t", .value = as_bytes(value)}, Part::value,
                               [needle](std::string_view text) { return text.contains(needle); })
        .verdict;
  };
  EXPECT_EQ(search(kOrder, "Zür"), Verdict::match);
  EXPECT_EQ(search(kOrder, "Bern"), Verdict::no_match);
  EXPECT_EQ(search("\xff\xfe", "Bern"), Verdict::no_match);
  EXPECT_EQ(search(framed(9, "\x01\x01"), "Bern"), Verdict::undecodable);
}

}  // namespace
}  // namespace cordwood::decoding::search_test
