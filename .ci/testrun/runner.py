"""Runs jobs side by side. Each leaves NAME.log, NAME*.trx and a line in jobs.tsv."""
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import plan

# A test that hangs is ended and named.
HANG_TIMEOUTS = {'full': '10m', 'nightly': '85m'}


def record_plan(jobs, results):
    """Lets the report tell an interrupted run from a complete one."""
    results.mkdir(parents=True, exist_ok=True)
    (results / 'planned.tsv').write_text(''.join(f'{job.name}\n' for job in jobs))


def run_jobs(jobs, results):
    """Starts the jobs in their order. Returns whether all have passed."""
    # Tests also wait, for servers and timeouts. One job more than there are cores fills these gaps.
    jobs_at_once = int(os.environ.get('TEST_JOBS') or len(os.sched_getaffinity(0)) + 1)
    with ThreadPoolExecutor(jobs_at_once) as pool:
        outcomes = list(pool.map(lambda job: run_job(job, results), jobs))
    return all(outcomes)


def build_command(job, results):
    return [
        'dotnet', 'test', *job.build_arguments(), '--results-directory', results,
        '--blame-hang-timeout', HANG_TIMEOUTS[job.variables['PROFILE']], '--blame-hang-dump-type', 'none',
        '--', 'RunConfiguration.TreatNoTestsAsError=true',
    ]


def check_each_project_ran(job, results, log):
    """Returns an exit code. MSBuild also succeeds if it skips a project."""
    result_files = list(results.glob(f'{job.name}_*.trx'))
    if len(result_files) >= len(job.projects):
        return 0
    with log.open('a') as output:
        print(f'Only {len(result_files)} of {len(job.projects)} projects have results.', file=output)
    return 1


def run_job(job, results):
    print(f'{job.name} starts.\n', end='', flush=True)
    log = results / f'{job.name}.log'
    started = time.monotonic()
    with log.open('w') as output:
        process = subprocess.Popen(
            build_command(job, results), env=os.environ | job.variables,
            stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT)
    # Unlike Popen.wait, this returns the CPU time, with that of the nodes and clients that the tests have waited for.
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode == 0 and isinstance(job, plan.SolutionJob):
        process.returncode = check_each_project_ran(job, results, log)
    wall_seconds = round(time.monotonic() - started)
    cpu_seconds = round(usage.ru_utime + usage.ru_stime)
    with (results / 'jobs.tsv').open('a') as table:
        table.write(f'{job.name}\t{wall_seconds}\t{cpu_seconds}\t{process.returncode}\n')

    if process.returncode != 0:
        print(f"{job.name} has failed:\n{log.read_text(errors='replace')}", flush=True)
        return False
    print(f'{job.name} has passed in {wall_seconds} s.\n', end='', flush=True)
    return True
