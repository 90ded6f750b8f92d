// Identifies the sources from which Cordwood was built.
#pragma once

namespace cordwood {

// Returns the first 12 digits of the git commit, or "" if it is unknown. Uncommitted changes are not reflected.
// Unit test programs always get "", so that a new commit does not relink them. cmake/build_info.cmake generates the
// definition.
const char* build_commit();

}  // namespace cordwood
