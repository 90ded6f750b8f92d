// An ObjectStore that adds faults to another one, for tests, the simulation and the demos.
//
// Faults come from scripted rules and from seeded rates. They never change a stored object: a read that finds an object
// missing, truncated or corrupt is only told so. The same seed and the same calls give the same faults.
// Thread safety: safe for all threads.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "remote_log/stores/object_store.h"

namespace cordwood::remote_log {

// `write` is the commit of a writer. `read` stands for both read() and read_all().
enum class StoreCall : std::uint8_t { write, read, list, remove };

enum class StoreFault : std::uint8_t {
  error_before,  // the call fails with Errc::io and has no effect
  error_after,   // the call takes effect, and then fails with Errc::io
  missing,       // a read fails with Errc::not_found
  truncated,     // a read returns only the first half of its bytes
  corrupt,       // a read returns its bytes with one bit changed
};

struct FaultRule {
  static constexpr std::int64_t kAlways = std::numeric_limits<std::int64_t>::max();

  StoreCall call = StoreCall::read;
  StoreFault fault = StoreFault::error_before;
  std::string key_part;    // the rule matches the keys that contain it
  std::int64_t skip = 0;   // how many matching calls succeed first
  std::int64_t times = 1;  // how many fail after those
};

// How many of a thousand calls get each fault. The last three apply only to reads.
struct FaultRates {
  int error_before = 0;
  int error_after = 0;
  int missing = 0;
  int truncated = 0;
  int corrupt = 0;
};

class FaultyStore final : public ObjectStore {
 public:
  // Runs on the caller's thread at the start of a call, without a lock. It may block, to imitate a slow store.
  using Hook = std::function<void(StoreCall call, const std::string& key, const std::stop_token& stop)>;

  explicit FaultyStore(std::shared_ptr<ObjectStore> inner, std::uint64_t seed = 0);

  // If several rules are due, the oldest decides.
  void add_rule(FaultRule rule);
  void set_rates(const FaultRates& rates);
  // While the store is unreachable, every call gets error_before.
  void set_unreachable(bool is_unreachable);
  // Ends all three kinds of faults.
  void heal();
  void set_hook(Hook hook);

  // The calls so far, including those that failed.
  std::int64_t calls(StoreCall call) const;
  std::int64_t injected_faults() const;

  std::string location() const override { return inner_->location(); }
  Result<std::unique_ptr<ObjectWriter>> create(const std::string& key, ByteCount size_hint,
                                               const std::stop_token& stop) override;
  Result<std::size_t> read(const std::string& key, FilePosition position, MutableBytesView into,
                           const std::stop_token& stop) override;
  Result<ByteVector> read_all(const std::string& key, ByteCount max_size, const std::stop_token& stop) override;
  Result<void> list(const std::string& prefix, const std::function<void(ObjectInfo)>& visit,
                    const std::stop_token& stop) override;
  Result<void> remove(const std::string& key, const std::stop_token& stop) override;

 private:
  class Writer;

  std::optional<StoreFault> begin(StoreCall call, const std::string& key, const std::stop_token& stop);
  std::optional<StoreFault> choose_fault(StoreCall call, const std::string& key) REQUIRES(mu_);
  Result<void> run(StoreCall call, const std::string& key, const std::stop_token& stop,
                   const std::function<Result<void>()>& effect);
  Result<std::size_t> spoil(std::optional<StoreFault> fault, const std::string& key, MutableBytesView bytes);
  Error injected_error(Errc code, const std::string& key) const;

  const std::shared_ptr<ObjectStore> inner_;
  SeededRandom random_;
  mutable Mutex mu_;
  std::vector<FaultRule> rules_ GUARDED_BY(mu_);
  FaultRates rates_ GUARDED_BY(mu_);
  bool is_unreachable_ GUARDED_BY(mu_) = false;
  Hook hook_ GUARDED_BY(mu_);
  std::array<std::int64_t, 4> calls_ GUARDED_BY(mu_) = {};
  std::int64_t injected_faults_ GUARDED_BY(mu_) = 0;
};

}  // namespace cordwood::remote_log
