// One page of a partition's records, counted forwards from an offset or backwards from one.
// Thread safety: safe for all threads except event loops.
#pragma once

#include "base/clock.h"
#include "base/result.h"
#include "decoding/decoder.h"
#include "inspector/api.h"
#include "inspector/reading/partition_reader.h"

namespace cordwood::inspector {

// Fails with Errc::invalid, naming the parameter. Call it before a reader is opened, which may take requests.
Result<void> check_records_query(const api::RecordsQuery& query);

// Reads up to 64 MiB, for about a second. Fails like check_records_query(), with Errc::out_of_range for an `offset`
// outside the log, and with the reader's errors. Without a `decoder`, keys and values are left as they are stored.
Result<api::RecordPage> view_records(PartitionReader& reader, const api::RecordsQuery& query, const Clock& clock,
                                     const decoding::Decoder* decoder = nullptr);

}  // namespace cordwood::inspector
