using System.Buffers;
using Milena.Sql.Analysis;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;

namespace Milena.Sql.Execution;

/// <summary>A record that a statement writes.</summary>
/// <param name="TimestampMs">Null where the statement gives no time.</param>
internal sealed record InsertedRecord(string Topic, byte[]? Key, byte[]? Value, long? TimestampMs)
{
    /// <summary>Whether the record replaces the row of its key.</summary>
    public bool IsUpsert { get; init; }
}

/// <summary>Builds records from the values that statements and clients insert.</summary>
internal static class RowInsertion
{
    private const string RowTimeName = "ROWTIME";

    /// <summary>The end of the year 9999 in Unix milliseconds: the latest time that .NET can represent.</summary>
    private const long MaxTimestampMs = 253402300799999;

    /// <exception cref="SqlException">The values do not fit the columns.</exception>
    public static InsertedRecord CreateRecord(InsertValues insert, Source sink, SqlSettings settings)
    {
        CheckWritable(sink);
        var columns = insert.Columns;
        if (columns.Count == 0)
        {
            columns = [.. sink.Keys.Concat(sink.Values).Select(column => column.Name)];
        }

        if (columns.Count != insert.Values.Count)
        {
            throw new SqlException(
                $"VALUES has {insert.Values.Count} values for the columns [{string.Join(", ", columns)}]. Give one for each, or list the columns "
                    + "that are meant.");
        }

        var compiler = new ExpressionCompiler(new Scope([]), settings.Functions);
        object? EvaluateColumn(Column column)
        {
            var index = columns.ToList().IndexOf(column.Name);
            if (index < 0)
            {
                return null;
            }

            var expression = TargetTyping.OfValues.Apply(insert.Values[index], column.Type);
            var value = compiler.Compile(expression).As(column.Type, isExact: true);
            try
            {
                return value.Evaluate([]);
            }
            catch (Exception e)
                when (e is ArithmeticException or FormatException or ArgumentException or InvalidCastException
                    or System.Text.RegularExpressions.RegexMatchTimeoutException)
            {
                throw new SqlException(
                    $"The value of column `{column.Name}` cannot become {column.Type}: {e.Message}", e);
            }
        }

        return CreateRecordFromColumns(sink, columns, EvaluateColumn);
    }

    /// <param name="columns">The names of the columns that have a value.</param>
    /// <param name="valueOf">Returns a column's value, in the column's type.</param>
    /// <exception cref="SqlException">A column is unknown, or a key is missing that the table needs.</exception>
    public static InsertedRecord CreateRecordFromColumns(
        Source sink, IEnumerable<string> columns, Func<Column, object?> valueOf)
    {
        CheckWritable(sink);
        if (columns.FirstOrDefault(name => !IsInsertableColumn(sink, name)) is { } unknown)
        {
            throw new SqlException($"There is no column {unknown} to insert into. DESCRIBE lists the columns.");
        }

        var keys = sink.Keys.Select(valueOf).ToArray();
        CheckKey(sink, keys);
        var time = (long?)valueOf(new Column(RowTimeName, SqlType.Bigint));
        CheckTime(time);
        var hasKey = Array.Exists(keys, key => key is not null);
        var keyBytes = hasKey ? SerializeRow(sink.CreateKeyFormat(), keys) : null;
        var valueBytes = SerializeRow(sink.CreateValueFormat(), [.. sink.Values.Select(valueOf)]);
        return new InsertedRecord(sink.Topic, keyBytes, valueBytes, time) { IsUpsert = sink.IsTable };
    }

    /// <exception cref="SqlException">A table's key lacks a value.</exception>
    public static void CheckKey(Source sink, object?[] keys)
    {
        if (sink.IsTable && Array.Exists(keys, key => key is null))
        {
            throw SqlError.Of(
                SqlError.NotNullViolation,
                $"A row of the table '{sink.Name}' needs its primary key. Give a value for "
                    + $"{string.Join(", ", sink.Keys.Select(column => $"`{column.Name}`"))}.");
        }
    }

    /// <exception cref="SqlException">No record can have this timestamp.</exception>
    public static void CheckTime(long? timestampMs)
    {
        if (timestampMs is < 0 or > MaxTimestampMs)
        {
            throw new SqlException(
                $"{RowTimeName} is in milliseconds since 1970, until the year 9999. {timestampMs} is outside.");
        }
    }

    /// <exception cref="SqlException">The source takes no INSERT.</exception>
    public static void CheckWritable(Source sink)
    {
        sink.CheckNotMaintained("INSERT");
        if (sink.ValueFormat != ExactColumns.Format)
        {
            // Only PostgreSQL's port passes a table with its exact types, and it has checked the row.
            sink.CheckHasNoConstraints("INSERT");
        }

        if (sink.IsCaptured)
        {
            throw SqlError.Of(
                SqlError.WrongObjectType, $"{sink.Name} is a captured table, which only its connector writes.");
        }

        if (sink.IsReadOnly)
        {
            var kind = sink.IsTable ? "table" : "stream";
            throw new SqlException($"{sink.Name} was created as a read-only SOURCE {kind}, and takes no INSERT.");
        }

        if (sink.Window is not null)
        {
            throw new SqlException(
                $"{sink.Name} takes no INSERT … VALUES: the keys of its topic have windows, which a row cannot name.");
        }
    }

    /// <returns>Null for a single unwrapped column that is null.</returns>
    /// <exception cref="SqlException">The format cannot write the values.</exception>
    public static byte[]? SerializeRow(RowFormat format, object?[] values)
    {
        if (format.IsBare && values is [null])
        {
            return null;
        }

        using var budget = StatementBudget.Begin(CancellationToken.None);
        budget.Add(RowEncoding.EstimateBytes(values, null));
        var writer = new ArrayBufferWriter<byte>();
        try
        {
            format.Write(values, writer);
        }
        catch (Exception e)
            when (e is ArithmeticException or FormatException or ArgumentException or InvalidCastException)
        {
            // A registered schema may be stricter than the columns.
            throw new SqlException($"The row cannot be written: {e.Message}", e);
        }

        return writer.WrittenSpan.ToArray();
    }

    private static bool IsInsertableColumn(Source sink, string name) =>
        name == RowTimeName || sink.Keys.Concat(sink.Values).Any(column => column.Name == name);
}
