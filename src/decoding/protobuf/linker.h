// Resolves the type names of parsed files, and turns their declarations into the types that readers use.
//
// It checks only what decoding depends on. libprotobuf's DescriptorPool is not used, because it rejects schemas that
// registries accept, such as those with undeclared options or with clashing JSON names.
#pragma once

#include <string_view>

#include "base/result.h"
#include "decoding/protobuf/message_type.h"
#include "decoding/protobuf/protobuf.h"

namespace cordwood::decoding::protobuf {

// Has the parameters and errors of compile_protobuf(). If two files define the same name, the first one counts.
Result<TypeSet> link_types(std::string_view name, std::string_view text, const ImportReader& imports);

}  // namespace cordwood::decoding::protobuf
