// cli/console/message_formatter.h — how kafka-console-consumer prints a record: the formatters and deserializers of Kafka, by class name.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "cli/support/admin_client.h"
#include "command/options.h"
#include "command/session.h"
#include "client/consumer/consumer.h"

namespace cordwood::cli {

// Why a record could not be printed, as Java tells it.
struct FormatMistake {
  std::string java_class;
  std::string message;
};

class MessageFormatter {
 public:
  virtual ~MessageFormatter() = default;
  // Prints the record. On a mistake what was printed before it stays.
  virtual std::optional<FormatMistake> write(const client::ConsumedRecord& record, Output& out) = 0;
  // The command calls this before the first record, so that a formatter can read schemas with the same settings.
  virtual void use_cluster(const client::ClusterOptions& /*cluster*/) {}
};

// Makes bytes readable: "org.apache.kafka.common.serialization.LongDeserializer" and its like.
class Deserializer {
 public:
  // Nothing when there is no such class here.
  static std::optional<Deserializer> of(std::string_view java_class);
  // Appends the text of `bytes`.
  std::optional<FormatMistake> append(BytesView bytes, std::string& to) const { return append_(bytes, to); }

 private:
  using Append = std::optional<FormatMistake> (*)(BytesView, std::string&);
  explicit Deserializer(Append how) : append_(how) {}
  Append append_;
};

inline constexpr std::string_view kDefaultFormatter = "org.apache.kafka.tools.consumer.DefaultMessageFormatter";

// By class name, with its properties ("print.key=true"). Errors: not_found with the name alone; invalid for a deserializer that is
// not there.
Result<std::unique_ptr<MessageFormatter>> make_formatter(std::string_view java_class, const Properties& properties);

// A JSON object a line, whatever the properties say of what is printed; of them the deserializers count. Without one, bytes that are no
// UTF-8 are told as key_base64 and value_base64. Errors: invalid for a deserializer that is not there.
Result<std::unique_ptr<MessageFormatter>> make_json_formatter(const Properties& properties);

// The formatter that --formatter or --json selects. As in Kafka, an unknown deserializer is logged, and the bytes are then
// printed as they are. A formatter that decodes (formatter_decoder.h) has the layout of the default one, or of --json.
Result<std::unique_ptr<MessageFormatter>> make_chosen_formatter(const Options& options, Properties properties,
                                                                Session& session);

}  // namespace cordwood::cli
