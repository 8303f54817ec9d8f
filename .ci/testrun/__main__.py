"""Runs the tests of a finished Release build, and reports on them."""
import argparse
import json
import os
import sys
from pathlib import Path

import plan
import report
import runner


def parse_arguments():
    parser = argparse.ArgumentParser(prog='python3 .ci/testrun', description=__doc__)
    commands = parser.add_subparsers(dest='command', required=True)
    run = commands.add_parser('run', help='run the tests of PROFILE')
    run.add_argument('results', type=Path, help='a new folder')
    run.add_argument('parts', nargs='*', default=[], help='only these parts of the nightly set')
    summary = commands.add_parser('report', help='print times, skipped tests, failures and the totals')
    summary.add_argument('results', type=Path)
    commands.add_parser('parts', help='print the names of the nightly parts as JSON')
    return parser.parse_args()


def run_tests(profile, part_names, results):
    if profile == 'full':
        if part_names:
            sys.exit('Only PROFILE=nightly has parts.')
        jobs = plan.plan_full_run()
        runner.record_plan(jobs, results)
        return runner.run_jobs(jobs, results)

    parts = plan.plan_nightly_parts(plan.read_parts())
    for name in part_names:
        if name not in parts:
            sys.exit(f"There is no part '{name}'. The parts are: {' '.join(parts)}")
    chosen_parts = [parts[name] for name in part_names or parts]
    runner.record_plan([job for jobs in chosen_parts for job in jobs], results)
    # One after the other: a campaign needs the whole machine.
    outcomes = [runner.run_jobs(jobs, results) for jobs in chosen_parts]
    return all(outcomes)


def main():
    arguments = parse_arguments()
    profile = os.environ.get('PROFILE') or 'full'
    if profile not in ('full', 'nightly'):
        sys.exit(f"PROFILE is '{profile}'; it may be full or nightly.")
    if arguments.command == 'run':
        return run_tests(profile, arguments.parts, arguments.results)
    if arguments.command == 'report':
        waived = os.environ.get('WAIVE', '').replace(',', ' ').split()
        return report.print_report(arguments.results, profile, waived)
    print(json.dumps(list(plan.plan_nightly_parts(plan.read_parts()))))
    return True


sys.exit(0 if main() else 1)
