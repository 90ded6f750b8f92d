// A connection of a running node lets the Produce handler merge the requests of one read.
#include <gtest/gtest.h>

#include <atomic>

#include "broker/authorizer.h"
#include "io/memory_file_system.h"
#include "net/net_testing.h"
#include "node/node.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"

namespace cordwood::server::merged_produce_test {
namespace {

struct WriteCounter final : broker::Authorizer {
  broker::Verdict authorize(const broker::Exchange& /*request*/, broker::Operation operation,
                            broker::Resource /*resource*/, std::string_view /*name*/) const override {
    if (operation == broker::Operation::write) ++writes;
    return broker::Verdict::allowed;
  }

  mutable std::atomic<int> writes = 0;
};

template <class Request>
std::string framed_request(const Request& request, std::int16_t version) {
  protocol::Encoder encoder(Request::form(version));
  protocol::encode_request_header({Request::kApiKey, version, 1, "test"}, encoder);
  encode(request, encoder, version);
  return std::string(as_text(net::framed(as_text(encoder.take_bytes()))));
}

TEST(MergedProduce, RequestsOfOneReadAreAuthorizedOnce) {
  SystemClock clock;
  SeededRandom random{1};
  MemoryLogger logger;
  io::MemFileSystem files{&clock};
  const auto config =
      broker::Config::from_properties({{"log.dirs", "/data"}, {"listeners", "PLAINTEXT://127.0.0.1:0"}}, logger);
  const auto running = node::Node::bind({&files, &clock, &random, &logger}, config.value()).value();
  const auto authorizer = std::make_shared<WriteCounter>();
  broker::Broker::StartOptions options;
  options.authorizer = authorizer;
  running->start(std::move(options)).value();

  net::TestClient client(running->listeners().front().port);
  const protocol::CreateTopicsRequest creation{.topics = {{.name = "t", .num_partitions = 1, .replication_factor = 1}},
                                               .timeout_ms = 30'000};
  client.send(as_bytes(framed_request(creation, 4)));
  ASSERT_TRUE(client.receive_frame());

  record::BatchBuilder builder{record::BatchOptions{}};
  builder.add(clock.now(), {}, as_bytes("value"));
  const ByteVector batch = builder.build();
  const protocol::ProduceRequest produce{
      .acks = 1, .topic_data = {{.name = "t", .partition_data = {{0, protocol::Records{batch, {}}}}}}};
  const std::string request = framed_request(produce, 7);
  client.send(as_bytes(request + request + request));
  for (std::int64_t offset = 0; offset < 3; ++offset) {
    const std::string frame = client.receive_frame().value_or("");
    protocol::Decoder decoder(as_bytes(frame), protocol::Form::classic);
    EXPECT_EQ(decoder.i32(), 1);
    protocol::ProduceResponse response;
    decode(response, decoder, 7);
    ASSERT_TRUE(decoder.ok());
    EXPECT_EQ(response.responses.at(0).partition_responses.at(0).base_offset, offset);
  }
  EXPECT_EQ(authorizer->writes, 1);
}

}  // namespace
}  // namespace cordwood::server::merged_produce_test
