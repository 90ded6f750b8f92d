// Decodes keys and values for `--formatter decode` of the console consumers. Thread safety: one thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/result.h"
#include "cli/console/cluster_schemas.h"
#include "cli/support/admin_client.h"
#include "client/consumer/consumer.h"
#include "command/session.h"
#include "decoding/decoder.h"

namespace cordwood::cli {

// True for "decode", and for the class names of Confluent's formatters for Avro, Protobuf and JSON Schema.
bool is_decoding_formatter(std::string_view name);

class FormatterDecoder {
 public:
  struct Decoded {
    std::string json;  // empty if the stored bytes are to be printed
    std::optional<decoding::SchemaId> schema_id;
    std::string error;  // why the part is shown as bytes or by field number; empty for null and for plain text
  };

  // `properties` are those of the formatter; decoding/settings.h lists them. Fails with Errc::invalid if one is wrong
  // or names a file that cannot be used. `session` must outlive the result.
  static Result<std::unique_ptr<FormatterDecoder>> open(Properties properties, Session& session);

  // Names the cluster whose schemas topic is read. Call it before decode().
  void use_cluster(const client::ClusterOptions& cluster);

  // Also logs a warning if the result has an error. The result is valid until the next call.
  const Decoded& decode(const client::ConsumedRecord& consumed, decoding::Part part);

 private:
  FormatterDecoder(decoding::DecodingSettings settings, Session& session);

  Session& session_;
  MemoryLogger logger_;
  std::optional<ClusterSchemas> schemas_;
  decoding::Decoder decoder_;
  decoding::DecoderSession decoder_session_;
  Decoded decoded_;
};

}  // namespace cordwood::cli
