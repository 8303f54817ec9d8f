#!/bin/sh
# Releases have documented this path.
exec bash "$(dirname "$(readlink -f "$0")")/scripts/rolling-upgrade.sh" "$@"
