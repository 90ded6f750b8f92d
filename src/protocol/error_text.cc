#include "protocol/error_text.h"

namespace cordwood::protocol {

std::string_view default_message(ErrorCode code) {
  switch (code) {
#define CORDWOOD_ERROR_TEXT(name, java_class, text) \
  case ErrorCode::name:                             \
    return text;
#include "protocol/error_texts.inc"
#undef CORDWOOD_ERROR_TEXT
    case ErrorCode::NONE:
      return {};
  }
  return default_message(ErrorCode::UNKNOWN_SERVER_ERROR);
}

}  // namespace cordwood::protocol
