#!/bin/sh
# Releases have documented this path.
exec bash "$(dirname "$0")/scripts/rolling-upgrade.sh" "$@"
