# Releases have documented this path. The name is that of the included file, so both use the same volumes.
name: milena-services
include: [compose/compose.services.yaml]
