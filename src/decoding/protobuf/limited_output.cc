#include "decoding/protobuf/limited_output.h"

#include <fmt/format.h>

namespace cordwood::decoding::protobuf {

Result<void> LimitedOutput::read_fields(WireReader& reader, std::vector<WireField>& fields) {
  constexpr std::size_t kUsualFields = 16;
  for (WireField field; reader.next(field);) {
    if (++wire_fields_ > kMaxWireFields) {
      return Error{Errc::limit, fmt::format("the payload exceeds the limit of {} fields", kMaxWireFields)};
    }
    if (fields.empty()) fields.reserve(kUsualFields);
    fields.push_back(field);
  }
  return {};
}

Error LimitedOutput::too_deep() {
  return {Errc::limit, fmt::format("the value is nested deeper than the limit of {} levels", kMaxDepth)};
}

Error LimitedOutput::too_many_values() const {
  return {Errc::limit, fmt::format("the payload exceeds the limit of {} values for its size", max_values_)};
}

}  // namespace cordwood::decoding::protobuf
