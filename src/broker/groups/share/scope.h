// The group that an operation works on.
#pragma once

#include <string>

namespace cordwood::broker {
namespace coordinator {
class Operation;
}
namespace metadata {
struct Image;
}
}  // namespace cordwood::broker

namespace cordwood::broker::groups::share {

// All steps of one operation see the same image.
struct Scope {
  const std::string& group_id;
  const metadata::Image& image;
  coordinator::Operation& operation;
};

// The kinds of a share group's timers. They differ from those of the other types of group, because a timer may outlive
// its group.
enum class Timer : int { session = 200, initialize_retry };

}  // namespace cordwood::broker::groups::share
