#include "decoding/schemas/compiled_schema.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "base/text/text_encoding.h"
#include "decoding/avro/avro_parser.h"
#include "decoding/avro/avro_reader.h"
#include "decoding/limits.h"
#include "decoding/values/json_reader.h"

namespace cordwood::decoding {
namespace {

class JsonPayloadReader final : public PayloadReader {
 public:
  Result<void> read(BytesView payload, ValueSink& sink) const override { return read_json(as_text(payload), sink); }
};

struct ReferencedSchema {
  std::string name;
  std::shared_ptr<const SchemaDocument> document;
};

// Walks the references breadth first. Each is fetched once, so a cycle ends.
Result<std::vector<ReferencedSchema>> fetch_references(const SchemaDocument& root, SchemaStore& store) {
  std::vector<ReferencedSchema> fetched;
  std::set<std::tuple<std::string, std::string, std::int32_t>> seen;
  std::size_t bytes = root.text.size();
  for (std::size_t next = 0; next <= fetched.size(); ++next) {
    const SchemaDocument& document = next == 0 ? root : *fetched[next - 1].document;
    for (const SchemaReference& reference : document.references) {
      if (!seen.emplace(reference.name, reference.subject, reference.version).second) continue;
      SchemaStore::Found found = store.find_reference(reference);
      if (!found) {
        return Error{found.error().code,
                     fmt::format("it refers to version {} of the subject {}, but {}", reference.version,
                                 quote_for_message(reference.subject), found.error().what)};
      }
      bytes += (*found)->text.size();
      if (seen.size() > kMaxSchemaReferences || bytes > kMaxSchemaBytes) {
        return Error{Errc::limit, fmt::format("its references exceed the limit of {} schemas or {} MiB",
                                              kMaxSchemaReferences, kMaxSchemaBytes >> 20)};
      }
      fetched.push_back({reference.name, std::move(*found)});
    }
  }
  return fetched;
}

}  // namespace

CompiledSchema CompiledSchema::json() {
  return {.format = Format::json, .reader = std::make_shared<JsonPayloadReader>()};
}

Result<CompiledSchema> CompiledSchema::avro(std::string_view text, std::span<const std::string> references) {
  AvroTypes types = TRY(parse_avro_schema(text, references));
  const auto avro_reader = std::make_shared<AvroReader>(std::move(types));
  const AvroType& root = avro_reader->root();
  return CompiledSchema{.format = Format::avro,
                        .reader = avro_reader,
                        .is_avro_bytes = root.kind == AvroKind::bytes && root.logical == AvroLogical::none};
}

Result<CompiledSchema> CompiledSchema::protobuf(std::string_view name, std::string_view text,
                                                const ImportReader& imports, std::string_view message) {
  const std::shared_ptr<const ProtobufSchema> file = TRY(compile_protobuf(name, text, imports));
  const PayloadReader* const chosen = TRY(file->message_named(message));
  return CompiledSchema{.format = Format::protobuf,
                        .reader = std::shared_ptr<const PayloadReader>(file, chosen),
                        .messages = message.empty() ? file : nullptr};
}

Result<CompiledSchema> CompiledSchema::of_document(std::string_view name, const SchemaDocument& document,
                                                   SchemaStore& store) {
  if (document.format == Format::json) return json();
  const std::vector<ReferencedSchema> references = TRY(fetch_references(document, store));
  if (document.format == Format::avro) {
    std::vector<std::string> texts;
    for (const ReferencedSchema& reference : references) texts.push_back(reference.document->text);
    return avro(document.text, texts);
  }
  const auto read_import = [&references](std::string_view path) -> Result<std::string> {
    const auto found = std::ranges::find(references, path, &ReferencedSchema::name);
    if (found == references.end()) return Error{Errc::not_found, "the schema has no reference of this name"};
    return found->document->text;
  };
  return protobuf(name, document.text, read_import, "");
}

}  // namespace cordwood::decoding
