// The results of a search as a file, which is produced one slice of the scan at a time while it is sent.
#pragma once

#include <memory>

#include "base/clock.h"
#include "base/result.h"
#include "decoding/decoder.h"
#include "inspector/api.h"
#include "inspector/sources/source.h"
#include "net/http/body_source.h"

namespace cordwood::inspector {

// Reads no record yet. Fails with Errc::invalid for a bad parameter, and with Errc::not_found for an unknown topic or
// partition. If matches may be missing from the file, its last line gives the reasons. All arguments but `query` must
// outlive the result.
Result<std::shared_ptr<net::BodySource>> open_search_export(Source& source, const Clock& clock,
                                                            const decoding::Decoder& decoder,
                                                            const api::ExportSearchQuery& query);

}  // namespace cordwood::inspector
