// Turns committed batches of the metadata log into images.
//
// All records between two calls of image() make one delta. The records of a metadata transaction (KIP-868) are held
// back until it ends.
// Thread safety: one thread. After an error the loader cannot be used any more.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "broker/metadata/apply.h"
#include "broker/metadata/detail/delta_builder.h"
#include "broker/metadata/image.h"
#include "record/batch.h"

namespace cordwood::broker::metadata {

class ImageChain;

class ImageLoader {
 public:
  explicit ImageLoader(Image base = {});
  ImageLoader(ImageLoader&&) noexcept;
  ImageLoader& operator=(ImageLoader&&) noexcept;
  ~ImageLoader();
  // For released programs (compat/).
  ImageLoader(const ImageLoader& other);
  ImageLoader& operator=(const ImageLoader& other);

  // `batch` must start at end_offset(). Errors: unsupported for an unknown record or feature level; corrupt.
  Result<void> apply(const record::BatchView& batch, std::string_view where);

  // The end and the epoch of the last batch.
  Offset end_offset() const { return end_offset_; }
  std::int32_t last_epoch() const { return last_epoch_; }
  // The end of the records that have taken effect. It is below end_offset() while a transaction is open.
  Offset effective_offset() const { return effective_offset_; }
  bool in_transaction() const { return transaction_.has_value(); }

  // Returns the same pointer as long as no record has changed the image.
  std::shared_ptr<const Image> image();
  // The images that image() has returned.
  ImageChain& images() { return *images_; }

 private:
  Result<void> add(const MetadataRecord& record);
  Result<void> change(const MetadataRecord& record);
  DeltaBuilder& builder();

  std::unique_ptr<ImageChain> images_;
  std::optional<DeltaBuilder> builder_;  // the changes since the last image
  std::optional<std::vector<MetadataRecord>> transaction_;
  Offset end_offset_;
  Offset effective_offset_;
  std::int32_t last_epoch_;
};

// Errors: unsupported if the cluster uses a feature level that this broker does not support.
Result<void> check_cluster_features(const Image& image);

}  // namespace cordwood::broker::metadata
