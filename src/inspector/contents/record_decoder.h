// Decodes the keys and values of one topic for one request.
//
// The records of Kafka's internal topics have a format of their own, which no parameter or setting changes.
// Thread safety: one thread, which must not be an event loop, because a call may have to fetch a schema.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "decoding/decoder.h"
#include "decoding/search/field_filter.h"
#include "inspector/api.h"
#include "record/record.h"

namespace cordwood::inspector {

// How much of the JSON of one key or value a page of records has.
inline constexpr std::size_t kMaxShownJsonBytes = std::size_t{16} << 10;

// What a request wants decoded. A plain value.
struct DecodingChoice {
  const decoding::Decoder* decoder = nullptr;  // must outlive its users; null leaves all bytes as they are stored
  decoding::FormatChoice formats;
  bool is_whole = false;  // for an export, in which nothing is cut

  // Reads the parameters key_format and value_format. Fails with Errc::invalid, naming the parameter.
  static Result<DecodingChoice> parse(const decoding::Decoder* decoder, const std::optional<std::string>& key_format,
                                      const std::optional<std::string>& value_format);
};

class RecordDecoder {
 public:
  RecordDecoder(const DecodingChoice& choice, std::string topic);

  // Sets `decoded` and the fields that explain it. It leaves the records of internal topics alone.
  void describe(const record::RecordView& record, decoding::Part part, api::Bytes& shown);

  // Fails with Errc::unsupported and the reason if the part cannot be decoded, or is plain text.
  Result<std::string> whole_json(const record::RecordView& record, decoding::Part part);

  decoding::SearchOutcome match_fields(const record::RecordView& record, const decoding::FieldFilter& fields);
  // Compares `text` with the decoded key. A string, such as a UUID, has no quotes unless the key is JSON.
  decoding::SearchOutcome match_key(const record::RecordView& record, std::string_view text);
  // Calls `matches` for each decoded name, string and number until it returns true.
  decoding::SearchOutcome search_text(const record::RecordView& record, decoding::Part part,
                                      const std::function<bool(std::string_view)>& matches);

 private:
  bool decodes_parts() const { return session_ && !is_internal_; }

  const std::string topic_;
  const bool is_internal_;
  const bool is_whole_;
  std::optional<decoding::DecoderSession> session_;
};

}  // namespace cordwood::inspector
