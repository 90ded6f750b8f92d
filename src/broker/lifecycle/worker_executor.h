// This header has moved.
#pragma once

#include "broker/common/worker_executor.h"
