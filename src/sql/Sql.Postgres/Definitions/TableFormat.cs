using System.Buffers;
using System.Text;
using System.Text.Json;
using Milena.Sql.Execution;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres.Definitions;

/// <summary>The values of a table of PostgreSQL's CREATE TABLE, written as <see cref="PgJsonFormat"/> does.</summary>
/// <remarks>
/// Fields are read by name, because the records may be older or newer than the reader's columns, or come from a
/// producer.
/// </remarks>
internal sealed class TableFormat : RowFormat
{
    private readonly PgJsonFormat _writer;
    private readonly byte[][] _names;
    private readonly object?[] _missingValues;
    private readonly bool _hasRecordTypes;

    /// <param name="table">With exact types, or with the record types of ksqlDB's dialect.</param>
    public TableFormat(Source table) : base(table.Exact!.Values)
    {
        _writer = new PgJsonFormat(Columns, isKey: false);
        _names = [.. Columns.Select(column => Encoding.UTF8.GetBytes(column.Name))];
        _hasRecordTypes = table.ValueFormat != ExactColumns.Format;
        var records = table.Definition!.Columns.ToDictionary(column => column.Name, column => column.Missing);
        _missingValues = [.. Columns.Select(column => ReadMissingValue(column, records[column.Name]))];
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
        var reader = new Utf8JsonReader(bytes);
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
        {
            throw new FormatException("The record is no JSON object.");
        }

        try
        {
            return ReadFields(ref reader);
        }
        catch (Exception e) when (e is InvalidOperationException or SqlException { State: not SqlError.OutOfMemory })
        {
            throw new FormatException($"The record is no row of the table: {e.Message}", e);
        }
    }

    private object?[] ReadFields(ref Utf8JsonReader reader)
    {
        object?[] row = [.. _missingValues];
        var expected = 0;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isExpected = expected < _names.Length && reader.ValueTextEquals(_names[expected]);
            var index = isExpected ? expected : FindColumn(reader.GetString()!);
            reader.Read();
            if (index < 0)
            {
                reader.Skip();
                continue;
            }

            row[index] = PgJsonFormat.Read(ref reader, Columns[index].Type);
            expected = index + 1;
        }

        return row;
    }

    private int FindColumn(string field)
    {
        var exact = Columns.FindIndex(column => column.Name == field);
        var upper = field.ToUpperInvariant();
        return exact >= 0 ? exact : Columns.FindIndex(column => column.Name == upper);
    }
}
