using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Changes;

/// <summary>
/// Rebuilds tables from change data capture records, as a consumer would. Values are stored as text.
/// </summary>
internal sealed class TopicReplay
{
    private const string Unavailable = "__debezium_unavailable_value";

    private readonly Dictionary<string, Dictionary<string, Dictionary<string, string>>> _topics = [];
    private int _rowsWithoutKey;

    /// <summary>The fields of each row of a topic.</summary>
    public IReadOnlyCollection<Dictionary<string, string>> RowsOf(string topic) =>
        _topics.GetValueOrDefault(topic)?.Values.ToList() ?? [];

    public void Apply(SourceRecord record)
    {
        if (record.Value is not Struct change || change.Schema.FieldOf("op") is null)
        {
            return;
        }

        _topics.TryAdd(record.Topic, []);
        var rows = _topics[record.Topic];
        if (change["op"] is "t")
        {
            rows.Clear();
            return;
        }

        // Identify a row by its key's values only, so that renaming or widening a column does not change its identity.
        var key = record.Key is Struct fields
            ? string.Join('\0', FieldsOf(fields).Values)
            : FindRow(rows, (Struct?)change["before"]);
        rows.Remove(key, out var old);
        if (change["after"] is Struct after)
        {
            rows[key] = FieldsOf(after).ToDictionary(
                field => field.Key,
                field => field.Value == Unavailable ? old?.GetValueOrDefault(field.Key) ?? Unavailable : field.Value);
        }
    }

    /// <summary>
    /// Compares a topic with its table. Only columns that a row's last record has are compared, because DDL writes no
    /// records.
    /// </summary>
    /// <param name="table">The table's rows, with values formatted by <see cref="TextOf"/>.</param>
    /// <param name="identity">Columns that identify a row, and that have existed since the table was created.</param>
    public IEnumerable<string> FindDifferences(
        string topic, IEnumerable<Dictionary<string, string>> table, params string[] identity)
    {
        var expected = table.ToLookup(IdentityOf);
        var actual = RowsOf(topic).ToLookup(IdentityOf);
        foreach (var id in expected.Concat(actual).Select(rows => rows.Key).Distinct())
        {
            if (expected[id].Count() != actual[id].Count())
            {
                yield return $"{topic} has the row {id} {actual[id].Count()} times, the table {expected[id].Count()} times";
                continue;
            }

            foreach (var (column, value) in actual[id].First())
            {
                if (expected[id].First().TryGetValue(column, out var wanted) && wanted != value)
                {
                    yield return $"{topic}, row {id}: {column} is {Shorten(value)}, not {Shorten(wanted)}";
                }
            }
        }

        string IdentityOf(Dictionary<string, string> row) => string.Join('|', identity.Select(column => row[column]));

        static string Shorten(string value) => value.Length > 40 ? $"{value[..40]}..." : value;
    }

    public static string TextOf(object? value) => value switch
    {
        null or DBNull => "null",
        byte[] bytes => Convert.ToHexString(bytes),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    /// <summary>
    /// For a table without a key, returns the synthetic key of the row matching the old values, or a new key.
    /// </summary>
    private string FindRow(Dictionary<string, Dictionary<string, string>> rows, Struct? before)
    {
        var old = before is null ? null : FieldsOf(before);
        var found = rows.FirstOrDefault(
            row => old is not null
                && row.Value.All(field => old.GetValueOrDefault(field.Key, field.Value) == field.Value));
        return found.Key ?? $"#{++_rowsWithoutKey}";
    }

    private static Dictionary<string, string> FieldsOf(Struct row) =>
        row.Schema.Fields.ToDictionary(field => field.Name, field => TextOf(row[field.Name]));
}
