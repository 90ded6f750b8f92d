// This header has moved.
#pragma once

#include "broker/common/node_errors.h"
