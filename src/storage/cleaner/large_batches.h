// How the cleaner reads a batch that is too large to be handled in one piece: as a stream, with one key at a time.
//
// Thread safety: no state.
#pragma once

#include <functional>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "record/batch.h"
#include "record/record.h"
#include "record/record_walk.h"
#include "storage/cleaner/key_hash.h"

namespace cordwood::storage {

// Like record::plain_records_if_small(), but also returns nothing if the batch has too many records. The cleaner needs
// about 100 bytes for each record of a batch that it handles in one piece.
Result<std::optional<BytesView>> records_in_one_piece(const record::BatchView& batch, const record::BatchHeader& header,
                                                      const record::DecompressionLimits& limits,
                                                      record::ScratchBuffer& scratch);

// Calls `visit` for each record with the hash of its key, if it has one. The shapes may lack their pointers. Returns
// the decompressed size of the records. Errors: as record::for_each_record().
Result<ByteCount> stream_hashed_keys(
    const record::BatchView& batch, const record::DecompressionLimits& limits, const KeyHasher& hasher,
    const std::function<void(const record::RecordShape&, const std::optional<KeyHash>&)>& visit);

}  // namespace cordwood::storage
