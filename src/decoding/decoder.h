// Decodes the keys and values of records. This is the entry point of the library.
//
//   Decoder decoder(TRY(DecodingSettings::parse(properties)), environment, feed);  // one for the program
//   DecoderSession session(decoder);                                               // one for each thread or request
//   const Outcome outcome = session.append_json(RecordData::of(topic, record), Part::value, json);
//
// Design: docs/contributing/internals/decoding.md.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "decoding/format.h"
#include "decoding/schemas/schema_feed.h"
#include "decoding/schemas/schema_store.h"
#include "decoding/settings.h"
#include "record/record.h"
#include "security/settings.h"

namespace cordwood::decoding {

class PartSchemas;
class SchemaCatalog;
class ValueSink;

// Views of the parts of a record that decoding needs.
struct RecordData {
  std::string_view topic;
  std::optional<BytesView> key;
  std::optional<BytesView> value;
  std::span<const record::HeaderView> headers;  // may name the schemas

  static RecordData of(std::string_view topic, const record::RecordView& record) {
    return {topic, record.key, record.value, record.headers};
  }
  const std::optional<BytesView>& bytes(Part part) const { return part == Part::key ? key : value; }
};

enum class Status : std::uint8_t {
  decoded,          // there is a value
  by_field_number,  // there is a value, but it is Protobuf without its schema
  absent,           // the key or value is null
  text,             // plain text or empty, so there is nothing to decode
  unrecognized,     // nothing says how these bytes are encoded, as with a key that is a long; this is not an error
  failed,           // the schema is unavailable, the payload does not match it, or a limit is exceeded
};

struct Outcome {
  Status status = Status::absent;
  Format format = Format::automatic;  // automatic if unknown
  std::optional<SchemaId> schema_id;  // from the framing, even if that schema is unknown
  // A lower-case clause on one line, such as "schema 9 is unknown: the topic _schemas does not have it". It is empty
  // for absent, text and decoded, except that JSON whose schema is unavailable is decoded and has a reason.
  std::string reason;

  // Otherwise the caller shows the raw bytes.
  bool has_value() const { return status == Status::decoded || status == Status::by_field_number; }
};

// Owns the sources of schemas and the compiled schemas. It reads no file and contacts no server until a record needs
// that, and starts no thread. Thread safety: safe for all threads.
class Decoder {
 public:
  // `feed` reads settings.schemas_topic. It may be empty, and is not called if that name is empty. A stop request
  // cancels requests to the registry.
  Decoder(DecodingSettings settings, const security::Environment& environment, SchemaFeed feed = {},
          std::stop_token stop = {});
  ~Decoder();

  // Reads the configured schema files and TLS stores, so that a command can report a bad one before it starts. It
  // contacts no server. Without this call, such an error becomes the reason of each record that it affects.
  Result<void> check_files() const;

  const DecodingSettings& settings() const;

 private:
  friend class DecoderSession;
  std::unique_ptr<SchemaCatalog> catalog_;
};

// A user's choice for one request or command. Each format other than automatic overrides the settings.
struct FormatChoice {
  Format key = Format::automatic;
  Format value = Format::automatic;
};

// Remembers the schemas that it has used, so that decoding a record takes no lock. It is cheap to create, but should
// serve a whole page, search or segment. A call may block for a few seconds to fetch a schema, so it must not run on an
// event loop. Thread safety: one thread at a time.
class DecoderSession {
 public:
  // `decoder` must outlive the session.
  explicit DecoderSession(const Decoder& decoder, FormatChoice formats = {});
  DecoderSession(DecoderSession&&) noexcept;
  ~DecoderSession();

  // Appends the key or value as JSON on one line if the outcome has a value, and otherwise leaves `out` as it was. The
  // JSON is valid UTF-8 without control characters. Its numbers may have more digits than a double holds.
  Outcome append_json(const RecordData& record, Part part, std::string& out);

  // Sends the key or value to `sink`. If the outcome has no value, the sink is left without events.
  Outcome read(const RecordData& record, Part part, ValueSink& sink);

 private:
  PartSchemas& schemas_of(std::string_view topic, Part part);

  SchemaCatalog& catalog_;
  FormatChoice formats_;
  std::unique_ptr<PartSchemas> key_schemas_;  // both for the topic of the last record
  std::unique_ptr<PartSchemas> value_schemas_;
};

}  // namespace cordwood::decoding
