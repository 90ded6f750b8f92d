#include "broker/share_fetch/dead_letters/writer.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "broker/broker_testing.h"
#include "broker/share_fetch/manager.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "record/record.h"

namespace cordwood::broker::share_fetch {
namespace {

class DeadLetterWriterTest : public testing::Test {
 protected:
  using Lines = std::vector<std::string>;
  static constexpr const char* kEnable = "errors.deadletterqueue.group.enable";
  static constexpr const char* kTopicName = "errors.deadletterqueue.topic.name";

  DeadLetterWriterTest() {
    broker_.create_topic("orders", 4);
    set(metadata::ResourceType::group, "g", kTopicName, "dlq.g");
  }
  ~DeadLetterWriterTest() override { writer_->stop(); }

  void set(metadata::ResourceType type, const std::string& name, const std::string& key, const std::string& value) {
    protocol::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<std::int8_t>(type);
    resource.resource_name = name;
    auto& config = resource.configs.emplace_back();
    config.name = key;
    config.value = value;
    EXPECT_EQ(broker_.call<protocol::IncrementalAlterConfigsResponse>(request, 1)->responses.at(0).error_code,
              protocol::ErrorCode::NONE);
  }

  // Reports offsets of orders-3, and waits until the writer is done with them.
  void write(std::vector<DeadLetters> letters) {
    std::atomic<bool> is_done = false;
    writer_->write("g", broker_->partitions().find({"orders", PartitionId{3}}), std::move(letters),
                   [&] { is_done = true; });
    while (!is_done) {
      broker_.advance({1});
      std::this_thread::yield();
    }
  }

  // Returns each record's value and the values of its headers.
  Lines read(std::int32_t partition) {
    const storage::PartitionLog& log = *broker_->partitions().find({"dlq.g", PartitionId{partition}})->log();
    Lines lines;
    for (Offset offset{0}; offset < log.high_watermark(); offset = Offset{std::ssize(lines)}) {
      const FileRange range = log.read({.from = offset, .max_bytes = {1}, .at_least_one_batch = true}).value().range;
      ByteVector bytes(static_cast<std::size_t>(range.size.value));
      EXPECT_TRUE(range.source->read_at(range.position, bytes));
      EXPECT_TRUE(record::for_each_record(record::BatchView(bytes), [&](const record::RecordView& letter) {
        std::string& line = lines.emplace_back(letter.value ? as_text(*letter.value) : "null");
        for (const record::HeaderView& header : letter.headers)
          line += fmt::format("|{}", as_text(header.value.value()));
        return record::Walk::go_on;
      }));
    }
    return lines;
  }

  TestBroker broker_;
  std::shared_ptr<DeadLetterWriter> writer_ =
      std::make_shared<DeadLetterWriter>(broker_->share_partitions().dependencies());
};

TEST_F(DeadLetterWriterTest, WritesOneRecordPerOffsetToTheMatchingPartition) {
  broker_.create_topic("dlq.g", 2, {{kEnable, "true"}});
  broker_.produce("orders", 3, {"a", "b", "c"});
  write({{Offset{0}, Offset{1}, 1, DeadLetterCause::rejected},
         {Offset{2}, Offset{2}, 5, DeadLetterCause::delivery_limit}});
  EXPECT_EQ(read(1),
            (Lines{"null|orders|3|0|g|1|Offset rejected by client.", "null|orders|3|1|g|1|Offset rejected by client.",
                   "null|orders|3|2|g|5|Offset delivery count exceeded the threshold."}));
}

TEST_F(DeadLetterWriterTest, CopiesTheRecordsThatExistAndFit) {
  broker_.create_topic("dlq.g", 1, {{kEnable, "true"}, {"max.message.bytes", "600"}});
  set(metadata::ResourceType::group, "g", "errors.deadletterqueue.copy.record.enable", "true");
  broker_.produce("orders", 3, {"deleted", "b", "kept"});
  broker_.produce("orders", 3, {std::string(500, 'x'), "e", "f"});
  ASSERT_TRUE(broker_->partitions().find({"orders", PartitionId{3}})->log()->advance_log_start(Offset{1}));
  write({{Offset{0}, Offset{1}, 1}, {Offset{3}, Offset{6}, 1}, {Offset{2}, Offset{2}, 1}});
  Lines values;
  for (const std::string& line : read(0)) values.push_back(line.substr(0, line.find("|g|")));
  EXPECT_EQ(values, (Lines{"null|orders|3|0", "b|orders|3|1", "null|orders|3|3", "e|orders|3|4", "f|orders|3|5",
                           "null|orders|3|6", "kept|orders|3|2"}));
}

TEST_F(DeadLetterWriterTest, CreatesTheTopicOnlyIfTheBrokerAllowsIt) {
  write({{Offset{0}, Offset{0}, 1}});
  EXPECT_TRUE(broker_.logger().contains("the topic dlq.g does not exist"));
  set(metadata::ResourceType::broker, "", "errors.deadletterqueue.auto.create.topics.enable", "true");
  write({{Offset{1}, Offset{1}, 1}});
  EXPECT_EQ(read(0), Lines{"null|orders|3|1|g|1|Offset rejected by client."});
  EXPECT_EQ(broker_->image()->config({metadata::ResourceType::topic, "dlq.g"}),
            (metadata::ConfigValues{{kEnable, "true"}, {"message.timestamp.type", "CreateTime"}}));
}

TEST_F(DeadLetterWriterTest, WritesOnlyToTopicsThatAreMeantForIt) {
  broker_.create_topic("dlq.g");
  write({{Offset{0}, Offset{0}, 1}});
  EXPECT_TRUE(broker_.logger().contains("lacks the config errors.deadletterqueue.group.enable=true"));

  set(metadata::ResourceType::topic, "dlq.g", kEnable, "true");
  set(metadata::ResourceType::broker, "", "errors.deadletterqueue.topic.name.prefix", "failed.");
  broker_.advance({1'000});
  write({{Offset{0}, Offset{0}, 1}});
  EXPECT_TRUE(broker_.logger().contains("does not start with \"failed.\""));
  EXPECT_EQ(read(0), Lines{});
}

TEST_F(DeadLetterWriterTest, GivesUpWhenTheTopicRejectsTheBatch) {
  broker_.create_topic("dlq.g", 1, {{kEnable, "true"}, {"cleanup.policy", "compact"}});
  write({{Offset{0}, Offset{0}, 1}});
  EXPECT_TRUE(broker_.logger().contains("INVALID_RECORD"));
  EXPECT_EQ(read(0), Lines{});
}

}  // namespace
}  // namespace cordwood::broker::share_fetch
