#include "broker/transactions/transaction_codec.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <fstream>
#include <functional>
#include <iterator>
#include <string>
#include <vector>

#include "base/source_path_testing.h"
#include "broker/transactions/transaction_rules.h"
#include "broker/transactions/transaction_store.h"
#include "record/batch.h"
#include "record/record.h"

namespace cordwood::broker::transactions::transaction_codec_test {
namespace {

std::string hex(BytesView bytes) {
  std::string text;
  for (const std::byte byte : bytes) text += fmt::format("{:02x}", static_cast<unsigned>(byte));
  return text;
}

TransactionRecord sample() {
  Transaction transaction;
  transaction.producer = {ProducerId{7}, ProducerEpoch{3}};
  transaction.previous_producer_id = ProducerId{7};
  transaction.timeout = DurationMs{60'000};
  transaction.state = TransactionState::ongoing;
  transaction.partitions = {{"t", PartitionId{0}}, {"t", PartitionId{2}}};
  transaction.started_at = TimestampMs{1};
  transaction.updated_at = TimestampMs{2};
  return {"tx", transaction};
}

Result<TransactionRecord> decode_again(const EncodedTransaction& encoded) {
  return decode_transaction(encoded.key, encoded.value ? std::optional<BytesView>(*encoded.value) : std::nullopt);
}

// docs/contributing/formats/transaction_state.md shows these bytes.
TEST(TransactionCodec, Version0HasNoTaggedFields) {
  const EncodedTransaction encoded = encode_transaction(sample(), TransactionVersion::v0);
  EXPECT_EQ(hex(encoded.key), "000000027478");
  EXPECT_EQ(hex(*encoded.value),
            "0000"
            "0000000000000007"
            "0003"
            "0000ea60"
            "01"
            "00000001"
            "000174"
            "00000002"
            "00000000"
            "00000002"
            "0000000000000002"
            "0000000000000001");
  TransactionRecord expected = sample();
  expected.value->previous_producer_id.reset();
  EXPECT_EQ(decode_again(encoded).value(), expected);
}

TEST(TransactionCodec, AClientOfVersion2KeepsItsFieldsAtEveryLevel) {
  TransactionRecord record = sample();
  record.value->client_version = TransactionVersion::v2;
  record.value->next_producer_id = ProducerId{8};
  for (const auto level : {TransactionVersion::v0, TransactionVersion::v1, TransactionVersion::v2}) {
    EXPECT_EQ(decode_again(encode_transaction(record, level)).value(), record);
  }
}

TEST(TransactionCodec, Tombstone) {
  const TransactionRecord tombstone{"tx", std::nullopt};
  const EncodedTransaction encoded = encode_transaction(tombstone, TransactionVersion::v2);
  EXPECT_FALSE(encoded.value);
  EXPECT_EQ(decode_again(encoded).value(), tombstone);
}

TEST(TransactionCodec, UnknownAndCorruptRecords) {
  constexpr std::size_t kStatusPosition = 16;
  const EncodedTransaction good = encode_transaction(sample(), TransactionVersion::v1);
  const auto changed = [&](const std::function<void(EncodedTransaction&)>& change) {
    EncodedTransaction encoded = good;
    change(encoded);
    return decode_again(encoded);
  };
  const auto with_value_byte = [&](std::size_t position, int byte) {
    return changed([&](EncodedTransaction& encoded) { (*encoded.value)[position] = static_cast<std::byte>(byte); });
  };
  EXPECT_EQ(changed([](auto& encoded) { encoded.key[1] = std::byte{1}; }).error().code, Errc::unsupported);
  EXPECT_EQ(with_value_byte(1, 2).error().code, Errc::unsupported);
  EXPECT_EQ(with_value_byte(2, 0x80).error().code, Errc::corrupt);  // a negative producer id
  EXPECT_EQ(with_value_byte(kStatusPosition, 8).error().code, Errc::corrupt);
  EXPECT_FALSE(with_value_byte(kStatusPosition, 6).value().value);
  EXPECT_EQ(with_value_byte(kStatusPosition, 7).value(), sample());
  for (std::size_t size = 0; size < good.value->size(); ++size) {
    EXPECT_EQ(changed([&](auto& encoded) { encoded.value->resize(size); }).error().code, Errc::corrupt) << size;
  }
  for (std::size_t size = 0; size < good.key.size(); ++size) {
    EXPECT_EQ(changed([&](auto& encoded) { encoded.key.resize(size); }).error().code, Errc::corrupt) << size;
  }
  // The value ends with one tagged field of 10 bytes. Another one, with an unknown tag, is skipped.
  const auto add_unknown_tag = [](EncodedTransaction& encoded) {
    (*encoded.value)[encoded.value->size() - 11] = std::byte{2};
    encoded.value->insert(encoded.value->end(), {std::byte{9}, std::byte{1}, std::byte{0}});
  };
  EXPECT_EQ(changed(add_unknown_tag).value(), sample());
}

void for_each_golden_record(const std::function<void(const record::BatchHeader&, const record::RecordView&)>& visit) {
  std::ifstream file(
      source_path("tests/golden/kafka-4.4.0/transaction-state/data/__transaction_state-0/00000000000000000000.log"),
      std::ios::binary);
  const std::string bytes(std::istreambuf_iterator<char>(file), {});
  int count = 0;
  for (BytesView rest = as_bytes(bytes); !rest.empty();) {
    const record::BatchView batch = record::BatchView::parse(rest).value();
    rest = rest.subspan(batch.bytes().size());
    ASSERT_TRUE(record::for_each_record(batch, [&](const record::RecordView& record) {
      visit(batch.header(), record);
      ++count;
      return record::Walk::go_on;
    }));
  }
  EXPECT_EQ(count, 65);
}

// Returns the value that the rules write for the request that made Kafka write `written`.
Transaction value_by_the_rules(const Transaction* current, const Transaction& written) {
  Command command;
  if (written.state == TransactionState::empty) {
    command = InitProducer{written.timeout, std::nullopt};
  } else if (written.state == TransactionState::ongoing) {
    command = AddPartitions{current->producer, written.partitions, TransactionVersion::v2};
  } else if (written.is_completing()) {
    command = EndTransaction{current->producer, marker_of(written, LeaderEpoch{0}).result, TransactionVersion::v2};
  } else {
    return completed(*current, written.updated_at);
  }
  return decide(current, command, {written.updated_at, TransactionVersion::v2, written.producer.id, {}}).next.value();
}

TEST(KafkaTransactionLog, TheRulesWriteTheSameBytes) {
  TransactionStore store;
  for_each_golden_record([&](const record::BatchHeader& header, const record::RecordView& record) {
    const TransactionRecord kafka = decode_transaction(*record.key, record.value).value();
    const Transaction ours = value_by_the_rules(store.find(kafka.transactional_id), *kafka.value);
    const EncodedTransaction encoded = encode_transaction({kafka.transactional_id, ours}, TransactionVersion::v2);
    EXPECT_EQ(hex(encoded.key), hex(*record.key));
    EXPECT_EQ(hex(*encoded.value), hex(*record.value)) << "offset " << record.offset.value;
    ASSERT_TRUE(coordinator::replay_record(store, &header, record));
  });
}

TEST(KafkaTransactionLog, ReplayWithoutABroker) {
  TransactionStore store;
  for_each_golden_record([&](const record::BatchHeader& header, const record::RecordView& record) {
    ASSERT_TRUE(coordinator::replay_record(store, &header, record));
  });
  EXPECT_EQ(store.all().size(), 4U);
  EXPECT_EQ(store.count(TransactionState::ongoing), 1U);
  EXPECT_EQ(store.count(TransactionState::complete_commit), 1U);
  EXPECT_EQ(store.count(TransactionState::complete_abort), 2U);
  const Transaction& open = *store.find("g-tx-open");
  EXPECT_EQ(open.producer, (ProducerIdAndEpoch{ProducerId{4}, ProducerEpoch{0}}));
  EXPECT_EQ(open.partitions, (std::vector<TopicPartition>{{"g-txn", PartitionId{0}}}));
  EXPECT_EQ(open.started_at, TimestampMs{1'795'991'630'398});
  EXPECT_EQ(open.timeout, DurationMs{900'000});
}

}  // namespace
}  // namespace cordwood::broker::transactions::transaction_codec_test
