// The result of comparing an index file with the batches of its segment.
#pragma once

#include <string>

#include "base/types.h"

namespace cordwood::storage {

// The first reason why an index file does not fit the batches.
struct IndexFault {
  FilePosition position;  // in the index file
  std::string why;
};

}  // namespace cordwood::storage
