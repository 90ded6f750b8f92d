#include "decoding/protobuf/file_set.h"

#include <fmt/format.h>

#include <cstddef>
#include <set>
#include <string>
#include <utility>

#include "base/text/text_encoding.h"
#include "decoding/limits.h"
#include "decoding/protobuf/builtin_files.h"

namespace cordwood::decoding::protobuf {
namespace {

class FileSetLoader {
 public:
  explicit FileSetLoader(const ImportReader& imports) : imports_(imports) {}

  Result<void> add_file(std::string_view name, std::string_view text) {
    total_bytes_ += text.size();
    if (total_bytes_ > kMaxSchemaBytes) {
      return Error{Errc::limit, fmt::format("the schema exceeds the limit of {} bytes", kMaxSchemaBytes)};
    }
    auto parsed = TRY(ProtoFile::parse(name, text));
    const ProtoFile& file = *set_.files.emplace_back(std::move(parsed));
    for (const std::string& path : file.proto().dependency()) {
      if (open_paths_.contains(path)) {
        return file.error_at_import(path, fmt::format("the import of {} forms a cycle", quote_for_message(path)));
      }
      if (!seen_paths_.insert(path).second) continue;
      if (seen_paths_.size() > kMaxSchemaReferences) {
        return Error{Errc::limit, fmt::format("the schema exceeds the limit of {} imports", kMaxSchemaReferences)};
      }
      open_paths_.insert(path);
      TRY(add_import(file, path));
      open_paths_.erase(path);
    }
    return {};
  }

  FileSet take() { return std::move(set_); }

 private:
  Result<void> add_import(const ProtoFile& importer, const std::string& path) {
    const Result<std::string> text = imports_(path);
    if (text) return add_file(path, *text);
    const std::string problem = fmt::format("cannot import {}: {}", quote_for_message(path), text.error().message());
    Error error = importer.error_at_import(path, problem);
    if (text.error().code != Errc::not_found) return Error{text.error().code, error.what};
    if (const auto builtin = builtin_file(path)) return add_file(path, *builtin);
    if (path == "google/protobuf/descriptor.proto") {
      set_.files.push_back(ProtoFile::descriptor_proto());
    } else if (!set_.missing_import) {
      set_.missing_import = std::move(error);
    }
    return {};
  }

  const ImportReader& imports_;
  FileSet set_;
  std::set<std::string> seen_paths_;
  std::set<std::string> open_paths_;  // the chain of imports that leads to the current file
  std::size_t total_bytes_ = 0;
};

}  // namespace

Result<FileSet> load_file_set(std::string_view name, std::string_view text, const ImportReader& imports) {
  FileSetLoader loader(imports);
  TRY(loader.add_file(name, text));
  return loader.take();
}

}  // namespace cordwood::decoding::protobuf
