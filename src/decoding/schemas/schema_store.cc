#include "decoding/schemas/schema_store.h"

namespace cordwood::decoding {

std::string schema_id_text(const SchemaId& id) {
  const auto* const number = std::get_if<std::int32_t>(&id);
  return number != nullptr ? std::to_string(*number) : uuid_text(std::get<Uuid>(id));
}

}  // namespace cordwood::decoding
