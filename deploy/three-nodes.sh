#!/bin/sh
# Releases have documented this path.
exec sh "$(dirname "$0")/scripts/three-nodes.sh" "$@"
