# Releases have documented this path.
$ErrorActionPreference = 'Stop'
& "$PSScriptRoot/scripts/windows-service.ps1" @args
