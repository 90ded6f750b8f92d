#include "remote_log/s3/xml.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>

namespace cordwood::remote_log::s3::xml_test {
namespace {

constexpr std::string_view kDocument =
    "<?xml version=\"1.0\"?>\n<!-- <c> --><s3:a xmlns:s3=\"x\"><b>&lt;&#34;&#x1F600;<![CDATA[&<]]></b><e /></s3:a >";

TEST(S3Xml, ReadsElementsAndReferences) {
  const XmlElement root = parse_xml(kDocument).value();
  EXPECT_EQ(root.name, "a");
  EXPECT_EQ(root["b"].text, "<\"😀&<");
  EXPECT_EQ(root["e"].name, "e");
  EXPECT_EQ(root["absent"]["b"].text, "");
}

TEST(S3Xml, RejectsEveryTruncation) {
  for (std::size_t size = 0; size < kDocument.size(); ++size)
    EXPECT_FALSE(parse_xml(kDocument.substr(0, size))) << size;
}

TEST(S3Xml, RejectsMalformedAndDeepDocuments) {
  std::string deep = "<a/>";
  for (int depth = 0; depth < 20; ++depth) deep.insert(0, "<a>").append("</a>");
  for (const char* text : {"<a></b>", "</a>", "</>", "<a>&x;</a>", "<a>&#;</a>", "<a>&#x110000;</a>", "<a>&</a>",
                           "<!DOCTYPE a><a/>", deep.c_str()}) {
    EXPECT_FALSE(parse_xml(text)) << text;
  }
}

}  // namespace
}  // namespace cordwood::remote_log::s3::xml_test
