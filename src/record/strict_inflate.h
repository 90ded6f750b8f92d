// Inflates a whole DEFLATE stream (RFC 1951) with libdeflate, but only if zlib would accept it too.
//
// libdeflate is about twice as fast as zlib, and deliberately skips checks that zlib makes. Java's consumers use zlib,
// so a batch that only libdeflate can read would block its partition for them. libdeflate 1.14 accepts:
//   - a block header with more than 286 literal/length codes or 30 distance codes;
//   - a run of code lengths that extends beyond the last code;
//   - the unassigned codeword of a code that has one symbol or none;
//   - the reserved symbols of the fixed codes.
// It does not tell where blocks begin, so this module finds them itself and checks them first.
// Thread safety: any thread.
#pragma once

#include "base/bytes.h"

namespace cordwood::record {

// Returns true only if `deflated` is one valid stream, with nothing after it, whose contents fill `plain` exactly.
// False is no verdict, and leaves `plain` undefined: the stream may just be unusual, and zlib must decide.
bool try_inflate(BytesView deflated, MutableBytesView plain);

}  // namespace cordwood::record
