# Releases have documented this path.
$ErrorActionPreference = 'Stop'
$file = Get-Item -LiteralPath $PSCommandPath
while ($file.LinkType -eq 'SymbolicLink') { $file = Get-Item -LiteralPath ([IO.Path]::Combine($file.DirectoryName, @($file.Target)[0])) }
& "$($file.DirectoryName)/scripts/windows-service.ps1" @args
