#include "remote_log/layouts/upload_gate.h"

#include <optional>
#include <utility>

namespace cordwood::remote_log {

class UploadGate::Writer final : public ObjectWriter {
 public:
  Writer(UploadGate& gate, std::unique_ptr<ObjectWriter> inner, MemoryReservation reservation)
      : gate_(gate), inner_(std::move(inner)), reservation_(std::move(reservation)) {}
  ~Writer() override {
    inner_.reset();
    reservation_ = {};
    const MutexLock lock(gate_.mu_);
    ++gate_.finished_;
    gate_.changed_.notify_all();
  }

  Result<void> write(BytesView bytes) override { return inner_->write(bytes); }
  Result<void> commit() override { return inner_->commit(); }

 private:
  UploadGate& gate_;
  std::unique_ptr<ObjectWriter> inner_;
  MemoryReservation reservation_;
};

UploadGate::UploadGate(ObjectStore& objects, std::shared_ptr<MemoryPool> memory)
    : objects_(objects), memory_(std::move(memory)) {}

Result<std::unique_ptr<ObjectWriter>> UploadGate::create(const std::string& key, ByteCount size_hint,
                                                         ByteCount buffer_size, const std::stop_token& stop) {
  if (!memory_) return objects_.create(key, size_hint, stop);
  std::optional<std::int64_t> finished_at_last_try;
  for (;;) {
    bool is_alone = false;
    {
      const MutexLock lock(mu_);
      const auto may_try = [&] {
        mu_.assert_held();
        is_alone = started_ == finished_;
        const bool fits = memory_->used() + buffer_size <= memory_->capacity();
        return !is_creating_ && (is_alone || (fits && finished_at_last_try != finished_));
      };
      if (!changed_.wait(mu_, stop, may_try)) return Error{Errc::closed, "the upload was cancelled"};
      is_creating_ = true;
      finished_at_last_try = finished_;
    }
    // The store reserves its own buffer first, because it too goes beyond the capacity only in an empty pool.
    Result<std::unique_ptr<ObjectWriter>> writer = objects_.create(key, size_hint, stop);
    if (writer) *writer = std::make_unique<Writer>(*this, std::move(*writer), memory_->reserve_anyway(buffer_size));
    const MutexLock lock(mu_);
    is_creating_ = false;
    if (writer) ++started_;
    changed_.notify_all();
    if (writer || writer.error().code != Errc::limit || is_alone) return writer;
  }
}

}  // namespace cordwood::remote_log
