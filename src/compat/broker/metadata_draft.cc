#include <utility>

#include "broker/metadata/controller/cluster/draft.h"
#include "broker/metadata/delta_operations.h"

namespace cordwood::broker::metadata::cluster {

const Image& Draft::image() const {
  if (!copy_) {
    if (delta_.changes() == ImageDelta()) return base_;
    Image image = base_;
    apply_delta(image, DeltaBuilder(delta_).take(base_));
    copy_.emplace(std::move(image));
  }
  return copy_->image();
}

}  // namespace cordwood::broker::metadata::cluster
