// The rules of fault injection, with their hits. All brokers of a process share one table, which outlives them.
//
// Thread safety: safe for all threads.
#pragma once

namespace cordwood::broker {

class FaultRules {
 public:
  FaultRules() = default;
};

}  // namespace cordwood::broker
