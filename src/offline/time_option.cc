#include "offline/time_option.h"

#include <string>
#include <vector>

#include "command/time_number.h"
#include "datadir/rendering.h"

namespace cordwood::offline {

Result<std::optional<TimestampMs>> read_time_option(const cli::Options& options, std::string_view option,
                                                    std::string_view command, cli::Session& session) {
  const std::vector<std::string> values = options.values(option);
  if (values.empty()) return std::optional<TimestampMs>();
  if (const auto warning = cli::warn_of_time_number(option, values.back())) {
    session.err.print("cordwood {}: {}\n", command, *warning);
    session.err.flush();
  }
  return std::optional(TRY(parse_time(values.back(), session.clock.now())));
}

}  // namespace cordwood::offline
