// The load generator must not flatter a broker: it sends what real clients send, counts latency from the schedule, and
// fails on a wrong response.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <thread>

#include "../../bench/broker/generator/worker.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace cordwood::bench::load_generator_test {
namespace {

using protocol::ErrorCode;
using testing::HasSubstr;

constexpr std::int64_t kOneSecondNs = 1'000'000'000;

template <class T>
std::string error_of(const Result<T>& result) {
  return result ? "no error" : result.error().message();
}

template <class Response>
ByteVector body_of(const Response& response, std::int16_t version) {
  protocol::Encoder encoder(protocol::Form::flexible);
  encoder.uvarint(0);
  encode(response, encoder, version);
  return encoder.take_bytes();
}

// A topic of one partition with offsets 0 to 4.
Topic one_partition() {
  return {.id = {1, 2}, .start_offsets = {0}, .end_offsets = {5}};
}

ByteVector produce_response(std::int64_t base_offset, ErrorCode error = ErrorCode::NONE) {
  protocol::ProduceResponse response;
  response.responses.push_back(
      {.topic_id = one_partition().id, .partition_responses = {{.error_code = error, .base_offset = base_offset}}});
  return body_of(response, kProduceVersion);
}

ByteVector batch_at(std::int64_t offset) {
  record::BatchBuilder builder({.base_offset = {offset}});
  builder.add({1}, {}, as_bytes("value"));
  return builder.build();
}

ByteVector fetch_response(const ByteVector& records, ErrorCode error = ErrorCode::NONE) {
  protocol::FetchResponse response;
  response.responses.push_back(
      {.topic_id = one_partition().id,
       .partitions = {{.error_code = error, .high_watermark = 5, .records = protocol::Records{records, {}}}}});
  return body_of(response, kFetchVersion);
}

// Acknowledges every request until the connection closes.
void acknowledge_all(net::UniqueFd socket) {
  FrameBuffer frames;
  std::int64_t offset = one_partition().end_offsets[0];
  while (frames.read(socket.get())) {
    while (const auto frame = frames.next()) {
      const ByteVector body = produce_response(offset++);
      ByteWriter response;
      response.i32(static_cast<std::int32_t>(4 + body.size()));
      response.bytes(frame->subspan(4, 4));
      response.bytes(body);
      ASSERT_EQ(::send(socket.get(), response.view().data(), response.size(), MSG_NOSIGNAL), response.size());
    }
  }
}

Result<Tally> produce_to_mock(const Options& options, std::int64_t start_ns) {
  const Topic topic = one_partition();
  const auto batches = prepare_batches(options);
  int sockets[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM, 0, sockets) != 0) return system_error("socketpair", errno);
  (void)::fcntl(sockets[0], F_SETFL, O_NONBLOCK);
  const std::jthread broker(acknowledge_all, net::UniqueFd(sockets[1]));
  const std::atomic<bool> stop = false;
  Worker worker(options, stop);
  worker.add(0, net::UniqueFd(sockets[0]),
             std::make_unique<Producer>(ProducerIdentity{}, batches, topic, groups_of(0, options, topic)));
  TRY(worker.run(start_ns));
  return worker.tally();
}

TEST(LoadSchedule, SpacesRequestsEvenlyOverTheConnectionsWithoutDrift) {
  const Schedule schedule{.start_ns = 7, .rate = 3, .connections = 2};
  EXPECT_EQ(schedule.due_ns(0, 0), 7);
  EXPECT_EQ(schedule.due_ns(1, 0), 7 + 333'333'333);
  EXPECT_EQ(schedule.due_ns(0, 1), 7 + 666'666'666);
  EXPECT_EQ(schedule.due_ns(0, 3'000'000), 7 + 2'000'000 * kOneSecondNs);
}

TEST(LoadWorker, AnOpenLoopSendsEveryLateRequestAndCountsItsWait) {
  // The whole second of load was due 10 to 9 seconds ago, and only one request fits into the pipeline.
  const std::int64_t start_ns = SystemClock().monotonic().value - 10 * kOneSecondNs;
  const auto tally = produce_to_mock({.in_flight = 1, .rate = 100, .seconds = 1}, start_ns);
  ASSERT_EQ(error_of(tally), "no error");
  EXPECT_EQ(tally->requests, 100);
  EXPECT_GE(tally->latency.percentile_us(0.01), 9e6);
  EXPECT_GE(tally->latency.percentile_us(1), 10e6);
}

TEST(LoadWorker, AClosedLoopSendsRequestsThatAreLargerThanTheSocketBuffer) {
  const auto tally =
      produce_to_mock({.in_flight = 3, .record_bytes = 500'000, .megabytes = 4}, SystemClock().monotonic().value);
  ASSERT_EQ(error_of(tally), "no error");
  // The last request crosses the limit, and its value has at most 750,000 bytes.
  EXPECT_THAT(tally->counts.bytes, testing::AllOf(testing::Ge(4'000'000), testing::Lt(4'751'000)));
  EXPECT_EQ(tally->counts.records, tally->requests);
}

TEST(LoadHistogram, PercentilesAreAtMostHalfAPercentHigh) {
  Histogram first;
  Histogram second;
  EXPECT_EQ(first.percentile_us(0.5), 0);
  for (std::int64_t us = 1; us <= 1000; ++us) (us % 2 ? first : second).add(us * 1000);
  first.merge(second);
  for (const double us : {1.0, 500.0, 990.0, 1000.0}) {
    EXPECT_THAT(first.percentile_us(us / 1000), testing::AllOf(testing::Ge(us), testing::Le(us * 1.005)));
  }
}

TEST(LoadProducer, SendsValidIdempotentBatchesWithASequenceForEachPartition) {
  const Options options{.partitions_per_request = 2, .records_per_batch = 30};
  const Topic topic{.id = {1, 2}, .end_offsets = {0, 0, 0}};
  const auto batches = prepare_batches(options);
  Producer producer({.id = 1LL << 40, .epoch = 3}, batches, topic, groups_of(0, options, topic));
  std::vector<std::int32_t> next_sequences(3);
  std::set<std::size_t> sizes;
  for (std::int64_t sequence = 0; sequence < 10; ++sequence) {
    ByteWriter body;
    std::int64_t bytes = producer.write_request(sequence, body);
    protocol::ProduceRequest request;
    protocol::Decoder decoder(body.view(), protocol::Form::flexible);
    decode(request, decoder, kProduceVersion);
    ASSERT_TRUE(decoder.ok() && decoder.remaining() == 0);
    EXPECT_EQ(request.acks, -1);
    for (const auto& partition : request.topic_data.at(0).partition_data) {
      const record::BatchView batch = record::BatchView::parse(partition.records->bytes).value();
      std::int32_t& next_sequence = next_sequences.at(static_cast<std::size_t>(partition.index));
      EXPECT_TRUE(batch.crc_is_valid());
      EXPECT_EQ(batch.header().producer_id, 1LL << 40);
      EXPECT_EQ(batch.header().producer_epoch, 3);
      EXPECT_EQ(batch.header().base_sequence, next_sequence);
      next_sequence += batch.record_count();
      sizes.insert(batch.bytes().size());
      bytes -= std::ssize(batch.bytes());
    }
    EXPECT_EQ(bytes, 0);
  }
  EXPECT_THAT(next_sequences, testing::ElementsAre(150, 150, 150));
  EXPECT_GT(sizes.size(), 5U);
}

TEST(LoadProducer, RejectsErrorsDuplicatesAndShortResponses) {
  const Topic topic = one_partition();
  const Options options{.records_per_batch = 2};
  const auto batches = prepare_batches(options);
  Producer producer({}, batches, topic, groups_of(0, options, topic));
  EXPECT_EQ(producer.check(0, produce_response(5))->records, 2);
  EXPECT_THAT(error_of(producer.check(1, produce_response(6))), HasSubstr("offset 6 was assigned before"));
  EXPECT_THAT(error_of(producer.check(1, produce_response(-1, ErrorCode::CORRUPT_MESSAGE))),
              HasSubstr("CORRUPT_MESSAGE"));
  ByteVector cut = produce_response(7);
  cut.pop_back();
  EXPECT_THAT(error_of(producer.check(1, cut)), HasSubstr("malformed"));
}

TEST(LoadConsumer, RejectsErrorsGapsCorruptionAndEmptyResponses) {
  const Topic topic = one_partition();
  const Options options{.mode = Mode::fetch};
  Consumer consumer(options, topic, groups_of(0, options, topic));
  EXPECT_EQ(consumer.check(0, fetch_response(batch_at(0)))->records, 1);
  EXPECT_THAT(error_of(consumer.check(1, fetch_response(batch_at(2)))), HasSubstr("expected offset 1, got 2"));
  EXPECT_THAT(error_of(consumer.check(1, fetch_response({}))), HasSubstr("no records"));
  EXPECT_THAT(error_of(consumer.check(1, fetch_response({}, ErrorCode::OFFSET_OUT_OF_RANGE))),
              HasSubstr("OFFSET_OUT_OF_RANGE"));
  ByteVector corrupt = batch_at(1);
  corrupt.back() ^= std::byte{1};
  EXPECT_THAT(error_of(consumer.check(1, fetch_response(corrupt))), HasSubstr("wrong checksum"));
}

TEST(LoadOptions, ErrorsNameTheOption) {
  const auto error_for = [](const std::vector<std::string_view>& words) { return error_of(parse_options(words)); };
  EXPECT_EQ(error_for({"produce", "--port=1", "--topic=a", "--seconds=0.5"}), "no error");
  EXPECT_THAT(error_for({"produce", "--topic=a"}), HasSubstr("--port=N is missing"));
  EXPECT_THAT(error_for({"produce", "--topic=a", "--connections=0"}), HasSubstr("--connections needs a number"));
  EXPECT_THAT(error_for({"produce", "--topic=a", "--in-flight=6"}), HasSubstr("from 1 to 5"));
  EXPECT_THAT(error_for({"produce", "--topic=a", "--seconds=nan"}), HasSubstr("--seconds needs a number"));
  EXPECT_THAT(error_for({"produce", "--topic=a", "--size=1"}), HasSubstr("unknown option '--size=1'"));
  EXPECT_THAT(error_for({"latency", "--port=1", "--topic=a"}), HasSubstr("needs a --rate"));
}

}  // namespace
}  // namespace cordwood::bench::load_generator_test
