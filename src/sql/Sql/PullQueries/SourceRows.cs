using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Types;
using Milena.Streams;

namespace Milena.Sql.PullQueries;

/// <summary>The rows of a stream or table. Unreadable records are skipped, as in persistent queries.</summary>
internal sealed class SourceRows
{
    private const string TableScans = "ksql.query.pull.table.scan.enabled";

    private static readonly string[] Bounds = ["WINDOWSTART", "WINDOWEND"];

    private readonly Source _source;
    private readonly Run _run;
    private readonly string _name;
    private readonly RowTime? _time;
    private readonly bool _isFilledHere;
    private IReadOnlyList<byte[]>? _keys;

    /// <param name="name">The name by which the query refers to the source.</param>
    /// <param name="isFilledHere">Whether a query writes the source, and not another program.</param>
    public SourceRows(Source source, string name, bool isFilledHere, Run run)
    {
        _isFilledHere = isFilledHere;
        (_source, _run, _name, _time) = (source, run, name, RowTime.Of(source));
        List<ScopeColumn> keys =
            [.. source.Keys.Select(ColumnOf), .. source.Window is null ? [] : Bounds.Select(bound => new ScopeColumn(name, bound, SqlType.Bigint))];
        List<ScopeColumn> selectable = [.. keys, .. source.Values.Select(ColumnOf), .. source.Headers.Select(header => ColumnOf(header.Column))];
        Rows = new Relation(new Scope([.. selectable, new ScopeColumn(name, "ROWTIME", SqlType.Bigint)]), selectable, ReadAsync)
        {
            Keys = source.IsTable ? [.. keys.Select(column => column.Name)] : [],
        };
    }

    public Relation Rows { get; }

    /// <summary>Restricts the read to certain keys of a table, if the conditions name them. Rows must satisfy all the conditions.</summary>
    /// <exception cref="SqlException">The settings forbid to read whole tables, and the conditions name no key.</exception>
    public void Narrow(IReadOnlyList<Expression> conditions, Functions.FunctionCatalog functions)
    {
        _keys = KeyFinder.Find(_source, _name, _isFilledHere, conditions, functions);
        if (_keys is null && _source.IsTable && Run.IsOff(functions.Settings, TableScans)
            && !KeyFinder.NamesKeys(_source, _name, conditions, functions))
        {
            throw new SqlException(
                $"Query requires table scan to be enabled. Table scans can be enabled by setting {TableScans}=true. "
                    + "Without them, WHERE has to name the keys that are wanted.");
        }
    }

    private static List<object?> AllHeaders(StoredRecord record) =>
        [.. (record.Headers ?? []).Select(header => (object?)new object?[] { header.Key, header.Value })];

    private ScopeColumn ColumnOf(Column column) => new(_name, column.Name, column.Type);

    private async IAsyncEnumerable<object?[]> ReadAsync()
    {
        var (keys, values) = (new KeyFormat(_source.CreateKeyFormat()), _source.CreateValueFormat());
        foreach (var wanted in _keys ?? [null!])
        {
            await foreach (var record in _run.Topics.ReadAsync(_source, wanted, _run.Cancellation))
            {
                if (record.Value is not null && (wanted is null || IsOf(record.Key, wanted)) && RowOf(record, keys, values) is { } row)
                {
                    yield return row;
                }
            }
        }
    }

    private bool IsOf(byte[]? key, byte[] wanted) => key is not null && key.AsSpan().StartsWith(wanted)
        && key.Length - wanted.Length == (_source.Window is { } window ? KeyWindow.LengthOf(window) : 0);

    /// <returns>Null where the record cannot be read, or has no time.</returns>
    private object?[]? RowOf(in StoredRecord record, KeyFormat keys, RowFormat values)
    {
        try
        {
            return Read(record, keys, values);
        }
        catch (Exception e) when (e is not Schemas.RegistryException && !Trouble.IsPassing(e))
        {
            return null;
        }
    }

    private object?[]? Read(in StoredRecord record, KeyFormat keys, RowFormat values)
    {
        var key = record.Key ?? [];
        var bounds = Array.Empty<object?>();
        if (_source.Window is { } window)
        {
            var windowed = WindowedKey.Read(key, window);
            (key, bounds) = (windowed.Key, [windowed.Start, windowed.End]);
        }

        var keyValues = record.Key is null || _source.Keys.Count == 0 ? new object?[_source.Keys.Count] : keys.Read(key).Values;
        var value = values.Read(record.Value!);
        var time = record.TimestampMs;
        if (_time is not null)
        {
            time = _time.Read(new Record<SqlKey, object?[]>(new SqlKey(keyValues), value, DateTimeOffset.FromUnixTimeMilliseconds(time)), default)
                .ToUnixTimeMilliseconds();
            if (time < 0)
            {
                return null;
            }
        }

        if (_source.Headers.Count == 0)
        {
            return [.. keyValues, .. bounds, .. value, time];
        }

        var headers = record.Headers ?? [];
        var all = AllHeaders(record);
        return
        [
            .. keyValues,
            .. bounds,
            .. value,
            .. _source.Headers.Select(one => one.Header is null ? (object?)all : headers.LastOrDefault(header => header.Key == one.Header).Value),
            time
        ];
    }
}
