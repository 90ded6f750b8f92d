// The steps of an upload that both layouts share. Their errors follow the rule of is_source_failure().
#pragma once

#include <functional>
#include <stop_token>
#include <string>

#include "remote_log/layouts/upload_gate.h"
#include "storage/log/tiering/closed_segment.h"

namespace cordwood::remote_log {

// How a log is changed on its way. By default it is stored as it is.
struct LogEncoding {
  ByteCount piece_size{4 * MiB};  // of every piece but the last
  ByteCount memory{0};            // what `encode` allocates
  // Returns the bytes to store for a piece, which stay valid until the next call.
  std::function<Result<BytesView>(BytesView piece)> encode;
};

// Streams the log of `source` into one object, and returns the object's size. The object is committed only if every
// batch has a valid checksum, and the offsets rise within those of the segment. Parts of the log that were not in the
// page cache are not left there. Fails with Errc::out_of_range if the log has been truncated meanwhile.
Result<ByteCount> upload_log(UploadGate& gate, const std::string& key, const storage::ClosedSegment& source,
                             const LogEncoding& encoding, const std::stop_token& stop);

Result<void> upload_object(UploadGate& gate, const std::string& key, BytesView bytes, const std::stop_token& stop);

// Whether the first batch of the log is compressed.
Result<bool> starts_with_compressed_batch(const FileRange& log);

}  // namespace cordwood::remote_log
