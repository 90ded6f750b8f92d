// A record of __transaction_state. The first byte of the input is the size of the key, and the value follows the key.
// A record that is accepted must survive encoding, and no decision on it may fail a check or overflow.
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <span>

#include "broker/transactions/transaction_codec.h"
#include "broker/transactions/transaction_rules.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cordwood;
  using namespace cordwood::broker::transactions;
  if (size == 0 || data[0] >= size) return 0;
  const BytesView input = std::as_bytes(std::span(data, size)).subspan(1);
  const Result<TransactionRecord> record = decode_transaction(input.first(data[0]), input.subspan(data[0]));
  if (!record || !record->value) return 0;

  const EncodedTransaction encoded = encode_transaction(*record, TransactionVersion::v2);
  const Result<TransactionRecord> again = decode_transaction(encoded.key, BytesView(*encoded.value));
  if (!again || *again != *record) std::abort();

  const Transaction& current = *record->value;
  const Circumstances circumstances{TimestampMs{1'700'000'000'000}, TransactionVersion::v2, ProducerId{1},
                                    std::nullopt};
  const Command commands[] = {InitProducer{DurationMs{1}, current.producer}, AbortIfTimedOut{},
                              EndTransaction{current.producer, broker::TxnResult::commit, TransactionVersion::v2}};
  for (const Command& command : commands) {
    const Transaction next = decide(&current, command, circumstances).next.value_or(current);
    if (next.producer.epoch.value < 0) std::abort();
    if (next.is_completing() && completed(next, circumstances.now).is_open()) std::abort();
  }
  return 0;
}
