#!/bin/bash
# Start scripts for the apache/kafka image source this file, and rely on it to stop them at the first error.
set -eu
