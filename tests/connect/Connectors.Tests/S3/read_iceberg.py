"""Queries an Iceberg table in a local copy of its bucket: pyiceberg reads the table, and DuckDB runs the query on it as `t`.

usage: read_iceberg.py ADDRESS COPY TABLE QUERY
DuckDB also reads the data files that pyiceberg has found by itself, as `files`.
With an empty QUERY, the rows of pyiceberg are printed as Trino prints them.
"""
import base64
import json
import sys
from pathlib import Path

import duckdb
from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.table import StaticTable
from pyiceberg.types import ListType, MapType, StructType

address, copy, folder, query = sys.argv[1:]


class CopyIO(PyArrowFileIO):
    def new_input(self, location):
        assert location.startswith((address, copy)), location
        return super().new_input(location.replace(address, copy, 1))


def as_json(kind, value):
    if value is None or isinstance(value, (int, str)):
        return value
    if isinstance(kind, StructType):
        return [as_json(field.field_type, value[field.name]) for field in kind.fields]
    if isinstance(kind, ListType):
        return [as_json(kind.element_type, item) for item in value]
    if isinstance(kind, MapType):
        return {key: as_json(kind.value_type, item) for key, item in value}
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return json.dumps(value) if isinstance(value, float) else str(value)


metadata = Path(copy, folder, "metadata")
file = metadata / f"v{(metadata / 'version-hint.text').read_text()}.metadata.json"
table = StaticTable.from_metadata(str(file))
table.io = CopyIO()
if not query:
    for row in table.scan().to_arrow().to_pylist():
        print(json.dumps(as_json(table.schema().as_struct(), row)))
    sys.exit()

database = duckdb.connect(config={"autoinstall_known_extensions": False})
table.scan().to_duckdb("t", database)
paths = [task.file.file_path.replace(address, copy, 1) for task in table.scan().plan_files()]
database.read_parquet(paths, union_by_name=True, hive_partitioning=False).create_view("files")
database.execute("SET TimeZone = 'UTC'")
for (row,) in database.execute(f"SELECT to_json(q) FROM ({query}) q").fetchall():
    print(row)
