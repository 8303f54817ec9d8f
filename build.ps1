#!/usr/bin/env pwsh
# The repository's commands by name; ./build.ps1 help lists them. For PowerShell 7.4 or later on Windows and Linux.
# It has no param block: PowerShell would take dotnet's options, such as -p:X=1 or -v, for parameters of the script.

$ErrorActionPreference = 'Stop'
$PSNativeCommandArgumentPassing = 'Standard'
$usageError = 2
$help = @'
build.ps1: what one does with this repository, by name

usage: ./build.ps1 TARGET [-Configuration Debug|Release] [-Output FOLDER] [-DryRun] [arguments for dotnet]

  build     compile everything
  test      run the tests                   ./build.ps1 test --filter FullyQualifiedName~Storage
  bench     run tests/benchmarks/Benchmarks ./build.ps1 bench --filter '*'
  publish   lay the node into a folder that runs where the .NET runtime is installed
  pack      the NuGet packages into out/packages
  release   archives, packages, notice and checksums into out/release; on Linux
  clean     remove every bin, obj and out
  help      this text

  -Configuration   Release unless said otherwise
  -Output          the folder of publish, pack and release: out/milena, out/packages and out/release unless said otherwise
  -DryRun          print what would be done, and do nothing
  --changed[=REF]  for test: only the projects that changes since REF can affect; since origin/main unless said otherwise
'@

function Fail([string] $Message) {
    [Console]::Error.WriteLine("build.ps1: $Message Try: ./build.ps1 help")
    exit $usageError
}

# Started from another shell. PowerShell has split $args at colons, but the process has the words as they came.
function ArgumentsOfProcess {
    $words = [Environment]::GetCommandLineArgs()
    $script = [Array]::FindIndex($words, [Predicate[string]] { $args[0].EndsWith([IO.Path]::GetFileName($PSCommandPath)) })
    $words | Select-Object -Skip ($script + 1)
}

# Called within PowerShell, whose parser makes two values of -p:X=1, an array of a,b and a number of 1.10, and drops the first bare --.
function ArgumentsOfCall([object[]] $Values, [string] $Statement) {
    $call = [Management.Automation.Language.Parser]::ParseInput($Statement, [ref] $null, [ref] $null).Find(
        { $args[0] -is [Management.Automation.Language.CommandAst] }, $false)
    $typed = [Collections.Generic.Queue[object]]::new([object[]] @($call.CommandElements | Select-Object -Skip 1))
    $option, $isSeparated = '', $false
    for ($index = 0; $index -lt $Values.Count; $index++) {
        if (-not $option -and $Values[$index] -is [string] -and $Values[$index] -match '^-[^:]+:$') {
            $option = $Values[$index]
            continue
        }

        if (-not $isSeparated -and $typed.Count -and $typed.Peek().Extent.Text -eq '--') {
            $isSeparated = $true
            $typed.Dequeue().Extent.Text
        }

        $isList = $typed.Count -and $typed.Dequeue() -is [Management.Automation.Language.ArrayLiteralAst]
        # A number remembers how it was typed.
        $texts = @($Values[$index] | ForEach-Object { if ($null -ne $_) { $_.psobject.ToString() } })
        if ($option -or $isList) { $option + ($texts -join ',') } else { $texts }
        $option = ''
    }
}

# Runs a program, or says so; the first one that fails ends the script with its exit code.
function Run {
    if ($DryRun) {
        return [string]::Join(' ', $args.ForEach({ if ("$_" -match '[\s*]') { "'$_'" } else { "$_" } }))
    }

    # On Linux, PowerShell expands wildcards in every argument that is not written in quotes.
    $quoted = (1..($args.Count - 1)).ForEach({ '"$($args[{0}])"' -f $_ })
    & ([scriptblock]::Create("& `$args[0] $quoted")) @args
    if ($LASTEXITCODE -ne 0) { exit $LASTEXITCODE }
}

function Remove([string] $Folder) {
    $path = [IO.Path]::Combine($PSScriptRoot, $Folder)
    if (-not [IO.Directory]::Exists($path)) { return }
    if ($DryRun) { return "delete $Folder" }
    [IO.Directory]::Delete($path, $true)
}

function Test {
    if (-not $OnlyChanged) {
        Run dotnet test Cluster.sln -c $Configuration @More
        return
    }

    try {
        $projects = @(& "$PSScriptRoot/.ci/find-affected-tests.ps1" $ChangedSince)
    }
    catch [Management.Automation.NativeCommandExitException] {
        Fail 'git could not list the changes.'
    }

    if (-not $projects) { return 'Nothing to run: no change affects a test project.' }
    Run dotnet test Cluster.sln -c $Configuration "-p:MilenaTests=$($projects -join '+')" @More
}

function Bench {
    $project = 'tests/benchmarks/Benchmarks'
    if (-not [IO.Directory]::Exists([IO.Path]::Combine($PSScriptRoot, $project))) {
        return "Nothing to run: there is no $project."
    }

    $arguments = @($More | Select-Object -Skip $(if ($More -and $More[0] -eq '--') { 1 } else { 0 }))
    Run dotnet run -c $Configuration --project $project '--' @arguments
}

# Projects are not packable unless they say so (src/Directory.Build.props), and having none is no failure.
# Directory.Solution.targets chooses the version.
function Pack {
    $folder = if ($Output) { $Output } else { 'out/packages' }
    if (-not $Output) { Remove $folder }
    Run dotnet pack Cluster.sln -c $Configuration -o $folder @More
    $path = [IO.Path]::Combine($PSScriptRoot, $folder)
    if (-not $DryRun -and -not ([IO.Directory]::Exists($path) -and [IO.Directory]::GetFiles($path, '*.nupkg'))) {
        'Nothing was packed: no project sets IsPackable.'
    }
}

function Release {
    $folder = if ($Output) { $Output } else { 'out/release' }
    if (-not $Output) { Remove $folder }
    Run bash deploy/packaging/release.sh $folder -c $Configuration @More
}

# Projects lie at several depths.
function RemoveBuilt([string] $Folder) {
    foreach ($path in [IO.Directory]::GetDirectories([IO.Path]::Combine($PSScriptRoot, $Folder))) {
        # A link may lead out of the repository.
        if ([IO.DirectoryInfo]::new($path).LinkTarget) { continue }
        $name = [IO.Path]::GetFileName($path)
        $below = [IO.Path]::Combine($Folder, $name)
        if ($name -cin 'bin', 'obj') { Remove $below } else { RemoveBuilt $below }
    }
}

function Clean {
    RemoveBuilt 'src'
    RemoveBuilt 'tests'
    Remove 'out'
}

# As PowerShell would, it takes any beginning of a name. After the target, -t and -target are MSBuild's.
function OwnOption([string] $Name) {
    $names = if ($Target) { 'Configuration', 'Output' } else { 'Configuration', 'Output', 'Target' }
    $names.Where({ $_.StartsWith($Name, 'OrdinalIgnoreCase') }, 'First')[0]
}

$words = @(if ($MyInvocation.Line) { ArgumentsOfCall $args $MyInvocation.Statement } else { ArgumentsOfProcess })
$Target, $Configuration, $Output, $DryRun, $More = '', 'Release', '', $false, @()
$OnlyChanged = $false
$ChangedSince = ''
for ($index = 0; $index -lt $words.Count; $index++) {
    $word = $words[$index]
    if ($More -contains '--') { $More += $word }
    elseif ($word -match '^(--?Dr[a-z-]*|-WhatIf)(:\$?(?<value>true|false))?$') { $DryRun = $Matches.value -ne 'false' }
    elseif ($word -match '^--?changed(=(?<base>.+))?$') {
        $OnlyChanged = $true
        $ChangedSince = $Matches.base
        $isFollowedByWord = $Target -and $words[$index + 1] -match '^[^-]'
        if (-not $ChangedSince -and $isFollowedByWord) { Fail "write --changed=$($words[$index + 1]), without a space." }
    }
    elseif ($word -match '^--?(?<name>[a-z]+)(:(?<value>.*))?$' -and ($name = OwnOption $Matches.name)) {
        $value = $Matches.value ?? $words[++$index] ?? (Fail "$word needs a value.")
        if ($value.StartsWith('-')) { Fail "$word needs a value." }
        Set-Variable $name $value
    }
    elseif (-not $Target -and -not $word.StartsWith('-')) { $Target = $word }
    else { $More += $word }
}

if ($Configuration -notin 'Debug', 'Release') { Fail "the configuration is '$Configuration'; it may be Debug or Release." }
# Before anything is deleted.
if ($Target -ne 'bench' -and $More.Where({ $_ -in '--help', '-h', '-?' })) { $Target = 'help' }
if ($Target -eq 'clean' -and ($More -or $Output)) { Fail "clean does not take '$($More ? $More[0] : '-Output')'." }
if ($OnlyChanged -and $Target -notin 'test', 'help') { Fail 'only test takes --changed.' }
# Only the targets that delete nothing leave -d to dotnet, as its option for diagnostics.
if ($Target -in 'pack', 'release' -and $More -contains '-d') { $DryRun = $true }
if ($Output -and $Target -in 'build', 'test') { $More = @('-o', $Output) + $More }

# dotnet reads global.json from the folder that it is started in.
Push-Location -LiteralPath $PSScriptRoot
try {
    switch ($Target) {
        'build' { Run dotnet build Cluster.sln -c $Configuration @More }
        'test' { Test }
        'bench' { Bench }
        'publish' { Run dotnet publish src/Node -c $Configuration -o $(if ($Output) { $Output } else { 'out/milena' }) @More }
        'pack' { Pack }
        'release' { Release }
        'clean' { Clean }
        { $_ -in '', 'help' } { $help }
        default { Fail "there is no target '$Target'." }
    }
}
finally {
    Pop-Location
}
