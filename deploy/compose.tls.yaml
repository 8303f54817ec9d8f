# Releases have documented this path. The name is that of the included file, so both use the same volumes.
name: milena-tls
include: [compose/compose.tls.yaml]
