#include "remote_log/layouts/aiven/custom_metadata.h"

namespace cordwood::remote_log::aiven {
namespace {

enum CustomTag : std::uint8_t { kRemoteSizeTag = 0, kObjectPrefixTag = 1, kObjectKeyTag = 2 };

void write_tagged_string(ByteWriter& out, CustomTag tag, const std::string& text) {
  out.uvarint(tag);
  out.uvarint(uvarint_size(text.size() + 1) + text.size());
  out.uvarint(text.size() + 1);
  out.text(text);
}

std::string read_compact_string(ByteReader& in) {
  return std::string(as_text(in.bytes(std::int64_t{in.uvarint()} - 1)));
}

}  // namespace

std::optional<ByteVector> encode_custom_metadata(const CustomMetadata& metadata) {
  const int count = (metadata.remote_size ? 1 : 0) + (metadata.object_prefix ? 1 : 0) + (metadata.object_key ? 1 : 0);
  if (count == 0) return std::nullopt;
  ByteWriter out;
  out.uvarint(count);
  if (metadata.remote_size) {
    out.uvarint(kRemoteSizeTag);
    out.uvarint(varlong_size(*metadata.remote_size));
    out.varlong(*metadata.remote_size);
  }
  if (metadata.object_prefix) write_tagged_string(out, kObjectPrefixTag, *metadata.object_prefix);
  if (metadata.object_key) write_tagged_string(out, kObjectKeyTag, *metadata.object_key);
  return out.take();
}

Result<CustomMetadata> decode_custom_metadata(BytesView bytes) {
  CustomMetadata metadata;
  if (bytes.empty()) return metadata;
  ByteReader in(bytes);
  for (std::uint32_t count = in.uvarint(); count > 0 && in.ok(); --count) {
    const std::uint32_t tag = in.uvarint();
    ByteReader field(in.bytes(in.uvarint()));
    if (tag == kRemoteSizeTag) metadata.remote_size = field.varlong();
    if (tag == kObjectPrefixTag) metadata.object_prefix = read_compact_string(field);
    if (tag == kObjectKeyTag) metadata.object_key = read_compact_string(field);
    if (!field.ok()) in.fail();
  }
  if (!in.ok()) return Error{Errc::corrupt, "its custom metadata was not written by Aiven's plugin"};
  return metadata;
}

}  // namespace cordwood::remote_log::aiven
