"""Divides the tests into jobs. A job is one "dotnet test"."""
import sys
import tomllib
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROJECT_FOLDERS = {file.stem: file.parent for file in sorted(ROOT.glob('tests/*/*/*.Tests.csproj'))}

# By the wall times of the report. A long project that starts last would leave the other cores idle.
LONGEST_FIRST = [
    'Operations.Tests', 'Compatibility.Tests', 'Repository.Tests', 'Connectors.Tests', 'Broker.Tests', 'Client.Tests',
    'MultiNode.Tests', 'Faults.Tests', 'Connect.Integration.Tests', 'Data.Integration.Tests', 'Sql.Integration.Tests',
    'Streams.Integration.Tests',
]

# Most processes that tests start live for seconds, and spend much of that time in the JIT compiler. These settings
# save its profiling pass and the remapping of its code pages. The nightly set keeps the settings that users have.
CHEAPER_JIT = {'DOTNET_TieredPGO': '0', 'DOTNET_EnableWriteXorExecute': '0'}

# The tests that are repeated with the file rules of Windows and macOS. The full run has a selection of those that
# rename, replace and delete files.
ALL_DISK_TESTS = ['Storage.', 'Replication.']
SELECTED_DISK_TESTS = [
    'Storage.CompactionTests', 'Storage.CrashRecoveryTests', 'Storage.DiskFailureTests', 'Storage.IndexRebuildTests',
    'Storage.LogDirectoryTests', 'Storage.OpenFileTests', 'Storage.RetentionAndTruncationTests',
    'Storage.ReusedLogNameTests', 'Replication.DeleteRecordsTests', 'Replication.RecreatedTopicTests',
    'Replication.ReplicaRestartTests',
]


@dataclass
class Job:
    name: str
    project: str
    variables: dict
    filter: str = ''

    def build_arguments(self):
        assembly = PROJECT_FOLDERS[self.project] / f'bin/Release/net11.0/Milena.{self.project}.dll'
        arguments = [assembly, '--logger', f'trx;LogFileName={self.name}.trx']
        if self.filter:
            arguments += ['--filter', self.filter]
        return arguments


@dataclass
class SolutionJob:
    """The README's test command. It loads the whole solution, which takes too long to repeat for each project."""
    name: str
    projects: list
    variables: dict

    def build_arguments(self):
        return [
            ROOT / 'Cluster.sln', '-c', 'Release', '--no-build', '-m:1', f"-p:MilenaTests={'+'.join(self.projects)}",
            '--logger', f'trx;LogFilePrefix={self.name}',
        ]


def plan_full_run():
    variables = {'PROFILE': 'full', **CHEAPER_JIT}
    jobs = [Job(project, project, variables) for project in LONGEST_FIRST if project in PROJECT_FOLDERS]
    short_projects = [project for project in PROJECT_FOLDERS if project not in LONGEST_FIRST]
    # Together they take as long as a project in the middle of the list.
    jobs.insert(len(jobs) // 2, SolutionJob('short-projects', short_projects, variables))
    return jobs + plan_disk_rules(SELECTED_DISK_TESTS)


def plan_disk_rules(tests):
    selection = '|'.join(f'FullyQualifiedName~Milena.Broker.Tests.{prefix}' for prefix in tests)
    jobs = []
    for system in ('windows', 'macos'):
        variables = {'PROFILE': 'full', 'DISK_RULES': system, **CHEAPER_JIT}
        jobs.append(Job(f'Broker.Tests@{system}-disk', 'Broker.Tests', variables, selection))
    return jobs


def read_parts():
    return tomllib.loads((ROOT / '.ci/nightly.toml').read_text())


def plan_nightly_parts(parts):
    """Returns the jobs of each part by its name."""
    all_prefixes = [prefix for part in parts.values() for prefix in part['tests']]
    check_coverage(all_prefixes)
    jobs = {}
    for name, part in parts.items():
        if 'slices' not in part:
            jobs[name] = plan_part(name, part['tests'], all_prefixes, {})
            continue
        for number in range(1, part['slices'] + 1):
            slice_name = f'{name}-{number}'
            variables = {'SLICE': f"{number}/{part['slices']}"}
            jobs[slice_name] = plan_part(slice_name, part['tests'], all_prefixes, variables)
    jobs['disk-rules'] = plan_disk_rules(ALL_DISK_TESTS)
    return jobs


def check_coverage(prefixes):
    """A project's name takes all its tests that no longer prefix takes. So each test is in exactly one part."""
    for project in PROJECT_FOLDERS:
        if project not in prefixes:
            sys.exit(f'nightly.toml: no part has {project}.')
    for prefix in prefixes:
        if find_project(prefix) not in PROJECT_FOLDERS:
            sys.exit(f'nightly.toml: {prefix} is in no test project.')
        if prefixes.count(prefix) > 1:
            sys.exit(f'nightly.toml: {prefix} is listed twice.')


def find_project(prefix):
    return prefix.partition('.Tests')[0] + '.Tests'


def plan_part(name, prefixes, all_prefixes, variables):
    filters_by_project = {}
    for prefix in prefixes:
        filters_by_project.setdefault(find_project(prefix), []).append(build_filter(prefix, all_prefixes))
    return [
        Job(f'{project}@{name}', project, {'PROFILE': 'nightly', **variables}, '|'.join(filters))
        for project, filters in filters_by_project.items()
    ]


def build_filter(prefix, all_prefixes):
    conditions = []
    if prefix not in PROJECT_FOLDERS:
        conditions.append(f'FullyQualifiedName~Milena.{prefix}')
    for other in all_prefixes:
        if other != prefix and other.startswith(prefix):
            conditions.append(f'FullyQualifiedName!~Milena.{other}')
    if not conditions:
        return ''
    return '(' + '&'.join(conditions) + ')'
