#include "decoding/schemas/topic_store.h"

#include <fmt/format.h>

#include <ranges>
#include <utility>

#include "decoding/limits.h"
#include "decoding/schemas/schema_json.h"

namespace cordwood::decoding {
namespace {

// Returns ":.eu:" for the subject ":.eu:orders-value", and nothing for a subject of the default context.
std::string context_of(const std::string& subject) {
  const std::size_t end = subject.starts_with(":.") ? subject.find(':', 2) : std::string::npos;
  return end == std::string::npos ? "" : subject.substr(0, end + 1);
}

SchemaStore::Found document_of_record(const JsonValue& value, const std::string& subject) {
  Result<SchemaDocument> document = read_schema_document(value);
  if (!document) return Error{Errc::invalid, "its record cannot be used: " + document.error().what};
  // A reference without a context means the context of the schema that has it. ":.:" names the default one.
  for (SchemaReference& reference : document->references) {
    const std::string context = context_of(reference.subject);
    if (context.empty()) reference.subject.insert(0, context_of(subject));
    if (context == ":.:") reference.subject.erase(0, context.size());
  }
  return std::make_shared<const SchemaDocument>(std::move(*document));
}

}  // namespace

TopicStore::TopicStore(std::string topic, SchemaFeed feed, const Clock& clock)
    : topic_(std::move(topic)), feed_(std::move(feed)), clock_(clock) {}

SchemaStore::Found TopicStore::find(const SchemaId& id, std::string_view subject) {
  const bool is_current = refresh();
  if (const auto found = ids_.find(id); found != ids_.end()) {
    for (const auto& [context, registration] : found->second) {
      if (registration.subjects.contains(subject)) return registration.document;
    }
    return found->second.begin()->second.document;
  }
  if (feed_error_) return *feed_error_;
  if (bytes_ > kMaxSchemaTopicBytes) {
    return Error{Errc::limit, fmt::format("the topic {} has more schemas than the limit of {} MiB", topic_,
                                          kMaxSchemaTopicBytes >> 20)};
  }
  return Error{is_current ? Errc::not_found : Errc::locked, fmt::format("the topic {} does not have it", topic_)};
}

SchemaStore::Found TopicStore::find_reference(const SchemaReference& reference) {
  if (const auto found = subjects_.find(reference.subject); found != subjects_.end()) {
    for (const auto& [number, version] : std::views::reverse(found->second)) {
      const bool is_latest = reference.version == kLatestSchemaVersion && !version.is_deleted;
      if (is_latest || number == reference.version) return version.document;
    }
  }
  return Error{Errc::not_found, fmt::format("the topic {} does not have it", topic_)};
}

bool TopicStore::refresh() {
  const MonotonicNs start = clock_.monotonic();
  if (!throttle_.allows(start)) return false;
  const Result<void> fed = feed_(*this);
  feed_error_.reset();
  if (!fed && fed.error().code != Errc::not_found) {
    feed_error_ = {Errc::io, fmt::format("the topic {} cannot be read: {}", topic_, fed.error().message())};
    throttle_.pause(start, clock_.monotonic());
    return true;
  }
  if (!fed) feed_error_ = {Errc::not_found, fed.error().what};
  throttle_.charge(start, clock_.monotonic());
  return true;
}

void TopicStore::add(std::optional<BytesView> key_bytes, std::optional<BytesView> value_bytes) {
  if (!key_bytes || bytes_ > kMaxSchemaTopicBytes) return;
  const Result<JsonValue> key = parse_schema_json(as_text(*key_bytes));
  if (!key) return;
  const std::string_view key_type = text_member(*key, "keytype").value_or("");
  if (key_type != "SCHEMA" && key_type != "DELETE_SUBJECT") return;
  const std::string key_subject(text_member(*key, "subject").value_or(""));
  const std::int32_t key_version = int_member(*key, "version").value_or(0);
  if (!value_bytes || value_bytes->empty()) return mark_deleted(key_subject, key_version, key_version);

  const Result<JsonValue> value = parse_schema_json(as_text(*value_bytes));
  if (!value) return;
  const std::string subject(text_member(*value, "subject").value_or(key_subject));
  const std::int32_t version = int_member(*value, "version").value_or(key_version);
  if (key_type == "DELETE_SUBJECT") return mark_deleted(subject, 0, version);
  const std::optional<std::int32_t> id = int_member(*value, "id");
  if (!id || !text_member(*value, "schema")) return;

  const Found document = remember(*id, subject, document_of_record(*value, subject));
  if (const auto guid = parse_uuid_text(text_member(*value, "guid").value_or(""))) {
    (void)remember(*guid, subject, document);
  }
  const JsonValue* const deleted = find_member(*value, "deleted");
  const bool is_deleted = deleted != nullptr && deleted->is_bool() && deleted->get_bool();
  const bool is_new = subjects_[subject].insert_or_assign(version, Version{document, is_deleted}).second;
  constexpr std::size_t kBookkeepingBytes = 512;
  if (is_new) bytes_ += value_bytes->size() + kBookkeepingBytes;
}

void TopicStore::clear() {
  ids_.clear();
  subjects_.clear();
  bytes_ = 0;
}

SchemaStore::Found TopicStore::remember(const SchemaId& id, const std::string& subject, Found document) {
  const std::string context = context_of(subject);
  Registration& registration = ids_[id].try_emplace(context, Registration{document, {}}).first->second;
  const bool is_same = document && registration.document && **document == **registration.document;
  if (!is_same) registration.document = std::move(document);
  registration.subjects.insert(subject.substr(context.size()));
  return registration.document;
}

void TopicStore::mark_deleted(const std::string& subject, std::int32_t first_version, std::int32_t last_version) {
  const auto found = subjects_.find(subject);
  if (found == subjects_.end()) return;
  for (auto& [number, version] : found->second) {
    if (number >= first_version && number <= last_version) version.is_deleted = true;
  }
}

}  // namespace cordwood::decoding
