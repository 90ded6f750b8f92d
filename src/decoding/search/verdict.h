// What a search learns about one record.
#pragma once

#include <cstdint>
#include <string>

namespace cordwood::decoding {

enum class Verdict : std::uint8_t {
  no_match,
  match,
  undecodable,  // the record might match if it could be decoded; a search counts and reports such records
};

struct SearchOutcome {
  Verdict verdict = Verdict::no_match;
  std::string reason;  // for undecodable; see Outcome::reason
};

}  // namespace cordwood::decoding
