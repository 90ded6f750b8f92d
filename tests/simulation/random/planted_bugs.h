// Bugs that the simulation must find. They are planted from outside, so the product has no switch for them.
#pragma once

#include <cstdint>

#include "world.h"

namespace cordwood::broker::simulation::randomized {

enum class PlantedBug : std::uint8_t {
  none,
  // Fetch requests lose their last fetched epoch, so a follower truncates only what lies beyond the leader's log end.
  truncation_ignores_epochs,
  // A DivergingEpoch names too low an offset, so a follower truncates committed records.
  truncation_goes_too_far,
  // A leader advances its high watermark as soon as one follower has the records.
  high_watermark_ignores_a_follower,
  // A leader advances its high watermark while it is alone in the ISR.
  high_watermark_ignores_min_isr,
};

void plant(World& world, PlantedBug bug);

}  // namespace cordwood::broker::simulation::randomized
