#include "protocol/response_summary.h"

namespace cordwood::protocol {

void ErrorCounts::add(const ErrorCounts& other) {
  none_ += other.none_;
  for (const Entry& entry : other.errors_) add_error(entry);
}

void ErrorCounts::add_error(Entry added) {
  for (Entry& entry : errors_) {
    if (entry.code != added.code) continue;
    entry.count += added.count;
    return;
  }
  errors_.push_back(added);
}

}  // namespace cordwood::protocol
