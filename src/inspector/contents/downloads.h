// The endpoints that return a file instead of JSON: a whole key or value, and the results of a search.
//
// Every response is an attachment, so a browser saves it and never renders it.
// Thread safety: safe for all threads except event loops.
#pragma once

#include <cstdint>
#include <string>

#include "base/clock.h"
#include "base/result.h"
#include "decoding/decoder.h"
#include "inspector/api.h"
#include "inspector/contents/record_decoder.h"
#include "inspector/sources/source.h"
#include "net/http/http_server.h"

namespace cordwood::inspector {

class Downloads {
 public:
  // The arguments must outlive this object and its responses.
  Downloads(Source& source, const Clock& clock, const decoding::Decoder& decoder);

  // Both fail with Errc::not_found if there is no such record or the part is null, with Errc::unsupported if it is
  // withheld or cannot be decoded, and with Errc::corrupt if its batch is.
  Result<net::HttpAnswer> record_key(const api::RecordKeyQuery& query);
  Result<net::HttpAnswer> record_value(const api::RecordValueQuery& query);

  // Fails like a search. The body is read from the topic while it is sent.
  Result<net::HttpAnswer> export_search(const api::ExportSearchQuery& query);

 private:
  struct PartRequest {
    std::string topic;
    std::int64_t partition = 0;
    Offset offset;
    decoding::Part part = decoding::Part::value;
    bool is_decoded = false;
    DecodingChoice choice;
  };
  Result<net::HttpAnswer> record_part(const PartRequest& request);

  Source& source_;
  const Clock& clock_;
  const decoding::Decoder& decoder_;
};

}  // namespace cordwood::inspector
