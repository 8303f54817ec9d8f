using System.Buffers;
using System.Text;
using Milena.Sql.Execution;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres.Definitions;

/// <summary>The values of a table of PostgreSQL's CREATE TABLE, written as <see cref="PgJsonFormat"/> does.</summary>
/// <remarks>
/// Fields are read by name, as in <see cref="JsonFormat"/>, because the records may be older or newer than the reader's
/// columns, or come from a producer.
/// </remarks>
internal sealed class TableFormat : RowFormat
{
    private readonly PgJsonFormat _writer;
    private readonly JsonRowReader _reader;
    private readonly bool _hasRecordTypes;

    /// <param name="table">With exact types, or with the record types of ksqlDB's dialect.</param>
    public TableFormat(Source table) : base(table.Exact!.Values)
    {
        _writer = new PgJsonFormat(Columns, isKey: false);
        _hasRecordTypes = table.ValueFormat != ExactColumns.Format;
        var records = table.Definition!.Columns.ToDictionary(column => column.Name, column => column.Missing);
        object?[] missingValues = [.. Columns.Select(column => ReadMissingValue(column, records[column.Name]))];
        _reader = new JsonRowReader(new JsonRowParser(Columns, PgJsonFormat.Read) { MissingValues = missingValues });
    }

    public override void Write(object?[] value, IBufferWriter<byte> destination) => _writer.Write(value, destination);

    public override object?[] Read(ReadOnlySpan<byte> bytes)
    {
        var row = ReadExactRow(bytes);
        if (_hasRecordTypes)
        {
            for (var i = 0; i < row.Length; i++)
            {
                row[i] = PostgresViews.Instance.RecordValueOf(row[i], Columns[i].Type);
            }
        }

        return row;
    }

    private static object? ReadMissingValue(Column column, string? record) =>
        record is null ? null : new PgJsonFormat([column], isKey: false).Read(Encoding.UTF8.GetBytes(record))[0];

    private object?[] ReadExactRow(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return _reader.Read(bytes);
        }
        catch (SqlException e) when (e.State != SqlError.OutOfMemory)
        {
            throw new FormatException($"The record is no row of the table: {e.Message}", e);
        }
    }
}
