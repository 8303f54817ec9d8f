"""The last lines of a run: times, skipped tests, failures, and the totals."""
from collections import Counter, defaultdict
from typing import NamedTuple
from xml.etree import ElementTree

import build_times
import skips

LOG_END_LINES = 20


class Result(NamedTuple):
    job: str
    name: str
    outcome: str
    message: str
    seconds: float

    @property
    def method(self):
        return self.name.partition('(')[0]

    @property
    def test_class(self):
        return self.method.rpartition('.')[0]


def print_report(folder, profile, waived):
    """Returns whether the run has passed."""
    if not (folder / 'planned.tsv').exists():
        print(f'{folder} has no run of the tests.')
        return False

    results = [result for file in sorted(folder.glob('*.trx')) for result in read_results(file)]
    passed = [result for result in results if result.outcome == 'Passed']
    skipped = [result for result in results if result.outcome == 'NotExecuted']
    failed = [result for result in results if result.outcome not in ('Passed', 'NotExecuted')]
    jobs = read_table(folder / 'jobs.tsv')

    if (folder / 'build.log').exists():
        for title, seconds in build_times.read_times(folder / 'build.log').items():
            print_slowest(title, seconds, count=30)
    print_slowest_tests(results)
    print_times('test project', sorted(jobs, key=lambda row: int(row[1]), reverse=True))
    print_times('phase', read_table(folder / 'phases.tsv'))

    missing = print_skipped(skipped, profile, waived)
    failures = [f'tests were skipped for lack of {name}; WAIVE={name} permits that' for name in missing]
    failures += [f'{result.job}: {result.name}: {result.message[:500]}' for result in failed]
    failures += describe_incomplete_jobs(folder, jobs, results, failed)

    for failure in failures:
        print(f'failed: {failure}')
    print(f'{len(passed)} passed, {len(failures)} failed, {len(skipped)} skipped')
    return bool(passed) and not failures


def describe_incomplete_jobs(folder, jobs, results, failed):
    """A test process that crashes, hangs or never starts has no failed result."""
    exit_codes = {name: exit_code for name, _, _, exit_code in jobs}
    jobs_with_results = {result.job for result in results}
    jobs_with_failed_tests = {result.job for result in failed}
    for (name,) in read_table(folder / 'planned.tsv'):
        if name in jobs_with_failed_tests:
            continue
        if name not in exit_codes:
            yield f'{name} has not finished'
        elif exit_codes[name] != '0':
            log = folder / f'{name}.log'
            yield f'{name} ended with exit code {exit_codes[name]}. The end of {log}:\n{read_log_end(log)}'
        elif name not in jobs_with_results:
            yield f'{name} has no results'


def read_log_end(log):
    """After a crash or a hang, "dotnet test" names there the tests that were running."""
    lines = [line for line in log.read_text(errors='replace').splitlines() if line.strip()]
    return '\n'.join(f'    {line[:300]}' for line in lines[-LOG_END_LINES:])


def read_results(file):
    # A job of several projects leaves a file NAME_FRAMEWORK_TIME.trx for each.
    job = file.stem.partition('_')[0]
    for element in ElementTree.parse(file).iterfind('.//{*}UnitTestResult'):
        hours, minutes, seconds = map(float, element.get('duration', '0:0:0').split(':'))
        duration = hours * 3600 + minutes * 60 + seconds
        message = element.findtext('.//{*}Message', '').strip()
        yield Result(job, element.get('testName'), element.get('outcome'), message, duration)


def read_table(file):
    if not file.exists():
        return []
    return [line.split('\t') for line in file.read_text().splitlines()]


def print_slowest_tests(results):
    by_class = Counter()
    by_method = Counter()
    for result in results:
        by_class[result.test_class] += result.seconds
        by_method[result.method] += result.seconds
    print_slowest('classes', by_class, count=15)
    print_slowest('tests', by_method, count=15)


def print_slowest(title, seconds_by_name, count):
    print(f'The slowest {title}, in seconds:')
    for name, seconds in seconds_by_name.most_common(count):
        print(f'{seconds:8.1f}  {name}')


def print_times(title, rows):
    print(f'  wall s   CPU s  {title}')
    for name, wall_seconds, cpu_seconds, *_ in rows:
        print(f'{wall_seconds:>8}{cpu_seconds:>8}  {name}')


def print_skipped(skipped, profile, waived):
    """Returns the names of the needs that fail the run."""
    by_reason = defaultdict(list)
    for result in skipped:
        by_reason[result.message].append(result)

    for_nightly = []
    permitted = []
    forbidden = []
    missing = set()
    for reason, results in sorted(by_reason.items()):
        need = skips.find_need(reason)
        classes = sorted({result.test_class.rpartition('.')[2] for result in results})
        line = f"{len(results):8}  {reason} ({', '.join(classes)})"
        if need.required_in == skips.NEVER or need.name in waived:
            permitted.append(f'{line} [{need.name}]')
        elif profile in need.required_in:
            forbidden.append(f'{line} [{need.name}]')
            missing.add(need.name)
        else:
            for_nightly.append(line)

    print_section('Skipped, and left to the nightly set:', for_nightly)
    print_section('Skipped, and waived:', permitted)
    print_section('Skipped, and not waived:', forbidden)
    return sorted(missing)


def print_section(title, lines):
    if lines:
        print(title, *lines, sep='\n')
