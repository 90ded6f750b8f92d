#!/bin/bash
# Start scripts for the apache/kafka image source this file, and then format a directory with $CLUSTER_ID.
export CLUSTER_ID=${CLUSTER_ID:-5L6g3nShT-eMCtK--X86sw}
