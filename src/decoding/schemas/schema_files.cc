#include "decoding/schemas/schema_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "decoding/limits.h"
#include "decoding/schemas/schema_json.h"

namespace cordwood::decoding {
namespace {

// In lower case, with the dot.
std::string extension_of(std::string_view path) {
  const std::string_view name = io::file_name(path);
  return to_ascii_lower(name.substr(std::min(name.rfind('.'), name.size())));
}

bool is_schema_file_name(std::string_view path) {
  const std::string extension = extension_of(path);
  return extension == ".avsc" || extension == ".proto" || extension == ".json";
}

Error schema_file_error(const io::Path& path, const Error& cause) {
  // The Protobuf parser and the file system name the file themselves.
  return {cause.code, cause.what.contains(path) ? cause.message() : fmt::format("{}: {}", path, cause.message())};
}

Result<std::string> read_schema_file(io::FileSystem& fs, const io::Path& path) {
  const ByteVector bytes = TRY(io::read_file(fs, path, ByteCount{static_cast<std::int64_t>(kMaxSchemaBytes)}));
  return decode_text(as_text(bytes));
}

// Hidden entries are skipped, such as .git and the second copy of each file in a Kubernetes volume.
Result<void> list_schema_folder(io::FileSystem& fs, const io::Path& folder, std::size_t& entries,
                                std::vector<io::Path>& files) {
  const std::vector<io::DirectoryEntry> listing = TRY(fs.list(folder));
  for (const io::DirectoryEntry& entry : listing) {
    if (++entries > kMaxSchemaFolderEntries) {
      return Error{Errc::limit, fmt::format("it has more than the limit of {} entries", kMaxSchemaFolderEntries)};
    }
    if (entry.name.starts_with('.')) continue;
    if (entry.kind == io::DirectoryEntry::Kind::directory) {
      TRY(list_schema_folder(fs, io::join(folder, entry.name), entries, files));
    } else if (is_schema_file_name(entry.name)) {
      files.push_back(io::join(folder, entry.name));
    }
  }
  return {};
}

// Avro schemas are often saved as .json too. These forms are not valid in JSON Schema.
bool looks_like_avro_schema(const JsonValue& json) {
  constexpr std::array<std::string_view, 9> kAvroOnlyTypes = {"record", "enum", "fixed", "map",   "bytes",
                                                              "int",    "long", "float", "double"};
  const std::string_view type = text_member(json, "type").value_or("");
  if (const JsonValue* items = find_member(json, "items"); type == "array" && items != nullptr) {
    return !items->is_array() && looks_like_avro_schema(*items);
  }
  return json.is_array() || json.is_string() || std::ranges::count(kAvroOnlyTypes, type) > 0;
}

// A saved response of a registry has the schema as a string in its member "schema".
bool looks_like_registry_response(const JsonValue& json) {
  return text_member(json, "schema") && find_member(json, "type") == nullptr;
}

// Returns the format and the text of the schema in a file.
Result<SchemaDocument> document_of_file(const io::Path& path, const std::string& text) {
  const std::string extension = extension_of(path);
  const Result<JsonValue> json = parse_schema_json(text);
  if (json && looks_like_registry_response(*json)) return read_schema_document(*json);
  if (extension == ".proto") return SchemaDocument{.format = Format::protobuf, .text = text};
  if (extension == ".avsc") return SchemaDocument{.format = Format::avro, .text = text};
  if (!json && extension == ".json") return json.error();
  if (!json) return Error{Errc::invalid, "the name of a schema file must end in .avsc, .proto or .json"};
  return SchemaDocument{.format = looks_like_avro_schema(*json) ? Format::avro : Format::json, .text = text};
}

}  // namespace

Result<std::optional<io::Path>> SchemaFiles::find(std::string_view stem) {
  const MutexLock lock(mu_);
  TRY(list_roots());
  std::optional<io::Path> found;
  for (const io::Path& path : *listed_) {
    const std::string_view name = io::file_name(path);
    if (name.substr(0, name.rfind('.')) != stem || path == found) continue;
    if (found) return Error{Errc::invalid, fmt::format("both {} and {} claim this name; remove one", *found, path)};
    found = path;
  }
  return found;
}

Result<CompiledSchema> SchemaFiles::compile(const io::Path& path, const std::string& message) {
  const MutexLock lock(mu_);
  if (const auto found = compiled_.find({path, message}); found != compiled_.end()) return found->second;
  TRY(list_roots());
  const Result<std::string> text = read_schema_file(fs_, path);
  if (!text) return schema_file_error(path, text.error());
  Result<CompiledSchema> schema = compile_text(path, *text, message);
  if (!schema) return schema_file_error(path, schema.error());
  compiled_.emplace(std::pair(path, message), *schema);
  return schema;
}

Result<void> SchemaFiles::list_roots() {
  if (listed_) return {};
  std::vector<io::Path> files;
  for (const io::Path& root : roots_) {
    const Result<io::FileStatus> status = fs_.status(root);
    if (!status) return schema_file_error(root, status.error());
    std::size_t entries = 0;
    if (!status->is_directory) {
      files.push_back(root);
    } else if (const Result<void> listed = list_schema_folder(fs_, root, entries, files); !listed) {
      return schema_file_error(root, listed.error());
    }
  }
  listed_ = std::move(files);
  return {};
}

Result<CompiledSchema> SchemaFiles::compile_text(const io::Path& path, const std::string& text,
                                                 const std::string& message) {
  const SchemaDocument document = TRY(document_of_file(path, text));
  if (document.format == Format::json) return CompiledSchema::json();
  if (document.format == Format::avro) return CompiledSchema::avro(document.text, avro_references(path));
  const auto imports = [&](std::string_view name) { return read_import(path, name); };
  return CompiledSchema::protobuf(path, document.text, imports, message);
}

// A file that cannot be read is left out. If the schema needs it, the parser names the missing type.
std::vector<std::string> SchemaFiles::avro_references(const io::Path& path) {
  std::vector<io::Path> candidates;
  const io::Path folder(io::parent_of(path));
  if (const auto neighbours = fs_.list(folder)) {
    for (const io::DirectoryEntry& entry : *neighbours) {
      if (entry.kind == io::DirectoryEntry::Kind::file) candidates.push_back(io::join(folder, entry.name));
    }
  }
  candidates.insert(candidates.end(), listed_->begin(), listed_->end());
  std::vector<std::string> texts;
  std::size_t bytes = 0;
  for (const io::Path& candidate : candidates) {
    if (bytes > kMaxSchemaBytes) break;
    if (extension_of(candidate) != ".avsc" && extension_of(candidate) != extension_of(path)) continue;
    const Result<std::string> text = read_schema_file(fs_, candidate);
    if (!text) continue;
    Result<SchemaDocument> document = document_of_file(candidate, *text);
    if (!document || document->format != Format::avro) continue;
    bytes += texts.emplace_back(std::move(document->text)).size();
  }
  return texts;
}

Result<std::string> SchemaFiles::read_import(const io::Path& importer, std::string_view name) const {
  // protoc rejects these too.
  if (name.starts_with('/') || name.contains('\0') || std::ranges::count(split_at(name, '/'), "..") > 0) {
    return Error{Errc::invalid, "an import must be a relative path without \"..\""};
  }
  std::vector<io::Path> candidates;
  for (const io::Path& root : roots_) {
    const bool is_that_file = root == name || root.ends_with(fmt::format("/{}", name));
    candidates.push_back(is_that_file ? root : io::join(root, name));
  }
  const io::Path own_folder = TRY(fs_.canonical(io::Path(io::parent_of(importer))));
  for (std::string_view folder = own_folder;; folder = io::parent_of(folder)) {
    candidates.push_back(io::join(folder, name));
    if (io::parent_of(folder) == folder) break;
  }
  for (const io::Path& candidate : candidates) {
    if (const Result<io::FileStatus> status = fs_.status(candidate); !status || status->is_directory) continue;
    Result<std::string> text = read_schema_file(fs_, candidate);
    if (!text) return schema_file_error(candidate, text.error());
    return text;
  }
  return Error{Errc::not_found, "there is no such file; name its base folder in schema.files"};
}

}  // namespace cordwood::decoding
