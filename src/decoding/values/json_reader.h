// Reads a JSON payload. Numbers keep their digits, and members keep their order.
#pragma once

#include <string_view>

#include "base/result.h"
#include "decoding/values/value_sink.h"

namespace cordwood::decoding {

// `text` must be one JSON value in UTF-8. Fails with Errc::corrupt if it is not, and with Errc::limit beyond kMaxDepth.
Result<void> read_json(std::string_view text, ValueSink& sink);

}  // namespace cordwood::decoding
