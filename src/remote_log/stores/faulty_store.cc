#include "remote_log/stores/faulty_store.h"

#include <fmt/format.h>

#include <utility>

namespace cordwood::remote_log {

class FaultyStore::Writer final : public ObjectWriter {
 public:
  Writer(FaultyStore& store, std::string key, std::unique_ptr<ObjectWriter> inner, std::stop_token stop)
      : store_(store), key_(std::move(key)), inner_(std::move(inner)), stop_(std::move(stop)) {}

  Result<void> write(BytesView bytes) override { return inner_->write(bytes); }
  Result<void> commit() override {
    return store_.run(StoreCall::write, key_, stop_, [this] { return inner_->commit(); });
  }

 private:
  FaultyStore& store_;
  const std::string key_;
  const std::unique_ptr<ObjectWriter> inner_;
  const std::stop_token stop_;
};

FaultyStore::FaultyStore(std::shared_ptr<ObjectStore> inner, std::uint64_t seed)
    : inner_(std::move(inner)), random_(seed) {}

void FaultyStore::add_rule(FaultRule rule) {
  const MutexLock lock(mu_);
  rules_.push_back(std::move(rule));
}

void FaultyStore::set_rates(const FaultRates& rates) {
  const MutexLock lock(mu_);
  rates_ = rates;
}

void FaultyStore::set_unreachable(bool is_unreachable) {
  const MutexLock lock(mu_);
  is_unreachable_ = is_unreachable;
}

void FaultyStore::heal() {
  const MutexLock lock(mu_);
  rules_.clear();
  rates_ = {};
  is_unreachable_ = false;
}

void FaultyStore::set_hook(Hook hook) {
  const MutexLock lock(mu_);
  hook_ = std::move(hook);
}

std::int64_t FaultyStore::calls(StoreCall call) const {
  const MutexLock lock(mu_);
  return calls_[static_cast<std::size_t>(call)];
}

std::int64_t FaultyStore::injected_faults() const {
  const MutexLock lock(mu_);
  return injected_faults_;
}

Result<std::unique_ptr<ObjectWriter>> FaultyStore::create(const std::string& key, ByteCount size_hint,
                                                          const std::stop_token& stop) {
  std::unique_ptr<ObjectWriter> inner = TRY(inner_->create(key, size_hint, stop));
  return std::unique_ptr<ObjectWriter>(std::make_unique<Writer>(*this, key, std::move(inner), stop));
}

Result<std::size_t> FaultyStore::read(const std::string& key, FilePosition position, MutableBytesView into,
                                      const std::stop_token& stop) {
  const std::optional<StoreFault> fault = begin(StoreCall::read, key, stop);
  if (fault == StoreFault::error_before) return injected_error(Errc::io, key);
  const std::size_t count = TRY(inner_->read(key, position, into, stop));
  return spoil(fault, key, into.first(count));
}

Result<ByteVector> FaultyStore::read_all(const std::string& key, ByteCount max_size, const std::stop_token& stop) {
  const std::optional<StoreFault> fault = begin(StoreCall::read, key, stop);
  if (fault == StoreFault::error_before) return injected_error(Errc::io, key);
  ByteVector bytes = TRY(inner_->read_all(key, max_size, stop));
  bytes.resize(TRY(spoil(fault, key, bytes)));
  return bytes;
}

Result<void> FaultyStore::list(const std::string& prefix, const std::function<void(ObjectInfo)>& visit,
                               const std::stop_token& stop) {
  return run(StoreCall::list, prefix, stop, [&] { return inner_->list(prefix, visit, stop); });
}

Result<void> FaultyStore::remove(const std::string& key, const std::stop_token& stop) {
  return run(StoreCall::remove, key, stop, [&] { return inner_->remove(key, stop); });
}

std::optional<StoreFault> FaultyStore::begin(StoreCall call, const std::string& key, const std::stop_token& stop) {
  Hook hook;
  {
    const MutexLock lock(mu_);
    ++calls_[static_cast<std::size_t>(call)];
    hook = hook_;
  }
  if (hook) hook(call, key, stop);
  const MutexLock lock(mu_);
  const std::optional<StoreFault> fault = choose_fault(call, key);
  if (fault) ++injected_faults_;
  return fault;
}

std::optional<StoreFault> FaultyStore::choose_fault(StoreCall call, const std::string& key) {
  if (is_unreachable_) return StoreFault::error_before;
  for (FaultRule& rule : rules_) {
    if (rule.call != call || rule.times == 0 || !key.contains(rule.key_part)) continue;
    if (rule.skip > 0) {
      --rule.skip;
      continue;
    }
    --rule.times;
    return rule.fault;
  }
  const bool is_read = call == StoreCall::read;
  const std::pair<StoreFault, int> rates[] = {{StoreFault::error_before, rates_.error_before},
                                              {StoreFault::error_after, rates_.error_after},
                                              {StoreFault::missing, is_read ? rates_.missing : 0},
                                              {StoreFault::truncated, is_read ? rates_.truncated : 0},
                                              {StoreFault::corrupt, is_read ? rates_.corrupt : 0}};
  auto draw = static_cast<int>(random_.below(1000));
  for (const auto& [fault, rate] : rates) {
    if (draw < rate) return fault;
    draw -= rate;
  }
  return std::nullopt;
}

Result<void> FaultyStore::run(StoreCall call, const std::string& key, const std::stop_token& stop,
                              const std::function<Result<void>()>& effect) {
  const std::optional<StoreFault> fault = begin(call, key, stop);
  if (!fault || fault == StoreFault::error_after) TRY(effect());
  if (fault) return injected_error(Errc::io, key);
  return {};
}

Result<std::size_t> FaultyStore::spoil(std::optional<StoreFault> fault, const std::string& key,
                                       MutableBytesView bytes) {
  if (fault == StoreFault::error_after) return injected_error(Errc::io, key);
  if (fault == StoreFault::missing) return injected_error(Errc::not_found, key);
  if (fault == StoreFault::truncated) return bytes.size() / 2;
  if (fault == StoreFault::corrupt && !bytes.empty()) {
    const std::uint64_t bit = random_.below(bytes.size() * 8);
    bytes[bit / 8] ^= std::byte{1} << (bit % 8);
  }
  return bytes.size();
}

Error FaultyStore::injected_error(Errc code, const std::string& key) const {
  const char* const what = code == Errc::not_found ? "does not exist" : "is unreachable";
  return {code, fmt::format("{}/{} {} (injected fault)", location(), key, what)};
}

}  // namespace cordwood::remote_log
