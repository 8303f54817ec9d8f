using System.Collections;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Definitions;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.PullQueries;
using Milena.Sql.Server.Api;
using Milena.Sql.Server.Running;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>A row as a statement gives it.</summary>
/// <param name="Values">The keys and then the values, each in its column's type.</param>
/// <param name="IsGiven">False for a column that the statement leaves out, or gives as DEFAULT.</param>
internal sealed record GivenRow(object?[] Values, bool[] IsGiven)
{
    /// <summary>The pseudocolumn <c>rowtime</c>.</summary>
    public object? Time { get; set; }
}

/// <param name="Values">The row as it is stored.</param>
internal sealed record EncodedRow(object?[] Values, byte[]? Key, byte[]? Value, long? TimestampMs);

/// <summary>Turns the rows of one statement into the keys and values of records, and back.</summary>
/// <param name="sinkName">The name by which the statement knows the stream or table, without its schema.</param>
internal sealed class RowEncoder(Source sink, string sinkName, PgContext context)
{
    /// <summary>The index that stands for the pseudocolumn <c>rowtime</c>.</summary>
    public const int TimeIndex = -1;

    private readonly Column[] _columns = [.. sink.Keys, .. sink.Values];
    private readonly int _keyCount = sink.Keys.Count;
    private readonly RowRules? _rules = RowRules.Of(sink, context);

    public Source Sink => sink;

    public string SinkName => sinkName;

    /// <summary>The name of the primary key constraint.</summary>
    public string KeyName => sink.Definition?.KeyName ?? $"{sinkName}_pkey";

    /// <summary>Whether the table has no primary key, so that each new row gets a random key.</summary>
    public bool HasGeneratedKey => DeclaredIndexes.Length < _columns.Length;

    /// <summary>The indexes of the columns that a statement can name, in the order of their declaration.</summary>
    public int[] DeclaredIndexes => field ??=
        [.. sink.DeclaredColumns.Select(column => Array.IndexOf(_columns, column))];

    /// <summary>The keys and then the values, with their names in PostgreSQL's dialect.</summary>
    public IReadOnlyList<ResultColumn> Columns => field ??=
        [.. _columns.Select(column => new ResultColumn(PgNames.ToDisplayName(column.Name), column.Type))];

    private RowFormat KeyFormat => field ??= sink.CreateKeyFormat();

    private RowFormat ValueFormat => field ??= sink.CreateValueFormat();

    private bool HasExactTypes => sink.ValueFormat == ExactColumns.Format;

    /// <summary>The table's rows as RETURNING and DO UPDATE see them.</summary>
    public NamedColumns NameColumns(string name) => new(name, Columns) { VisibleIndexes = DeclaredIndexes };

    /// <returns>The index of each column in a row, or <see cref="TimeIndex"/>.</returns>
    /// <exception cref="SqlException">A column is unknown, or named twice.</exception>
    public int[] ResolveColumns(IReadOnlyList<string> names, bool allowsTime)
    {
        var indexes = names.Select(ResolveColumn).ToArray();
        if (names.CountBy(name => name).FirstOrDefault(occurrences => occurrences.Value > 1).Key is { } duplicate)
        {
            throw SqlError.Of(SqlError.DuplicateColumn, $"column \"{duplicate}\" specified more than once");
        }

        return indexes;

        int ResolveColumn(string name)
        {
            var index = Array.FindIndex(_columns, column => PgNames.ToDisplayName(column.Name) == name);
            if (DeclaredIndexes.Contains(index))
            {
                return index;
            }

            if (allowsTime && name == "rowtime")
            {
                return TimeIndex;
            }

            throw SqlError.Of(
                SqlError.UndefinedColumn, $"column \"{name}\" of relation \"{sinkName}\" does not exist");
        }
    }

    public SqlType GetColumnType(int index) => index == TimeIndex ? PgTypes.TimestampTz : _columns[index].Type;

    /// <param name="columns">As from <see cref="ResolveColumns"/>, one for each value.</param>
    /// <param name="values">A <see cref="DefaultValue"/> stands for the column's default.</param>
    /// <param name="earlier">The row that an update changes; null for a new row.</param>
    public GivenRow CreateRow(int[] columns, ReadOnlySpan<object?> values, object?[]? earlier = null)
    {
        var row = new GivenRow(new object?[_columns.Length], new bool[_columns.Length]);
        if (earlier is not null)
        {
            earlier.CopyTo(row.Values, 0);
            Array.Fill(row.IsGiven, true);
        }

        for (var i = 0; i < columns.Length; i++)
        {
            var isGiven = values[i] is not DefaultValue;
            var value = isGiven ? values[i] : null;
            if (columns[i] == TimeIndex)
            {
                row.Time = value;
            }
            else
            {
                row.Values[columns[i]] = value;
                row.IsGiven[columns[i]] = isGiven;
            }
        }

        return row;
    }

    /// <summary>Runs work that encodes or decodes rows, and so may block on the schema registry.</summary>
    public async ValueTask RunAsync(Action work, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        await await RowWriters.StartAsync(
            sink,
            () =>
            {
                work();
                return Task.CompletedTask;
            },
            cancellation);
    }

    /// <summary>Every row that INSERT, UPDATE, ON CONFLICT and COPY write passes through here.</summary>
    /// <exception cref="SqlException">The row does not fit the stream or table, or violates a constraint.</exception>
    public EncodedRow Encode(GivenRow row)
    {
        var values = row.Values;
        _rules?.Complete(values, row.IsGiven);
        for (var i = 0; i < values.Length && !HasExactTypes; i++)
        {
            values[i] = ToStoredValue(values[i], _columns[i].Type);
        }

        var timestampMs = (long?)ToStoredValue(row.Time, PgTypes.TimestampTz);
        RowInsertion.CheckKey(sink, values[.._keyCount]);
        RowInsertion.CheckTime(timestampMs);
        return new EncodedRow(values, EncodeKey(values), EncodeValue(values), timestampMs);
    }

    /// <param name="row">It begins with the keys.</param>
    /// <returns>Null if all keys are null.</returns>
    public byte[]? EncodeKey(object?[] row)
    {
        var keys = row[.._keyCount];
        return Array.Exists(keys, key => key is not null) ? RowInsertion.SerializeRow(KeyFormat, keys) : null;
    }

    /// <exception cref="SqlException">The record is no row of the table.</exception>
    public object?[] Decode(StoredRecord record)
    {
        try
        {
            return [.. KeyFormat.Read(record.Key!), .. ValueFormat.Read(record.Value!).AsSpan(0, sink.Values.Count)];
        }
        catch (Exception e) when (e is not Schemas.RegistryException && !FailureClassifier.IsTransient(e))
        {
            throw new SqlException($"{DescribeRecord(record)} is no row of the table: {e.Message}", e)
            {
                State = SqlError.InvalidTextRepresentation,
            };
        }
    }

    /// <summary>Makes the value of an updated row, which keeps all that the update does not change.</summary>
    /// <param name="earlier">The record's row.</param>
    /// <exception cref="SqlException">The format cannot keep something that the record has.</exception>
    public byte[] MergeValue(StoredRecord record, object?[] earlier, EncodedRow updated)
    {
        var after = updated.Value ?? throw SqlError.Of(
            SqlError.NotNullViolation, "the table has a single value without a record around it, so null would delete "
                + "the row; use DELETE");
        var before = EncodeValue(earlier) ?? [];
        if (before.AsSpan().SequenceEqual(after))
        {
            return record.Value!;
        }

        var isJson = HasExactTypes || sink.ValueFormat == "JSON";
        var isReplacedWhole = ValueFormat.IsBare && (isJson || sink.ValueFormat == "KAFKA");
        if (isReplacedWhole || before.AsSpan().SequenceEqual(record.Value))
        {
            return after;
        }

        var merged = isJson ? JsonMerge.TryApply(record.Value!, before, after, addsAllFields: HasExactTypes) : null;
        return merged ?? throw SqlError.Of(
            SqlError.FeatureNotSupported,
            $"{DescribeRecord(record)} has more than the table's columns, another schema or other digits, which an "
                + "update would lose. Declare the columns as the record has them, or replace the row with INSERT.");
    }

    private byte[]? EncodeValue(object?[] row) => RowInsertion.SerializeRow(ValueFormat, row[_keyCount..]);

    private string DescribeRecord(StoredRecord record) =>
        $"The record at offset {record.Offset} of {sink.Topic}-{record.Partition}";

    /// <summary>
    /// Rounds all times in a value to milliseconds, the precision of records, like PostgreSQL's <c>timestamp(3)</c>.
    /// </summary>
    private static object? ToStoredValue(object? value, SqlType type) => (value, type) switch
    {
        (PreciseTime, _) => RoundToMilliseconds(value, type),
        (IList items, ArrayType array) =>
            items.Cast<object?>().Select(item => ToStoredValue(item, array.Item)).ToList(),
        (object?[] fields, StructType structType) =>
            fields.Select((field, index) => ToStoredValue(field, structType.Fields[index].Type)).ToArray(),
        (IDictionary<object, object?> map, MapType mapType) =>
            map.ToDictionary(entry => entry.Key, entry => ToStoredValue(entry.Value, mapType.Value)),
        _ => value,
    };

    private static object RoundToMilliseconds(object time, SqlType type)
    {
        var milliseconds = (long)Math.Round(PgTimes.MicrosOf(time) / 1000m, MidpointRounding.AwayFromZero);
        if (type == SqlType.Time)
        {
            return (int)milliseconds;
        }

        return milliseconds;
    }
}
