// The base of the formatters that print the records of internal topics as JSON:
// {"key":{"type":1,"data":{...}},"value":{"version":4,"data":{...}}}. As in Kafka, no newline follows a record.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cli/console/message_formatter.h"
#include "protocol/wire.h"

namespace cordwood::cli {

class CoordinatorFormatter : public MessageFormatter {
 public:
  std::optional<FormatMistake> write(const client::ConsumedRecord& consumed, Output& out) final;

  template <class Value>
  static std::optional<Value> read(std::int16_t version, BytesView bytes) {
    protocol::Decoder decoder(bytes, Value::form(version));
    Value value;
    decode(value, decoder, version);
    if (!decoder.ok()) return {};
    return value;
  }

  static constexpr std::string_view kUnknown = "\"unknown\"";

 protected:
  // Returns nothing for a record type that this formatter skips.
  virtual std::optional<std::string> key_of(std::int16_t type, protocol::Decoder& key) const = 0;
  // Returns nothing if the bytes cannot be parsed, and kUnknown for an unknown version.
  virtual std::optional<std::string> value_of(std::int16_t type, std::int16_t version, BytesView bytes) const = 0;
};

// ShareGroupMessageFormatter, for the records of share groups in __consumer_offsets.
std::unique_ptr<MessageFormatter> make_share_group_formatter();
// ShareGroupStateMessageFormatter, for __share_group_state.
std::unique_ptr<MessageFormatter> make_share_state_formatter();

}  // namespace cordwood::cli
