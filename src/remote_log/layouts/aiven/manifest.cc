#include "remote_log/layouts/aiven/manifest.h"

#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <initializer_list>
#include <iterator>
#include <utility>

#include "base/text/base64.h"
#include "base/text/text_encoding.h"
#include "remote_log/layouts/aiven/chunk_codec.h"
#include "remote_log/layouts/aiven/chunk_sizes.h"
#include "remote_log/layouts/segment_objects.h"

namespace cordwood::remote_log::aiven {
namespace {

namespace json = boost::json;

constexpr std::pair<Companion, const char*> kIndexMembers[] = {{Companion::offset_index, "offset"},
                                                               {Companion::time_index, "timestamp"},
                                                               {Companion::producer_snapshot, "producerSnapshot"},
                                                               {Companion::leader_epochs, "leaderEpoch"},
                                                               {Companion::txn_index, "transaction"}};

// An object of the manifest, with the path to it for messages.
class ManifestObject {
 public:
  // If `value` is not an object, every member is missing.
  ManifestObject(const json::value* value, std::string path)
      : object_(value != nullptr ? value->if_object() : nullptr), path_(std::move(path)) {}

  Error error(const char* name, std::string_view problem) const {
    return {Errc::corrupt, fmt::format("{}{} {}", path_, name, problem)};
  }

  Result<void> allow_only(std::initializer_list<std::string_view> names) const {
    if (object_ == nullptr) return {};
    for (const json::key_value_pair& member : *object_) {
      const std::string_view name(member.key().data(), member.key().size());
      if (std::ranges::count(names, name) == 0) return error(quote_for_message(name).c_str(), "is unknown");
    }
    return {};
  }

  const json::value* find(const char* name) const { return object_ != nullptr ? object_->if_contains(name) : nullptr; }
  bool is_null(const char* name) const { return find(name) != nullptr && find(name)->is_null(); }
  ManifestObject child(const char* name) const { return {find(name), path_ + name + "."}; }

  Result<std::int64_t> number(const char* name, std::int64_t min = 0, std::int64_t max = INT32_MAX) const {
    const std::int64_t* const number = find(name) != nullptr ? find(name)->if_int64() : nullptr;
    if (number != nullptr && *number >= min && *number <= max) return *number;
    return error(name,
                 min == max ? fmt::format("must be {}", min) : fmt::format("must be a number from {} to {}", min, max));
  }

  Result<std::string_view> text(const char* name) const {
    const json::string* const text = find(name) != nullptr ? find(name)->if_string() : nullptr;
    if (text == nullptr) return error(name, "must be a string");
    return std::string_view(text->data(), text->size());
  }

  Result<bool> flag(const char* name) const {
    if (find(name) == nullptr || !find(name)->is_bool()) return error(name, "must be true or false");
    return find(name)->get_bool();
  }

 private:
  const json::object* object_;
  std::string path_;
};

std::int64_t last_fixed_chunk_size(const Manifest& manifest) {
  const std::int64_t count = manifest.chunk_count();
  return count == 0 ? 0 : manifest.size_of_chunk(count - 1) + manifest.overhead();
}

Result<WrappedKey> parse_encryption(const ManifestObject& object) {
  TRY(object.allow_only({"dataKey", "aad"}));
  const std::string_view key = TRY(object.text("dataKey"));
  const std::string_view aad = TRY(object.text("aad"));
  const std::size_t colon = key.find(':');
  std::optional<ByteVector> encrypted_key;
  if (colon != std::string_view::npos) encrypted_key = from_base64(key.substr(colon + 1));
  if (!encrypted_key || encrypted_key->empty()) return object.error("dataKey", "must be a key id, a colon and Base64");
  std::optional<ByteVector> associated_data = from_base64(aad);
  if (!associated_data || associated_data->empty()) return object.error("aad", "must be Base64");
  return WrappedKey{std::string(key.substr(0, colon)), std::move(*encrypted_key), std::move(*associated_data)};
}

Result<void> check_fixed_chunks(const ManifestObject& object, const Manifest& manifest) {
  TRY(object.allow_only(
      {"type", "originalChunkSize", "originalFileSize", "transformedChunkSize", "finalTransformedChunkSize"}));
  const std::int64_t usual = manifest.chunk_size.value + manifest.overhead();
  const std::int64_t last = last_fixed_chunk_size(manifest);
  TRY(object.number("transformedChunkSize", usual, usual));
  TRY(object.number("finalTransformedChunkSize", last, last));
  return {};
}

Result<std::vector<std::int32_t>> parse_variable_chunks(const ManifestObject& object, const Manifest& manifest) {
  TRY(object.allow_only({"type", "originalChunkSize", "originalFileSize", "transformedChunks"}));
  const std::string_view text = TRY(object.text("transformedChunks"));
  Result<std::vector<std::int32_t>> sizes = decode_chunk_sizes(text, manifest.chunk_count());
  if (!sizes) return object.error("transformedChunks", "is invalid: " + sizes.error().what);
  for (std::int64_t index = 0; index < std::ssize(*sizes); ++index) {
    const std::int64_t frame_size = (*sizes)[static_cast<std::size_t>(index)] - manifest.overhead();
    if (frame_size <= 0 || frame_size > max_compressed_size(manifest.size_of_chunk(index))) {
      return object.error("transformedChunks", fmt::format("has an impossible size for chunk {}", index));
    }
  }
  return sizes;
}

Result<std::map<Companion, IndexRange>> parse_indexes(const ManifestObject& object, const Manifest& manifest) {
  TRY(object.allow_only({"offset", "timestamp", "producerSnapshot", "leaderEpoch", "transaction"}));
  std::map<Companion, IndexRange> indexes;
  for (const auto& [which, name] : kIndexMembers) {
    if (which == Companion::txn_index && object.is_null(name)) continue;
    const ManifestObject index = object.child(name);
    TRY(index.allow_only({"position", "size"}));
    const std::int64_t position = TRY(index.number("position"));
    const std::int64_t size = TRY(index.number("size", 0, max_companion_size(which, manifest.log_size).value));
    if (size != 0 && size < manifest.overhead()) return index.error("size", "is too small for an encrypted index");
    indexes[which] = {{position}, {size}};
  }
  return indexes;
}

json::object describe_for_manifest(const RemoteSegment& segment) {
  json::object name;
  name["topic"] = segment.partition.name.topic;
  name["partition"] = segment.partition.name.partition.value;
  json::object partition;
  partition["topicId"] = segment.partition.topic_id.to_string();
  partition["topicPartition"] = std::move(name);
  json::object id;
  id["topicIdPartition"] = std::move(partition);
  id["id"] = segment.id.to_string();
  json::object epochs;
  for (const storage::EpochEntry& entry : segment.epochs) {
    epochs[std::to_string(entry.epoch.value)] = entry.start_offset.value;
  }
  json::object object;
  object["remoteLogSegmentId"] = std::move(id);
  object["startOffset"] = segment.base_offset.value;
  object["endOffset"] = segment.last_offset.value;
  object["maxTimestampMs"] = segment.max_timestamp.value;
  object["brokerId"] = segment.broker.value;
  object["eventTimestampMs"] = segment.event_time.value;
  object["segmentLeaderEpochs"] = std::move(epochs);
  object["txnIdxEmpty"] = segment.txn_index_empty;
  return object;
}

}  // namespace

std::int64_t Manifest::overhead() const {
  return encryption ? kEncryptionOverhead : 0;
}

Result<std::string> write_manifest(const Manifest& manifest, const RemoteSegment& segment) {
  json::object chunks;
  chunks["type"] = manifest.is_compressed() ? "variable" : "fixed";
  chunks["originalChunkSize"] = manifest.chunk_size.value;
  chunks["originalFileSize"] = manifest.log_size.value;
  if (manifest.is_compressed()) {
    const std::string sizes = TRY(encode_chunk_sizes(manifest.compressed_sizes));
    chunks["transformedChunks"] = sizes;
  } else {
    chunks["transformedChunkSize"] = manifest.chunk_size.value + manifest.overhead();
    chunks["finalTransformedChunkSize"] = last_fixed_chunk_size(manifest);
  }
  json::object indexes;
  for (const auto& [which, name] : kIndexMembers) {
    json::value& member = indexes[name];
    if (const auto index = manifest.indexes.find(which); index != manifest.indexes.end()) {
      json::object& range = member.emplace_object();
      range["position"] = index->second.position.value;
      range["size"] = index->second.size.value;
    }
  }
  json::object root;
  root["version"] = "1";
  root["chunkIndex"] = std::move(chunks);
  root["segmentIndexes"] = std::move(indexes);
  root["compression"] = manifest.is_compressed();
  if (const std::optional<WrappedKey>& key = manifest.encryption) {
    json::object& encryption = root["encryption"].emplace_object();
    encryption["dataKey"] = key->key_pair_id + ":" + to_base64(key->encrypted_key);
    encryption["aad"] = to_base64(key->associated_data);
  }
  root["remoteLogSegmentMetadata"] = describe_for_manifest(segment);
  return json::serialize(root);
}

Result<Manifest> parse_manifest(std::string_view text) {
  boost::system::error_code failure;
  const json::value document = json::parse({text.data(), text.size()}, failure);
  if (failure || !document.is_object()) return Error{Errc::corrupt, "it is not a JSON object"};
  const ManifestObject root(&document, "");
  if (TRY(root.text("version")) != "1") return root.error("version", "must be \"1\"");
  TRY(root.allow_only(
      {"version", "chunkIndex", "segmentIndexes", "compression", "encryption", "remoteLogSegmentMetadata"}));

  Manifest manifest;
  if (root.find("encryption") != nullptr && !root.is_null("encryption")) {
    manifest.encryption = TRY(parse_encryption(root.child("encryption")));
  }
  const ManifestObject chunks = root.child("chunkIndex");
  manifest.chunk_size.value = TRY(chunks.number("originalChunkSize", 1));
  manifest.log_size.value = TRY(chunks.number("originalFileSize"));
  const bool is_compressed = TRY(root.flag("compression"));
  const std::string_view type = is_compressed ? "variable" : "fixed";
  if (TRY(chunks.text("type")) != type) {
    return chunks.error("type", fmt::format("must be \"{}\" if compression is {}", type, is_compressed));
  }
  if (is_compressed) {
    manifest.compressed_sizes = TRY(parse_variable_chunks(chunks, manifest));
  } else {
    TRY(check_fixed_chunks(chunks, manifest));
  }
  manifest.indexes = TRY(parse_indexes(root.child("segmentIndexes"), manifest));
  return manifest;
}

}  // namespace cordwood::remote_log::aiven
