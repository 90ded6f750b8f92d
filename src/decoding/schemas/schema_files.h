// The schemas in files. Only the operator's settings choose a path: a record can select a file only by its name among
// those of schema.files.
//
// A file is read when it is first needed, and is not read again after it has compiled. Errors name the file.
// Thread safety: safe for all threads.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/result.h"
#include "decoding/schemas/compiled_schema.h"
#include "io/file_system.h"

namespace cordwood::decoding {

class SchemaFiles {
 public:
  // `roots` are the files and folders of schema.files.
  SchemaFiles(std::vector<io::Path> roots, io::FileSystem& fs) : roots_(std::move(roots)), fs_(fs) {}

  bool has_roots() const { return !roots_.empty(); }

  // Returns the file among the roots whose name without its extension is `stem`. Fails if there are two.
  Result<std::optional<io::Path>> find(std::string_view stem) EXCLUDES(mu_);

  // `message` chooses a Protobuf message, and may be empty.
  //
  // An Avro schema may use the types of the .avsc files in its folder and among the roots. A Protobuf import is looked
  // for in the roots, and then in the file's folder and each folder above it.
  Result<CompiledSchema> compile(const io::Path& path, const std::string& message) EXCLUDES(mu_);

 private:
  Result<void> list_roots() REQUIRES(mu_);
  Result<CompiledSchema> compile_text(const io::Path& path, const std::string& text, const std::string& message)
      REQUIRES(mu_);
  std::vector<std::string> avro_references(const io::Path& path) REQUIRES(mu_);
  Result<std::string> read_import(const io::Path& importer, std::string_view name) const;

  const std::vector<io::Path> roots_;
  io::FileSystem& fs_;
  Mutex mu_;
  std::optional<std::vector<io::Path>> listed_ GUARDED_BY(mu_);
  std::map<std::pair<io::Path, std::string>, CompiledSchema> compiled_ GUARDED_BY(mu_);
};

}  // namespace cordwood::decoding
