// Logs denied requests in the format of Kafka's kafka.authorizer.logger, at a bounded rate.
//
// Within a window, a denial is logged only once, and only so many are logged for one client and in all. A client is a
// principal on a host. The first denial of the next window reports how many were left out.
// Thread safety: safe for all threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/mutex.h"
#include "broker/security/acl/acl_index.h"

namespace cordwood::broker {

struct Denial {
  AclQuery query;
  std::string_view resource_name;
  std::int16_t api_key = 0;
  std::optional<DenyingAcl> acl;  // absent if the request is denied for lack of an ALLOW
  bool are_acls_loaded = true;
};

class DenialLog {
 public:
  static constexpr DurationMs kWindow{60'000};
  static constexpr std::size_t kMaxLines = 100;
  static constexpr std::size_t kMaxLinesPerClient = 20;
  // A longer name or principal is cut off.
  static constexpr std::size_t kMaxTextBytes = 256;

  DenialLog(const Clock& clock, Logger& logger) : clock_(clock), logger_(logger) {}

  void add(const Denial& denial);

 private:
  // Hashes of a denial that was logged.
  struct Logged {
    std::size_t client = 0;
    std::size_t action = 0;
    bool operator==(const Logged&) const = default;
  };
  struct Admission {
    bool is_logged = false;
    std::uint64_t omitted_earlier = 0;  // in the window that has just ended
  };
  Admission admit(Logged denial);

  const Clock& clock_;
  Logger& logger_;
  Mutex mu_;
  MonotonicNs window_start_ GUARDED_BY(mu_);
  std::vector<Logged> logged_ GUARDED_BY(mu_);  // in this window
  std::uint64_t omitted_ GUARDED_BY(mu_) = 0;
};

}  // namespace cordwood::broker
