#include "remote_log/s3/s3_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "remote_log/s3/s3_testing.h"
#include "remote_log/s3/s3_writer.h"

namespace cordwood::remote_log::s3::s3_store_test {
namespace {

using security::response_text;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using Then = security::ScriptedServer::Then;

const std::string kStored = response_text(200, "", "ETag: \"a&b\"\r\n");
const std::string kBegun =
    response_text(200, "<InitiateMultipartUploadResult><UploadId>u/1+</UploadId></InitiateMultipartUploadResult>");
const std::string kCompleted = response_text(200, "  \n<CompleteMultipartUploadResult/>");

std::string range_response(std::string_view range, std::string_view body) {
  return response_text(206, body, fmt::format("Content-Range: bytes {}\r\n", range));
}

class S3StoreTest : public S3Test {
 protected:
  Result<std::string> read(std::int64_t position, std::size_t size) {
    ByteVector buffer(size);
    const std::size_t count = TRY(store().read("k", {position}, buffer, stop.get_token()));
    return std::string(as_text(buffer).substr(0, count));
  }

  Result<void> upload(const std::string& content, std::int64_t size_hint) {
    const std::unique_ptr<ObjectWriter> writer = TRY(store().create("k", {size_hint}, stop.get_token()));
    TRY(writer->write(as_bytes(content)));
    return writer->commit();
  }

  std::stop_source stop;
};

TEST_F(S3StoreTest, ReadsRangesUpToTheEndOfTheObject) {
  server.add(range_response("2-4/9", "cde"));
  server.add(range_response("7-8/9", "hi"));
  server.add(error_response(416, "InvalidRange"));
  EXPECT_EQ(*read(2, 3), "cde");
  EXPECT_EQ(*read(7, 5), "hi");
  EXPECT_EQ(*read(9, 5), "");
  EXPECT_EQ(server.requests()[0].header("range"), "bytes=2-4");
  EXPECT_EQ(server.requests()[2].connection, 1);
}

TEST_F(S3StoreTest, NeverTakesAnotherRangeOrAShortBodyForTheRequestedBytes) {
  server.add(range_response("0-2/9", "abc"));
  server.add(range_response("2-3/9", "cd"));
  server.add(range_response("2-4/9", "cdef"));
  server.add("HTTP/1.1 206 X\r\nContent-Length: 3\r\nContent-Range: bytes 2-4/9\r\n\r\nc", Then::hang_up);
  server.add(response_text(206, "xyz"));
  EXPECT_EQ(read(2, 3).error().code, Errc::io);
  EXPECT_EQ(server.requests().size(), 5);
}

TEST_F(S3StoreTest, AcceptsAWholeObjectOnlyForARangeFromItsStart) {
  server.add(response_text(200, "abcdef"));
  server.add(response_text(200, "abcdef"));
  EXPECT_EQ(*read(0, 3), "abc");
  EXPECT_THAT(read(2, 3).error().what, HasSubstr("to a range request with the HTTP status 200"));
}

TEST_F(S3StoreTest, ReadsAWholeObjectWithinItsLimit) {
  server.add(response_text(200, "<Error><Code>NoSuchKey</Code></Error>"));
  server.add(response_text(200, "abcd"));
  server.add("HTTP/1.1 200 X\r\nContent-Length: 99999999999\r\n\r\n");
  server.add(error_response(404, "NoSuchKey"));
  EXPECT_EQ(store().read_all("k", {37}, {})->size(), 37);
  EXPECT_EQ(store().read_all("k", {3}, {}).error().code, Errc::corrupt);
  EXPECT_EQ(store().read_all("k", {3}, {}).error().code, Errc::corrupt);
  const Error missing = store().read_all("k", {3}, {}).error();
  EXPECT_EQ(missing.code, Errc::not_found);
  EXPECT_EQ(missing.what, "cannot read s3://archive/k: the object does not exist");
}

TEST_F(S3StoreTest, RetriesWhatMaySucceedLater) {
  for (const std::string& failure :
       {error_response(503, "SlowDown"), error_response(500, "InternalError"), response_text(429),
        response_text(502, "<html>"), error_response(400, "RequestTimeout"), std::string("HTTP/1.1 2")}) {
    server.add(failure, Then::hang_up);
    server.add(range_response("0-0/1", "a"));
    const Result<std::string> content = read(0, 1);
    EXPECT_TRUE(content) << failure;
  }
}

TEST_F(S3StoreTest, GivesUpAfterTheLastAttempt) {
  settings.variables["AWS_MAX_ATTEMPTS"] = "2";
  for (int attempt = 0; attempt < 2; ++attempt) server.add(error_response(503, "SlowDown", "<Message>a\nb</Message>"));
  const Error error = read(0, 1).error();
  EXPECT_EQ(error.code, Errc::io);
  EXPECT_THAT(error.what, AllOf(HasSubstr("s3://archive/k"), HasSubstr("503 and SlowDown"), Not(HasSubstr("\n"))));
}

TEST_F(S3StoreTest, AWrongSettingIsNamedAndNeverLooksLikeAMissingObject) {
  const std::string elsewhere = "Location: http://127.0.0.1:1/\r\n";
  const std::pair<std::string, std::string> cases[] = {
      {error_response(404, "NoSuchBucket"), "rsm.config.storage.s3.bucket.name"},
      {response_text(404, "<html>Not found</html>"), "check AWS_ENDPOINT_URL"},
      {response_text(404), "check AWS_ENDPOINT_URL"},
      {response_text(307, "", elsewhere), "never followed; check AWS_ENDPOINT_URL"},
      {error_response(301, "PermanentRedirect", "", elsewhere + "x-amz-bucket-region: eu-west-1\r\n"),
       R"(region "eu-west-1", not in "us-east-1"; check rsm.config.storage.s3.region or AWS_REGION)"},
      {error_response(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>"), "\"eu-west-1\""},
      {error_response(403, "SignatureDoesNotMatch"), "check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"},
      {error_response(403, "InvalidAccessKeyId"), "check AWS_ACCESS_KEY_ID"},
      {error_response(403, "AccessDenied"), "s3:ListBucket"},
  };
  for (const auto& [response, advice] : cases) {
    server.add(response);
    server.add(response);
    const Error error = read(0, 1).error();
    EXPECT_EQ(error.code, Errc::invalid) << response;
    EXPECT_THAT(error.what, HasSubstr(advice));
    EXPECT_EQ(store().remove("other", {}).error().what, error.what);
  }
}

TEST_F(S3StoreTest, ShowsNoSecretThatTheServerRepeats) {
  server.add(error_response(400, "InvalidArgument", "<Message>bad key " + key_id + "</Message>"));
  EXPECT_THAT(read(0, 1).error().what, AllOf(HasSubstr("InvalidArgument"), Not(HasSubstr(key_id))));
}

TEST_F(S3StoreTest, SignsWithTheServersTimeAfterItRejectsOurs) {
  server.add(error_response(403, "RequestTimeTooSkewed", "", "Date: Wed, 15 Nov 2023 01:02:03 GMT\r\n"));
  EXPECT_EQ(probe().header("x-amz-date"), "20231115T010203Z");
  EXPECT_EQ(server.requests()[0].header("x-amz-date"), "20231114T221320Z");
  EXPECT_EQ(probe().header("x-amz-date"), "20231115T010203Z");
  EXPECT_THAT(logger.lines(), ElementsAre(HasSubstr("10123 s behind")));
}

TEST_F(S3StoreTest, RemovesAMissingObject) {
  server.add(error_response(404, "NoSuchKey"));
  EXPECT_TRUE(store().remove("a b+/ü", {}));
  EXPECT_THAT(server.lines(), ElementsAre("DELETE /archive/a%20b%2B/%C3%BC"));
}

TEST_F(S3StoreTest, ListsAllPages) {
  server.add(response_text(200, R"(<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Contents>
      <Key>p/a&amp;b&#xE9;&#10;</Key><LastModified>1970-01-01T00:00:01.500Z</LastModified><Size>7</Size></Contents>
      <IsTruncated>true</IsTruncated><NextContinuationToken>t=/+</NextContinuationToken></ListBucketResult>)"));
  server.add(response_text(200, "<ListBucketResult><Contents><Key>p/cut</Key><Size>1</Size></Contents>"));
  server.add(
      response_text(200, "<ListBucketResult><Contents><Key>p/c</Key><Size>0</Size></Contents></ListBucketResult>"));
  std::vector<std::string> seen;
  const auto note = [&](const ObjectInfo& o) { seen.push_back(fmt::format("{} {} {}", o.key, o.size, o.modified)); };
  EXPECT_TRUE(store().list("p/", note, {}));
  EXPECT_THAT(seen, ElementsAre("p/a&bé\n 7 1500", "p/c 0 -1"));
  EXPECT_EQ(server.lines()[2], "GET /archive/?continuation-token=t%3D%2F%2B&list-type=2&prefix=p%2F");
}

TEST_F(S3StoreTest, NeverTakesAnIncompleteOrForeignListForAWholeOne) {
  server.add(response_text(200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"));
  server.add(response_text(200, "<ListAllMyBucketsResult/>"));
  EXPECT_EQ(store().list("", {}, {}).error().code, Errc::io);
  EXPECT_EQ(store().list("", {}, {}).error().code, Errc::invalid);
}

TEST_F(S3StoreTest, PutsASmallObjectWithItsDigestsAndRepeatsACorruptedPut) {
  set("s3.storage.class", "STANDARD_IA");
  server.add(error_response(400, "BadDigest"));
  server.add(kStored);
  EXPECT_TRUE(upload("abc", 3));
  const auto put = server.requests().at(1);
  EXPECT_EQ(put.line(), "PUT /archive/k");
  EXPECT_EQ(put.body, "abc");
  EXPECT_EQ(put.header("content-md5"), "kAFQmDzST7DWlj99KOF/cg==");
  EXPECT_EQ(put.header("x-amz-content-sha256"), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  EXPECT_EQ(put.header("x-amz-storage-class"), "STANDARD_IA");
}

TEST_F(S3StoreTest, AServerThatAcceptsEverythingHasStoredNothing) {
  server.add(response_text(200, "<html>Welcome</html>"));
  EXPECT_THAT(upload("abc", 3).error().what, HasSubstr("without an ETag; check AWS_ENDPOINT_URL"));
}

TEST_F(S3StoreTest, UploadsSmallerPartsWhileMemoryIsShortAndRepeatsALateFailure) {
  environment.memory = std::make_shared<MemoryPool>(ByteCount{MiB});
  const std::string content = std::string(5 * MiB, 'a') + "tail";
  for (const std::string& response : {kBegun, kStored, kStored, error_response(200, "InternalError"), kCompleted}) {
    server.add(response);
  }
  EXPECT_TRUE(upload(content, 10));  // the hint is far too low
  const std::string complete = "POST /archive/k?uploadId=u%2F1%2B";
  EXPECT_THAT(server.lines(), ElementsAre("POST /archive/k?uploads=", "PUT /archive/k?partNumber=1&uploadId=u%2F1%2B",
                                          "PUT /archive/k?partNumber=2&uploadId=u%2F1%2B", complete, complete));
  const auto requests = server.requests();
  EXPECT_TRUE(requests[1].body + requests[2].body == content);
  EXPECT_THAT(requests[4].body, HasSubstr("<PartNumber>2</PartNumber><ETag>&quot;a&amp;b&quot;</ETag>"));
  EXPECT_EQ(environment.memory->used(), ByteCount{0});
}

TEST_F(S3StoreTest, ReservesItsBuffers) {
  environment.memory = std::make_shared<MemoryPool>(ByteCount{16 * MiB});
  const auto first = store().create("a", {GiB}, {});
  EXPECT_EQ(environment.memory->used(), ByteCount{8 * MiB});
  const auto second = store().create("b", {GiB}, {});
  EXPECT_EQ(environment.memory->used(), ByteCount{13 * MiB});
  EXPECT_EQ(store().create("c", {GiB}, {}).error().code, Errc::limit);
  EXPECT_TRUE(store().create("d", {KiB}, {}));
}

TEST(S3PartSize, GrowsToStayWithinTheLimitOfParts) {
  EXPECT_EQ(buffer_sizes_for({GiB}, {25 * MiB}), (BufferSizes{{5 * MiB}, {25 * MiB}}));
  const BufferSizes huge = buffer_sizes_for({1000 * GiB}, {25 * MiB});
  EXPECT_GE(huge.min.value * kMaxParts, 1000 * GiB);
  EXPECT_EQ(huge.wanted, huge.min);
}

class S3MultipartTest : public S3StoreTest {
 protected:
  S3MultipartTest() {
    set("s3.multipart.upload.part.size", std::to_string(5 * MiB));
    server.add(kBegun);
  }

  const std::string content = std::string((5 * MiB) + 1, 'a');
  const std::string abort = "DELETE /archive/k?uploadId=u%2F1%2B";
};

TEST_F(S3MultipartTest, AFailedPartIsNeverCommittedAndAbortsTheUpload) {
  server.add(error_response(403, "AccessDenied"));
  server.add(response_text(204));
  std::unique_ptr<ObjectWriter> writer = *store().create("k", {GiB}, {});
  EXPECT_FALSE(writer->write(as_bytes(content)));
  EXPECT_FALSE(writer->commit());
  writer.reset();
  EXPECT_EQ(server.lines().back(), abort);
}

TEST_F(S3MultipartTest, AnErrorWithTheStatus200FailsTheCommit) {
  for (const std::string& response : {kStored, kStored, error_response(200, "InvalidPart"), response_text(204)}) {
    server.add(response);
  }
  EXPECT_THAT(upload(content, GiB).error().what, HasSubstr("InvalidPart"));
  EXPECT_EQ(server.lines().back(), abort);
}

TEST_F(S3MultipartTest, AStopEndsAHungUploadAndItsHungAbort) {
  server.add("");
  server.add("");
  const std::jthread stopper([this] {
    server.wait_for_requests(2);
    stop.request_stop();
    server.wait_for_requests(3);
    clock.advance({500});
  });
  EXPECT_EQ(upload(content, GiB).error().code, Errc::closed);
  EXPECT_EQ(server.lines().back(), abort);
  EXPECT_TRUE(logger.contains("lifecycle rule"));
}

// Aiven's issue 820: uploads hung for ever without an error.
TEST_F(S3StoreTest, EveryRequestHasADeadlineWithoutAnySetting) {
  server.add("");
  const std::jthread timer([this] {
    server.wait_for_requests(1);
    clock.advance({60'000});
  });
  EXPECT_THAT(upload("abc", 3).error().what, HasSubstr("did not respond in time"));
}

TEST_F(S3StoreTest, AHungAttemptIsRepeatedAfterItsOwnTimeout) {
  set("s3.api.call.attempt.timeout", "100");
  server.add("");
  server.add(kStored);
  const std::jthread timer([this] {
    server.wait_for_requests(1);
    clock.advance({100});
  });
  EXPECT_TRUE(upload("abc", 3));
}

}  // namespace
}  // namespace cordwood::remote_log::s3::s3_store_test
