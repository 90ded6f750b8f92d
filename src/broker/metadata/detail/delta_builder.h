// Turns metadata records into the delta that they make to an image. This is the only place that interprets records.
//
// The image is neither changed nor copied. Every call up to the next take() must pass the same one as `base`. The
// records of a metadata transaction (KIP-868) take effect together at its end, and not at all if it is aborted.
//
// Thread safety: one thread. After an error the builder must be discarded.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "broker/metadata/image_delta.h"
#include "broker/metadata/log/control_record.h"
#include "broker/metadata/metadata_record.h"

namespace cordwood::broker::metadata {

class DeltaBuilder {
 public:
  // Fails with Errc::corrupt if the record contradicts the image or the records before it.
  Result<void> add(const Image& base, const MetadataRecord& record);
  // Only KRAFT_VERSION and KRAFT_VOTERS change anything.
  void add(const ControlRecord& record);
  // All records below `next_offset` have been added, and `epoch` is that of the last one.
  void set_position(Offset next_offset, std::int32_t epoch);

  bool in_transaction() const { return transaction_.has_value(); }
  const std::string& transaction_name() const { return transaction_name_; }

  // The changes so far. They may include entries whose value is still that of `base`.
  const ImageDelta& changes() const { return delta_; }
  // Returns exactly what has changed, and begins a new delta. An open transaction stays open.
  ImageDelta take(const Image& base);

 private:
  ImageDelta delta_;
  std::optional<std::vector<MetadataRecord>> transaction_;
  std::string transaction_name_;
};

// The delta of one operation, without a position. Fails as add() does, or if a transaction is left open.
Result<ImageDelta> delta_of(const Image& base, std::span<const MetadataRecord> records);
ImageDelta delta_of(const Image& base, std::span<const ControlRecord> records);

}  // namespace cordwood::broker::metadata
