// The playground: runs the user's own steps on the storage engine, with an in-memory disk and a manual clock.
//
// It keeps no state. Every request carries the settings and all steps, which are replayed on an empty log, so the same
// request always gets the same response. playground_steps.h defines the steps and their limits.
// Thread safety: any number of replays may run concurrently.
#pragma once

#include "base/result.h"
#include "inspector/api.h"

namespace cordwood::inspector {

// Fails with Errc::invalid, naming the parameter, for a bad setting or step. A batch that the log rejects and a lookup
// that finds nothing are not errors: the step's text reports them.
Result<api::Playground> replay_playground(const api::PlaygroundQuery& query);

}  // namespace cordwood::inspector
