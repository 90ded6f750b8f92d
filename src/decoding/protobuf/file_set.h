// A schema's main file with everything that it imports.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "decoding/protobuf/proto_file.h"
#include "decoding/protobuf/protobuf.h"

namespace cordwood::decoding::protobuf {

struct FileSet {
  std::vector<std::unique_ptr<ProtoFile>> files;  // the main file is first
  // Describes the first import that was not found. Many imports only declare options, which decoding ignores, so this
  // matters only if a type is missing too.
  std::optional<Error> missing_import;
};

// Has the parameters and errors of compile_protobuf().
Result<FileSet> load_file_set(std::string_view name, std::string_view text, const ImportReader& imports);

}  // namespace cordwood::decoding::protobuf
