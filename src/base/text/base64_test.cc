#include "base/text/base64.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace cordwood::base64_test {
namespace {

std::string decoded(std::string_view text, Base64Alphabet alphabet = Base64Alphabet::standard) {
  const auto bytes = from_base64(text, alphabet);
  return bytes ? std::string(as_text(*bytes)) : "<rejected>";
}

TEST(Base64, MatchesTheVectorsOfRfc4648) {
  constexpr std::pair<std::string_view, std::string_view> kVectors[] = {
      {"", ""}, {"f", "Zg=="}, {"fo", "Zm8="}, {"foo", "Zm9v"}, {"foob", "Zm9vYg=="}, {"fooba", "Zm9vYmE="}};
  for (const auto& [plain, encoded] : kVectors) {
    EXPECT_EQ(to_base64(as_bytes(plain)), encoded);
    EXPECT_EQ(decoded(encoded), plain);
  }
}

TEST(Base64, AppendsAfterExistingText) {
  std::string out = "key=";
  append_base64(out, as_bytes("f"));
  EXPECT_EQ(out, "key=Zg==");
}

TEST(Base64, KeepsTheAlphabetsApart) {
  EXPECT_EQ(to_base64(as_bytes("\xFB\xFF")), "+/8=");
  EXPECT_EQ(to_base64_url(as_bytes("\xFB\xFF")), "-_8");
  EXPECT_EQ(decoded("-_8", Base64Alphabet::url), "\xFB\xFF");
  EXPECT_EQ(decoded("+_8", Base64Alphabet::either), "\xFB\xFF");
  EXPECT_EQ(decoded("-_8", Base64Alphabet::standard), "<rejected>");
  EXPECT_EQ(decoded("+/8", Base64Alphabet::url), "<rejected>");
}

TEST(Base64, IgnoresTheAmountOfPadding) {
  EXPECT_EQ(decoded("Zg"), "f");
  EXPECT_EQ(decoded("Zg====="), "f");
  EXPECT_EQ(decoded("Zm9vY"), "foo");
}

TEST(Base64, RejectsWhiteSpaceAndInnerPadding) {
  for (const char* text : {" Zm9", "Zm9v\n", "Zg==Zg==", "Z!", "Zm9\xC3"})
    EXPECT_EQ(decoded(text), "<rejected>") << text;
}

TEST(Base64, ConvertsLongInputInPieces) {
  std::string plain;
  for (int i = 0; i < 150'001; ++i) plain += static_cast<char>(i % 251);
  const std::string encoded = to_base64(as_bytes(plain));
  EXPECT_EQ(encoded.size(), 200'004U);
  EXPECT_TRUE(decoded(encoded) == plain);
}

}  // namespace
}  // namespace cordwood::base64_test
