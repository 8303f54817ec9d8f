# Installs a node as a service of Windows, which starts with the machine and again after a failure. For PowerShell 5.1 or later, as an administrator.
[CmdletBinding(PositionalBinding = $false)]
param(
    [Parameter(Position = 0)] [ValidateSet('install', 'uninstall', 'help')] [string] $Action = 'help',
    [string] $Program = '',
    [string] $Config = '',
    [string] $Data = '',
    [switch] $DryRun
)

$ErrorActionPreference = 'Stop'
$name = 'milena'
$account = "NT SERVICE\$name"
$help = @'
windows-service.ps1: a node as a service of Windows

usage: windows-service.ps1 install -Program FILE -Data FOLDER [-Config FILE] [-DryRun]
       windows-service.ps1 uninstall [-DryRun]

  -Program   milena.exe, as dotnet publish lays it out
  -Data      the folder for the node's data, which is made if it is missing
  -Config    the configuration file
  -DryRun    print what would be done, and do nothing

The service has a user of its own, which may write to the data folder alone. Its log is in the event log "Application", from the source "milena".
'@

# Runs a program of Windows, or says so; the first one that fails ends the script.
function Run {
    if ($DryRun) { return [string]::Join(' ', $args) }
    $command, $arguments = $args
    & $command @arguments
    if ($LASTEXITCODE -ne 0) { throw "$command failed with exit code $LASTEXITCODE." }
}

function Install {
    if ($Program -eq '' -or $Data -eq '') { throw 'Name the program and the data folder: -Program FILE -Data FOLDER' }
    if (-not $DryRun -and -not [IO.File]::Exists($Program)) { throw "There is no file $Program." }
    # The service starts in a folder of the system, so that every path has to be whole.
    $file = [IO.Path]::GetFullPath($Program)
    $folder = [IO.Path]::GetFullPath($Data).TrimEnd('\')
    $command = "`"$file`" start --data `"$folder`""
    if ($Config -ne '') { $command += " --config `"$([IO.Path]::GetFullPath($Config))`"" }
    if ($DryRun) {
        "New-Service $name $command"
    }
    else {
        [void][IO.Directory]::CreateDirectory($folder)
        [void](New-Service -Name $name -BinaryPathName $command -DisplayName 'Milena event streaming node' -StartupType Automatic)
        # The service's own user may not make a source of events.
        if (-not [Diagnostics.EventLog]::SourceExists($name)) { [Diagnostics.EventLog]::CreateEventSource($name, 'Application') }
    }

    Run sc.exe config $name obj= $account
    Run sc.exe failure $name reset= 3600 actions= restart/1000/restart/5000/restart/30000
    Run icacls.exe $folder /grant "${account}:(OI)(CI)M"
    Run sc.exe start $name
}

function Uninstall {
    # A service that does not run cannot be stopped, and is deleted all the same.
    if ($DryRun) { "Stop-Service $name" } else { Stop-Service $name }
    Run sc.exe delete $name
    if (-not $DryRun) { "The data folder is kept." }
}

switch ($Action) {
    'install' { Install }
    'uninstall' { Uninstall }
    default { $help }
}
