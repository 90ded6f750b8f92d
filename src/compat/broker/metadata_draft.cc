#include "broker/metadata/controller/cluster/draft.h"
#include "broker/metadata/delta_operations.h"

namespace cordwood::broker::metadata::cluster {

const Image& Draft::image() const {
  if (copy_) return *copy_;
  copy_ = base_;
  apply_delta(*copy_, DeltaBuilder(delta_).take(base_));
  return *copy_;
}

}  // namespace cordwood::broker::metadata::cluster
