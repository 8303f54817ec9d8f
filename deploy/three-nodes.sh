#!/bin/sh
# Releases have documented this path.
exec sh "$(dirname "$(readlink -f "$0")")/scripts/three-nodes.sh" "$@"
