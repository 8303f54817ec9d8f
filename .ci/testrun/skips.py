"""Decides by its reason whether a skipped test fails the run."""
import re
from typing import NamedTuple

ALWAYS = ('full', 'nightly')
NIGHTLY = ('nightly',)
# These need a licence, an account or sources that CI does not have.
NEVER = ()


class Need(NamedTuple):
    name: str
    required_in: tuple
    reason_pattern: str


# The first match counts. WAIVE takes the names.
NEEDS = [
    Need('oracle', NEVER, 'MILENA_ORACLE_URL'),
    Need('salesforce', NEVER, 'MILENA_SALESFORCE_URL'),
    Need('sqlserver', NEVER, 'MILENA_SQLSERVER_URL|with-a-real-server|only the stand-in'),
    Need('kafka-sources', NEVER, 'KAFKA_SOURCES'),
    Need('kafka', NIGHTLY, 'nightly, with KAFKA_LIBS'),
    Need('kafka', ALWAYS, 'KAFKA_LIBS'),
    Need('minio', NIGHTLY, 'TEST_SERVERS has no MinIO'),
    Need('mysql', NIGHTLY, 'TEST_SERVERS has no MySQL'),
    Need('opensearch', NIGHTLY, 'TEST_SERVERS has no OpenSearch'),
    Need('pgcli', NIGHTLY, 'TEST_SERVERS has no pgcli'),
    Need('postgresql-18', NIGHTLY, 'TEST_SERVERS has no postgresql|needs PostgreSQL 18'),
    Need('sequelize', NIGHTLY, 'TEST_SERVERS has no sequelize'),
    Need('trino', NIGHTLY, 'TEST_SERVERS has no Trino'),
    Need('emulated-systems', NIGHTLY, 'install-systems'),
    Need('pyiceberg', NIGHTLY, 'ICEBERG_PYTHON'),
    Need('git-history', NIGHTLY, 'does not reach back'),
    Need('kubernetes', NIGHTLY, '(kube-apiserver|etcd) is not on the path'),
    Need('helm', ALWAYS, 'helm is not on the path'),
    Need('docker-compose', ALWAYS, 'docker-compose is not on the path'),
    Need('privileges', ALWAYS, 'not permitted here|permits no namespaces|only root|need root'),
    Need('other-programs', ALWAYS, 'is missing|not installed|not on the path|on PATH|apt-get install'),
    # The full run leaves slow tests to the nightly one, which must have a known reason for each skip.
    Need('other', NIGHTLY, ''),
]


def find_need(reason):
    return next(need for need in NEEDS if re.search(need.reason_pattern, reason, re.IGNORECASE))
