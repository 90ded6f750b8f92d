#include "cli/input/json_file.h"

#include <gtest/gtest.h>

namespace cordwood::cli::json_file_test {
namespace {

Tried<std::int64_t> read_offset(std::string_view text, TrailingText trailing) {
  const JsonValue root = TRY(parse_json_file({"f", std::string(text)}, trailing));
  const JsonValue offset = TRY(root.field("offset"));
  return offset.int64();
}

std::string offset_in(std::string_view text, TrailingText trailing = TrailingText::reject) {
  const auto offset = read_offset(text, trailing);
  return offset ? std::to_string(*offset) : offset.error().message;
}

TEST(JsonFile, AcceptsFormsWithAClearMeaning) {
  for (const char* text : {
           R"({"offset":4})",
           R"({"offset":4.0,})",
           R"({"offset":"4"})",
           R"({"other":[{"offset":5},[],{},null,true,-1.5e-3,"\"}//",],"offse\u0074":4})",
           "// plan\n# for Monday\n{/* x */\"offset\":4// y\n}",
           "{\u00A0\"offset\":\u00A04\u00A0}",
       }) {
    EXPECT_EQ(offset_in(text), "4") << text;
  }
  EXPECT_EQ(offset_in(R"({"offset":9007199254740993.0})"), "9007199254740993") << "a double would round it";
}

TEST(JsonFile, ErrorsNameLineAndColumn) {
  const std::pair<std::string, std::string_view> cases[] = {
      {"", "f line 1, column 1: the file is empty."},
      {"\n nonsense", R"(f line 2, column 2: expected a JSON value but found "nonsense".)"},
      {"{\"a\":1\n \"offset\":4}", R"(f line 2, column 2: expected "," or "}" but found a string.)"},
      {"{\"\u00E9\" 1}", R"(f line 1, column 6: expected ":" but found "1".)"},
      {R"({"offset":)", "f line 1, column 11: expected a JSON value but found the end of the file."},
      {R"({"offset":4,,})", "f line 1, column 13: expected a key in double quotes"},
      {"{'offset':4}", R"(f line 1, column 2: expected a key in double quotes but found "'offset'". JSON needs)"},
      {"{\"offset:4}\n", "f line 1, column 2: this string has no closing quote"},
      {R"({"dir":"C:\kafka"})", "f line 1, column 8: this string has a control character or an invalid escape"},
      {"{} /* x", "f line 1, column 4: this comment has no closing */."},
      {R"({"offset":4,"offset":5})", R"(f line 1, column 13: the key "offset" appears twice)"},
      {R"({"offset":4} x)", R"(f line 1, column 14: found "x" after the end of the JSON.)"},
      {R"({"offset":null})", R"(f line 1, column 1: this object needs a value for "offset".)"},
      {R"({"Offset":4})", R"(f line 1, column 2: unknown key "Offset". Did you mean "offset"?)"},
      {R"({"offset":[4]})", "f line 1, column 11: expected a whole number but found an array."},
      {R"({"offset":4.5})", R"(f line 1, column 11: "4.5" is not a whole number.)"},
      {R"({"offset":1.23E+11})", R"(f line 1, column 11: "1.23E+11" omits its last digits)"},
      {std::string(100'000, '['), "f line 1, column 66: values are nested more than 64 levels deep."},
  };
  for (const auto& [text, message] : cases) EXPECT_TRUE(offset_in(text).starts_with(message)) << offset_in(text);
}

TEST(JsonFile, IgnoresTrailingProseButNotASecondDocument) {
  EXPECT_EQ(offset_in("{\"offset\":4}\nSave this.", TrailingText::ignore_prose), "4");
  EXPECT_TRUE(offset_in("{\"offset\":4}\nProposed\n{\"offset\":5}", TrailingText::ignore_prose)
                  .starts_with("f line 2, column 1: found \"Proposed\" after the end of the JSON."));
}

}  // namespace
}  // namespace cordwood::cli::json_file_test
