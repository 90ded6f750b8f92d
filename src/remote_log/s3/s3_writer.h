// Uploads one object: with a single PUT if it fits into the buffer, and otherwise in parts of the buffer's size.
//
// The buffer is reserved from StoreEnvironment::memory. While that is short, the parts are smaller, down to S3's
// minimum. An upload that finds the pool unused always gets its buffer.
#pragma once

#include <memory>
#include <stop_token>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "remote_log/s3/s3_client.h"
#include "remote_log/stores/object_store.h"

namespace cordwood::remote_log::s3 {

inline constexpr int kMaxParts = 10'000;  // S3's limit

struct BufferSizes {
  ByteCount min;
  ByteCount wanted;
  bool operator==(const BufferSizes&) const = default;
};
BufferSizes buffer_sizes_for(ByteCount size_hint, ByteCount part_size);

// `client` must outlive the writer. Fails with Errc::limit if even the smallest buffer does not fit.
Result<std::unique_ptr<ObjectWriter>> open_s3_writer(S3Client& client, const std::string& key, ByteCount size_hint,
                                                     const std::stop_token& stop);

}  // namespace cordwood::remote_log::s3
