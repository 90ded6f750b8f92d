#include "protocol/request_scan.h"

#include <algorithm>

#include "protocol/header.h"
#include "protocol/request_layout.h"
#include "protocol/request_outline.h"
#include "protocol/wire.h"

namespace cordwood::protocol {
namespace {

class RequestScanner {
 public:
  RequestScanner(BytesView body, Form form, std::int16_t version, const RequestSize& limit)
      : body_(body), reader_(body), is_flexible_(form == Form::flexible), version_(version), limit_(limit) {}

  // With `outline`, it fills that instead of RequestScan::first_entries.
  RequestScan run(std::span<const FieldLayout> layout, RequestEntry* outline = nullptr) {
    Scope request{.key = outline != nullptr ? &outline->key : scan_.first_entries.data(), .entry = outline};
    structure(layout, request);
    scan_.is_well_formed = may_continue();
    return scan_;
  }

 private:
  // The request or the array element that is being scanned.
  struct Scope {
    EntryKey* key = nullptr;        // its place in RequestScan::first_entries, if it has one
    std::int64_t name_bytes = 0;    // of its strings so far, and of those around it
    RequestEntry* entry = nullptr;  // its place in the outline, if it has one
  };

  bool may_continue() const { return reader_.ok() && !scan_.size.exceeds(limit_); }

  // Returns a negative number for null.
  std::int64_t length(FieldKind kind) {
    if (is_flexible_) return static_cast<std::int32_t>(reader_.uvarint() - 1);
    return kind == FieldKind::string ? reader_.i16() : reader_.i32();
  }

  void structure(std::span<const FieldLayout> layout, Scope& scope) {
    for (const FieldLayout& member : layout) {
      if (member.tag == FieldLayout::kNotTagged && member.is_in(version_)) field(member, scope);
    }
    if (is_flexible_) tagged_fields(layout, scope);
  }

  void tagged_fields(std::span<const FieldLayout> layout, Scope& scope) {
    const std::uint32_t count = reader_.uvarint();
    if (count > kMostTaggedFields) reader_.fail();
    for (std::uint32_t i = 0; i < count && may_continue(); ++i) {
      ++scan_.size.entries;
      const std::int64_t tag = reader_.uvarint();
      const std::int64_t size = reader_.uvarint();
      // Like the decoder, ignore the declared size of a known tag.
      const auto known = std::ranges::find(layout, tag, &FieldLayout::tag);
      if (known == layout.end()) {
        reader_.skip(size);
      } else {
        field(*known, scope);
      }
    }
  }

  void field(const FieldLayout& layout, Scope& scope) {
    if (layout.is_array) return array(layout, scope);
    const bool has_null_marker = layout.kind == FieldKind::structure && version_ >= layout.first_nullable_version;
    if (has_null_marker && reader_.i8() < 0) return;
    value(layout, scope);
  }

  void array(const FieldLayout& layout, const Scope& parent) {
    const std::size_t start = reader_.position();
    const std::int64_t count = length(FieldKind::structure);
    if (count > kLargestArray || count > static_cast<std::int64_t>(reader_.remaining())) reader_.fail();
    const bool has_key = parent.entry == nullptr && parent.key != nullptr && parent.key != &scan_.first_entries.back();
    const bool is_outlined = parent.entry != nullptr && parent.entry->list.empty();
    for (std::int64_t i = 0; i < count && may_continue(); ++i) {
      ++scan_.size.entries;
      scan_.size.text_bytes += parent.name_bytes;
      Scope element{.key = i == 0 && has_key ? parent.key + 1 : nullptr, .name_bytes = parent.name_bytes};
      if (is_outlined) {
        outline_element(layout, element, parent.entry->entries.emplace_back());
      } else {
        value(layout, element);
      }
    }
    if (is_outlined) parent.entry->list = bytes_since(start);
  }

  void outline_element(const FieldLayout& layout, Scope& scope, RequestEntry& entry) {
    const std::size_t start = reader_.position();
    scope.key = &entry.key;
    scope.entry = &entry;
    value(layout, scope);
    entry.bytes = bytes_since(start);
  }

  BytesView bytes_since(std::size_t start) const {
    return reader_.ok() ? body_.subspan(start, reader_.position() - start) : BytesView();
  }

  void value(const FieldLayout& layout, Scope& scope) {
    switch (layout.kind) {
      case FieldKind::structure:
        return structure(layout.fields(), scope);
      case FieldKind::fixed:
        return fixed(layout.fixed_size, scope.key);
      case FieldKind::uuid: {
        const Uuid id = reader_.uuid();
        if (scope.key != nullptr && !scope.key->id) scope.key->id = id;
        return;
      }
      case FieldKind::string:
      case FieldKind::bytes:
      case FieldKind::records:
        return sized(layout.kind, scope);
    }
  }

  void fixed(std::uint8_t size, EntryKey* key) {
    if (key == nullptr || key->number || size > sizeof(std::int32_t)) return reader_.skip(size);
    if (size == sizeof(std::int8_t)) {
      key->number = reader_.i8();
    } else if (size == sizeof(std::int16_t)) {
      key->number = reader_.i16();
    } else {
      key->number = reader_.i32();
    }
  }

  void sized(FieldKind kind, Scope& scope) {
    const std::int64_t size = length(kind);
    if (size < 0) return;
    const BytesView content = reader_.bytes(size);
    if (!reader_.ok() || kind == FieldKind::records) return;
    scan_.size.text_bytes += size;
    if (kind != FieldKind::string) return;
    scope.name_bytes += size;
    if (scope.key != nullptr && !scope.key->name) scope.key->name = as_text(content);
  }

  BytesView body_;
  ByteReader reader_;
  bool is_flexible_;
  std::int16_t version_;
  RequestSize limit_;
  RequestScan scan_;
};

}  // namespace

RequestScan scan_request(std::int16_t api_key, std::int16_t version, BytesView body, const RequestSize& limit) {
  return RequestScanner(body, request_form(api_key, version), version, limit).run(request_layout(api_key));
}

std::optional<RequestEntry> outline_request(std::int16_t api_key, std::int16_t version, BytesView body,
                                            const RequestSize& limit) {
  RequestEntry request{.bytes = body};
  RequestScanner scanner(body, request_form(api_key, version), version, limit);
  if (!scanner.run(request_layout(api_key), &request).is_well_formed) return std::nullopt;
  return request;
}

}  // namespace cordwood::protocol
