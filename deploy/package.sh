#!/bin/sh
# Releases have documented this path.
exec bash "$(dirname "$0")/packaging/package.sh" "$@"
