"""Tests of the Python scripts in .ci. CiScriptTests runs them."""
import functools
import hashlib
import http.server
import io
import os
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
import zipfile
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parents[3] / '.ci'
sys.path.insert(0, str(SCRIPTS / 'testrun'))
import plan


def run_script(*arguments, **variables):
    return subprocess.run([sys.executable, '-B', *arguments], env=os.environ | variables, capture_output=True, text=True)


def write_file(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def build_jar(entries):
    content = io.BytesIO()
    with zipfile.ZipFile(content, 'w') as jar:
        for name, text in entries.items():
            jar.writestr(name, text)
    return content.getvalue()


class KafkaLibsTests(unittest.TestCase):
    JAR = 'kafka-clients-1.jar'

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.pins = self.folder / 'clone/.ci/kafka-jars.txt'
        write_file(self.pins, f"{hashlib.sha256(b'jar').hexdigest()} org.example:kafka-clients:1".encode())
        self.script = shutil.copy(SCRIPTS / 'kafka-libs', self.pins.parent)
        self.served = self.folder / 'maven/org/example/kafka-clients/1' / self.JAR
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=self.folder / 'maven')
        self.server = self.enterContext(http.server.HTTPServer(('127.0.0.1', 0), handler))
        threading.Thread(target=self.server.serve_forever, args=[0.01]).start()
        self.addCleanup(self.server.shutdown)

    def provide_jars(self, given=''):
        repository = f'http://127.0.0.1:{self.server.server_port}'
        return run_script(self.script, KAFKA_LIBS=given, MAVEN_REPOSITORY=repository, no_proxy='*')

    def assert_fails(self, result, message):
        self.assertIn(message, result.stderr)
        self.assertEqual((1, ''), (result.returncode, result.stdout))
        self.assertEqual([], list(self.folder.glob('clone/**/*.jar')))

    def test_a_jar_is_downloaded_once(self):
        write_file(self.served, b'jar')
        folder = self.provide_jars().stdout.strip()
        self.assertEqual(b'jar', Path(folder, self.JAR).read_bytes())
        self.served.unlink()
        self.assertEqual(folder, self.provide_jars().stdout.strip())

    def test_a_jar_that_changed_after_its_download_fails(self):
        write_file(self.served, b'jar')
        Path(self.provide_jars().stdout.strip(), self.JAR).write_bytes(b'another jar')
        result = self.provide_jars()
        self.assertIn('has changed since its download', result.stderr)
        self.assertEqual((1, ''), (result.returncode, result.stdout))

    def test_a_missing_or_changed_jar_fails(self):
        self.assert_fails(self.provide_jars(), '404')
        write_file(self.served, b'another jar')
        self.assert_fails(self.provide_jars(), 'has the checksum')

    def test_a_jar_with_native_code_keeps_only_what_its_checksum_covers(self):
        entries = {'A.class': 'a', 'linux.so': 'b'}
        _, checksum = runpy.run_path(self.script)['reduce_jar'](build_jar(entries), 'linux.so')
        self.pins.write_text(f'{checksum} org.example:kafka-clients:1 linux.so')
        for name in ('A.class', 'B.class', 'linux.so'):
            write_file(self.served, build_jar(entries | {name: 'changed'}))
            self.assert_fails(self.provide_jars(), 'has the checksum')
        write_file(self.served, build_jar(entries | {'windows.dll': 'c'}))
        with zipfile.ZipFile(Path(self.provide_jars().stdout.strip(), self.JAR)) as jar:
            self.assertEqual(list(entries), jar.namelist())
        self.assertEqual(0, self.provide_jars().returncode)

    def test_the_variable_comes_first_and_the_offline_copy_second(self):
        offline = self.folder / 'shared/peers/kafka/libs'
        given = self.folder / 'given'
        write_file(offline / self.JAR, b'')
        self.assertEqual(f'{offline}\n', self.provide_jars().stdout)
        write_file(given / 'kafka-clients-0.8.jar', b'')
        self.assert_fails(self.provide_jars(str(given)), f'has no {self.JAR}')
        write_file(given / self.JAR, b'')
        self.assertEqual(f'{given}\n', self.provide_jars(str(given)).stdout)

    def test_a_folder_with_only_the_client_fails(self):
        self.pins.write_text('0 org.example:kafka-clients:1\n0 org.example:kafka_2.13:1')
        write_file(self.folder / 'given' / self.JAR, b'')
        self.assert_fails(self.provide_jars(str(self.folder / 'given')), 'has no kafka_2.13-1.jar')


def meets_condition(condition, test):
    operator, _, text = condition.partition('~')
    is_negated = operator.endswith('!')
    return (text.lower() in test.lower()) != is_negated


def matches_filter(test_filter, test):
    alternatives = [alternative.strip('()').split('&') for alternative in test_filter.split('|')]
    return any(all(meets_condition(condition, test) for condition in conditions) for conditions in alternatives)


class PlanTests(unittest.TestCase):
    def test_the_full_run_has_each_project_once(self):
        projects = []
        for job in plan.plan_full_run():
            if isinstance(job, plan.SolutionJob):
                projects += job.projects
            elif not job.filter:
                projects.append(job.project)
        self.assertCountEqual(plan.PROJECT_FOLDERS, projects)

    def test_each_test_project_of_the_solution_is_found(self):
        in_solution = re.findall(r'([\w.]+\.Tests)\.csproj', (plan.ROOT / 'Cluster.sln').read_text())
        self.assertCountEqual(in_solution, plan.PROJECT_FOLDERS, 'A test project belongs in tests/LAYER/NAME.Tests.')

    def test_each_class_that_is_repeated_with_other_file_rules_exists(self):
        for test_class in plan.SELECTED_DISK_TESTS:
            file = plan.PROJECT_FOLDERS['Broker.Tests'] / f"{test_class.replace('.', '/')}.cs"
            self.assertTrue(file.exists(), test_class)

    def test_each_test_is_in_one_nightly_part(self):
        parts = plan.read_parts()
        planned = plan.plan_nightly_parts(parts)
        del planned['disk-rules']
        jobs = [job for jobs_of_part in planned.values() for job in jobs_of_part]
        for name, part in parts.items():
            for prefix in part['tests']:
                jobs_of_project = [job for job in jobs if job.project == plan.find_project(prefix)]
                found = [job.name for job in jobs_of_project if matches_filter(job.filter, f'Milena.{prefix}.New')]
                self.assertEqual(part.get('slices', 1), len(found), prefix)
                self.assertIn(f'@{name}', found[0])

    def test_a_project_without_a_part_fails(self):
        parts = plan.read_parts()
        del parts['broker']
        with self.assertRaisesRegex(SystemExit, 'no part has Broker.Tests'):
            plan.plan_nightly_parts(parts)


class ReportTests(unittest.TestCase):
    def report_test(
            self, outcome, message, profile='full', waived='', exit_code=0, planned='A\n', other_jobs='', log=''):
        """Returns the exit code and the last line for a run of this test and one that passes."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / 'planned.tsv').write_text(planned)
        (folder / 'jobs.tsv').write_text(f'A\t1\t1\t{exit_code}\n{other_jobs}')
        (folder / 'A.log').write_text(log)
        (folder / 'A.trx').write_text(f"""<TestRun>
            <UnitTestResult testName="A.B.First" outcome="Passed" duration="00:00:01.5" />
            <UnitTestResult testName="A.B.Second" outcome="{outcome}"><Message>{message}</Message></UnitTestResult>
            </TestRun>""")
        result = run_script(SCRIPTS / 'testrun', 'report', folder, PROFILE=profile, WAIVE=waived)
        self.assertIn(message, result.stdout)
        self.assertIn(log, result.stdout)
        return result.returncode, result.stdout.splitlines()[-1]

    def test_a_missing_peer_fails_unless_it_is_waived_by_its_name(self):
        skip = ('NotExecuted', "KAFKA_LIBS names no folder of Kafka's jars")
        self.assertEqual((1, '1 passed, 1 failed, 1 skipped'), self.report_test(*skip, waived='helm'))
        self.assertEqual((0, '1 passed, 0 failed, 1 skipped'), self.report_test(*skip, waived='helm,kafka'))

    def test_what_is_left_to_the_nightly_set_must_run_there(self):
        for reason in ('TEST_SERVERS has no MySQL', 'it starts a JVM'):
            self.assertEqual(0, self.report_test('NotExecuted', reason)[0])
            self.assertEqual(1, self.report_test('NotExecuted', reason, profile='nightly')[0])

    def test_a_failed_test_and_a_crashed_process_each_count_once(self):
        self.assertEqual((1, '1 passed, 1 failed, 0 skipped'), self.report_test('Failed', 'not equal', exit_code=1))
        crash = self.report_test('Passed', '', exit_code=1, log='A.B.Third was running')
        self.assertEqual((1, '2 passed, 1 failed, 0 skipped'), crash)

    def test_a_job_fails_if_it_has_not_finished_or_has_no_results(self):
        for other_jobs in ('', 'B\t1\t1\t0\n'):
            report = self.report_test('Passed', '', planned='A\nB\n', other_jobs=other_jobs)
            self.assertEqual((1, '2 passed, 1 failed, 0 skipped'), report)


if __name__ == '__main__':
    unittest.main()
