// The public classes only forward to those in namespace embedding, which keeps the engine's headers out of cordwood.h.
#include "cordwood/cordwood.h"

#include <utility>

#include "cordwood/engine.h"
#include "cordwood/log_handle.h"
#include "cordwood/record_cursor.h"
#include "cordwood/topic_setup.h"

namespace cordwood {

using embedding::Engine;
using embedding::RecordCursor;

Reader::Iterator::Iterator(RecordCursor& cursor) : cursor_(&cursor), current_(cursor.next()) {}

Reader::Iterator& Reader::Iterator::operator++() {
  current_ = current_->has_value() ? cursor_->next() : nullptr;
  return *this;
}

Reader::Reader(std::unique_ptr<RecordCursor> cursor) : cursor_(std::move(cursor)) {}
Reader::Reader(Reader&&) noexcept = default;
Reader& Reader::operator=(Reader&&) noexcept = default;
Reader::~Reader() = default;

Reader::Iterator Reader::begin() {
  cursor_->extend_to_log_end();
  return Iterator(*cursor_);
}

Offset Reader::position() const {
  return cursor_->position();
}

Log::Log(std::shared_ptr<const embedding::LogHandle> handle) : handle_(std::move(handle)) {}

Result<Offset> Log::append(const NewRecord& record) const {
  return append_batch(std::span(&record, 1));
}

Result<Offset> Log::append_batch(std::span<const NewRecord> records, Compression compression) const {
  return handle_->append(records, compression);
}

Result<void> Log::flush() const {
  return handle_->flush();
}

Reader Log::read() const {
  return Reader(std::make_unique<RecordCursor>(handle_, RecordCursor::Oldest{}));
}
Reader Log::read_from(Offset offset) const {
  return Reader(std::make_unique<RecordCursor>(handle_, offset));
}
Reader Log::read_since(TimestampMs time) const {
  return Reader(std::make_unique<RecordCursor>(handle_, time));
}

Offset Log::start_offset() const {
  return handle_->start_offset();
}
Offset Log::end_offset() const {
  return handle_->end_offset();
}

Store::Store(std::shared_ptr<Engine> engine) : engine_(std::move(engine)) {}

Result<Store> Store::open(const std::filesystem::path& directory, const StoreOptions& options) {
  return Store(TRY(Engine::open(directory, options, Engine::Listeners::none)));
}

Result<Log> Store::open_log(std::string_view topic, const Settings& settings) const {
  TRY(embedding::set_up_topic(*engine_, {std::string(topic), std::nullopt, settings}));
  return open_partition(topic, 0);
}

Result<void> Store::create_topic(std::string_view topic, std::int32_t partitions, const Settings& settings) const {
  return embedding::set_up_topic(*engine_, {std::string(topic), partitions, settings});
}

Result<Log> Store::open_partition(std::string_view topic, std::int32_t partition) const {
  return Log(TRY(embedding::LogHandle::open(engine_, {std::string(topic), PartitionId{partition}})));
}

Result<void> Store::close() const {
  return engine_->close();
}

EmbeddedBroker::EmbeddedBroker(const std::shared_ptr<Engine>& engine)
    : Store(engine), bootstrap_servers_(engine->bootstrap_servers()) {}

Result<EmbeddedBroker> EmbeddedBroker::start(const std::filesystem::path& directory, const StoreOptions& options) {
  return EmbeddedBroker(TRY(Engine::open(directory, options, Engine::Listeners::bound)));
}

}  // namespace cordwood
