#!/bin/bash
# The last step of a start script for the apache/kafka image. It is often sourced, so the arguments are not its own.
exec /usr/bin/cordwood broker
