// Shows where a search found its text, if a glance at the record would not. Thread safety: that of the decoder.
#pragma once

#include <optional>

#include "inspector/api.h"
#include "inspector/contents/record_decoder.h"
#include "inspector/search/record_query.h"
#include "record/record.h"

namespace cordwood::inspector {

// Returns nothing if the query has no text, or if it occurs in the first 1 KiB of the stored key, value or a header.
std::optional<api::Excerpt> excerpt_of(const RecordQuery& query, const record::RecordView& record,
                                       RecordDecoder& decoder);

}  // namespace cordwood::inspector
