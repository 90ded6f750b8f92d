// Searches the decoded text of a key or value, which finds "Zürich" in JSON that holds Z\u00fcrich.
#pragma once

#include <functional>
#include <string_view>

#include "decoding/decoder.h"
#include "decoding/search/verdict.h"

namespace cordwood::decoding {

// Calls `matches` for each member name, string and number, without quotes or escapes, until it returns true. It does
// not look at the raw bytes; the caller searches those first. The verdict is undecodable only for Status::failed.
SearchOutcome search_decoded_text(DecoderSession& session, const RecordData& record, Part part,
                                  const std::function<bool(std::string_view)>& matches);

}  // namespace cordwood::decoding
