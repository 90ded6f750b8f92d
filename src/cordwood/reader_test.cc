// Logs that only Kafka clients or older brokers can have written.
#include <filesystem>
#include <fstream>

#include "base/crc32c.h"
#include "cordwood/store_testing.h"
#include "record/builder.h"
#include "record/control_record.h"
#include "storage/log/partition_log.h"

namespace cordwood::embedding::reader_test {
namespace {

// Writes notes-0 with the storage layer, while no store has it open.
class ReaderTest : public StoreFixture {
 protected:
  void SetUp() override {
    ASSERT_TRUE(open_store().open_log("notes"));
    log_ =
        storage::PartitionLog::open({&files_, &clock_, &random_, &logger_}, directory_ + "/notes-0", {"notes", {0}}, {})
            .value();
  }

  void produce(std::int64_t producer, std::string_view value) {
    const bool is_transactional = producer >= 0;
    record::BatchBuilder builder({.base_offset = log_->log_end_offset(),
                                  .partition_leader_epoch = 0,
                                  .producer_id = producer,
                                  .producer_epoch = static_cast<std::int16_t>(is_transactional ? 0 : -1),
                                  .base_sequence = is_transactional ? sequences_[producer]++ : -1,
                                  .transactional = is_transactional});
    builder.add(clock_.now(), as_bytes(padding_), as_bytes(value));
    append(builder.build());
  }

  void end_transaction(std::int64_t producer, record::ControlType type) {
    append(record::make_marker_batch({log_->log_end_offset(), 0, {producer}, {0}, type, 0, clock_.now()}));
  }

  void append(BytesView batch) { ASSERT_EQ(log_->append_as_follower(batch).fault, storage::AppendFault::none); }

  Log reopen() {
    EXPECT_TRUE(log_->close_cleanly());
    log_.reset();
    std::filesystem::remove(directory_ + "/.kafka_cleanshutdown");
    return open_store().open_log("notes").value();
  }

  SystemClock clock_;
  SystemRandom random_;
  io::PosixFileSystem files_;
  std::shared_ptr<storage::PartitionLog> log_;
  std::map<std::int64_t, std::int32_t> sequences_;
  std::string padding_;
};

class TransactionReaderTest : public ReaderTest, public ::testing::WithParamInterface<std::size_t> {};

TEST_P(TransactionReaderTest, SeesOnlyCommittedRecordsFromEveryOffset) {
  padding_.resize(GetParam());
  produce(1, "aborted");
  produce(2, "committed");
  produce(-1, "plain");
  produce(1, "aborted");
  end_transaction(1, record::ControlType::abort);
  end_transaction(2, record::ControlType::commit);
  produce(1, "committed after an abort");
  end_transaction(1, record::ControlType::commit);
  produce(2, "aborted after a commit");
  end_transaction(2, record::ControlType::abort);
  produce(3, "open");
  produce(-1, "after an open transaction");
  const Log log = reopen();

  const Lines visible{"1 committed", "2 plain", "6 committed after an abort"};
  for (std::int64_t from = 0; from <= 10; ++from) {
    Lines expected = visible;
    std::erase_if(expected, [&](const std::string& line) { return std::stoi(line) < from; });
    Reader reader = log.read_from(Offset{from});
    EXPECT_EQ(lines_of(reader), expected) << from;
    EXPECT_EQ(reader.position(), Offset{10}) << from;
  }
}

// With the larger keys, a transaction and its marker are fetched separately.
INSTANTIATE_TEST_SUITE_P(KeyBytes, TransactionReaderTest, ::testing::Values(0, 600'000));

TEST_F(ReaderTest, ReadsMessagesOfKafkaZeroTen) {
  ByteWriter message;
  message.i8(1);  // magic
  message.i8(0);  // attributes
  message.i64(clock_.now().value);
  message.i32(-1);  // null key
  message.i32(3);
  message.bytes(as_bytes("old"));
  const ByteVector body = message.take();
  ByteWriter entry;
  entry.i64(0);
  entry.i32(static_cast<std::int32_t>(body.size() + 4));
  entry.u32(crc32_ieee(body));
  entry.bytes(body);
  ASSERT_TRUE(log_->close_cleanly());
  log_.reset();
  std::ofstream(directory_ + "/notes-0/00000000000000000000.log") << as_text(entry.take());
  std::filesystem::remove(directory_ + "/.kafka_cleanshutdown");

  const Log log = open_store().open_log("notes").value();
  ASSERT_TRUE(log.append({.value = "new"}));
  EXPECT_EQ(lines_of(log.read()), (Lines{"0 old", "1 new"}));
}

}  // namespace
}  // namespace cordwood::embedding::reader_test
