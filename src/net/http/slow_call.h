// Marks a worker of the HTTP server as waiting for something that may hang, such as an object store.
//
// While a SlowCall lives, its worker does not count against HttpServerOptions::workers, so another thread serves the
// other requests. On a thread that is no worker, it has no effect and is always admitted.
// Thread safety: it belongs to the thread that creates it. A thread has at most one at a time.
#pragma once

#include <cstddef>

namespace cordwood::net {

class SlowCall {
 public:
  static constexpr std::size_t kMaxPerServer = 8;

  SlowCall();
  ~SlowCall();
  SlowCall(const SlowCall&) = delete;
  SlowCall& operator=(const SlowCall&) = delete;

  // False if kMaxPerServer workers are waiting already. The caller must then fail its request instead of waiting.
  bool is_admitted() const { return is_admitted_; }

 private:
  const bool is_admitted_;
};

}  // namespace cordwood::net
