#include "broker/handlers/api_table.h"

namespace cordwood::broker {

Handler handler_of(const ApiEntry& api) {
  static constexpr Handler kHandlers[] = {
#define SERVED_API(key, name, min_advertised, min_version, max_version, handler, ...) handler,
#include "broker/api/served_apis.inc"
#undef SERVED_API
  };
  return kHandlers[&api - api_table().data()];
}

}  // namespace cordwood::broker
