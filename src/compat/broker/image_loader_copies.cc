#include <memory>

#include "broker/metadata/image_chain.h"
#include "broker/metadata/observer/image_loader.h"

namespace cordwood::broker::metadata {

ImageLoader::ImageLoader(const ImageLoader& other)
    : images_(std::make_unique<ImageChain>(*other.images_->image())),
      builder_(other.builder_),
      transaction_(other.transaction_),
      end_offset_(other.end_offset_),
      effective_offset_(other.effective_offset_),
      last_epoch_(other.last_epoch_) {}

ImageLoader& ImageLoader::operator=(const ImageLoader& other) {
  *this = ImageLoader(other);
  return *this;
}

}  // namespace cordwood::broker::metadata
