# For "build.ps1 test --changed": prints the test projects that the changes of this working copy can affect.
# Changes count from the commit where HEAD left $Base, and include files that are not committed.
param([string] $Base)

$ErrorActionPreference = 'Stop'
$PSNativeCommandUseErrorActionPreference = $true
$root = Split-Path $PSScriptRoot

function Invoke-Git { git -C $root -c core.quotePath=false @args }

# The local main comes last: on that branch, it would hide the commits that are not pushed.
function Find-Base {
    $remoteBranches = @(Invoke-Git branch --remotes --list '--format=%(refname:short)' '*/main')
    if ('origin/main' -in $remoteBranches) { return 'origin/main' }
    if ($remoteBranches) { return $remoteBranches[0] }
    'main'
}

function Get-ChangedFiles {
    if (-not $Base) { $Base = Find-Base }

    Invoke-Git diff --name-only --no-renames --merge-base $Base
    Invoke-Git ls-files --others --exclude-standard
}

# Inputs are the patterns of what a project takes from outside its folder: other projects, and linked files.
function Read-Project([string] $File) {
    $path = Join-Path $root $File
    if (-not (Test-Path -LiteralPath $path)) { throw "Cluster.sln names $File, which does not exist." }

    $includes = ([xml] (Get-Content -Raw -LiteralPath $path)).SelectNodes('//@Include').Value -split ';'
    $inputs = foreach ($include in $includes -like '..*') {
        $fullPath = [IO.Path]::GetFullPath($include.Replace('\', '/'), (Split-Path $path))
        [IO.Path]::GetRelativePath($root, $fullPath).Replace('\', '/').Replace('**/', '*')
    }

    [pscustomobject] @{
        Name = [IO.Path]::GetFileNameWithoutExtension($File)
        File = $File
        Folder = $File -replace '[^/]+$'
        Inputs = @($inputs)
    }
}

function Test-UsesAny($Project, [string[]] $Files) {
    foreach ($pattern in $Project.Inputs + "$($Project.Folder)*") {
        if ($Files -like $pattern) { return $true }
    }

    return $false
}

function Test-ReadsWorkingCopy($Project) {
    $sources = Get-ChildItem -LiteralPath (Join-Path $root $Project.Folder) -Recurse -Filter *.cs
    [bool] ($sources | Select-String -List -CaseSensitive 'Checkout\.(?!Configuration)|PageExamples')
}

$changed = @(Get-ChangedFiles)
if (-not $changed) { return }

$solution = Get-Content -Raw -LiteralPath (Join-Path $root 'Cluster.sln')
$projects = [regex]::Matches($solution, '[^"]+\.csproj').ForEach({ Read-Project $_.Value.Replace('\', '/') })
$testProjects = $projects.Where({ $_.Name -like '*.Tests' })
if ($changed -match '\.(props|targets|sln)$|^global\.json$') { return $testProjects.Name }

# An affected project counts as a change of its project file, which affects the projects that refer to it.
$affected = @()
do {
    $found = $projects.Where({ $_.File -notin $affected -and (Test-UsesAny $_ ($changed + $affected)) })
    $affected += $found.ForEach('File')
} while ($found)

# No project file names the pages, samples and scripts that tests read.
$projectFolders = $projects.ForEach({ [regex]::Escape($_.Folder) }) -join '|'
$hasChangedPages = [bool] ($changed -like '*.md')
$hasChangedUnnamedFiles = $hasChangedPages -or [bool] ($changed -notmatch "^($projectFolders)")
foreach ($project in $testProjects) {
    # Its rules cover every source file and the public API, also of projects that it does not refer to.
    $checksAllFiles = $project.Name -eq 'Repository.Tests'
    if ($checksAllFiles -or $project.File -in $affected -or ($hasChangedUnnamedFiles -and (Test-ReadsWorkingCopy $project))) {
        $project.Name
    }
}
