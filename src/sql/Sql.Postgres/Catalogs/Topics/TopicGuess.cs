using Milena.Schemas.Rules;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.Catalogs.Topics;

/// <summary>
/// The fields inferred from a topic's records so far. Fields are only added, and types only widen. Thread-safe.
/// </summary>
internal sealed class TopicGuess
{
    /// <summary>Without a limit, JSON objects that are used as maps would add fields without end.</summary>
    public const int MaxFields = 500;

    private const int MaxNameLength = 255;

    private readonly Lock _lock = new();

    /// <summary>The type of each field; null if the field has only had null values so far.</summary>
    private readonly OrderedDictionary<string, SqlType?> _fields = [];

    private bool _hasBinaryKeys;
    private bool _hasBinaryValues;

    /// <summary>Adds the record's new fields, and widens known fields to fit the record's values.</summary>
    public void Learn(in StoredRecord record, Payloads payloads)
    {
        var fields = new List<Field>();
        var isKeyBinary = false;
        var isValueBinary = false;
        try
        {
            isKeyBinary = record.Key is not null && payloads.ReadText(record.Key) is null;
            isValueBinary = record.Value is not null && payloads.ReadText(record.Value) is null;
            fields = record.Value is null ? [] : payloads.ReadFields(record.Value);
        }
        catch (RuleException)
        {
            // A record that a data rule rejects is ignored for inference. A query that reads the record's data fails
            // later with the rule's message.
        }

        lock (_lock)
        {
            _hasBinaryKeys |= isKeyBinary;
            _hasBinaryValues |= isValueBinary;
            foreach (var field in fields)
            {
                if (_fields.TryGetValue(field.Name, out var type) || CanAddField(field.Name))
                {
                    _fields[field.Name] = Field.Widen(type, field.Type);
                }
            }
        }
    }

    /// <summary>
    /// Takes a snapshot of the columns for one query. Records sampled later do not affect the snapshot.
    /// </summary>
    public TopicColumns ToColumns(string topic)
    {
        lock (_lock)
        {
            var fields = _fields.Select(field => (field.Key, field.Value ?? PgTypes.Json));
            var keyType = _hasBinaryKeys ? SqlType.Bytes : SqlType.String;
            var valueType = _hasBinaryValues ? SqlType.Bytes : SqlType.String;
            return new TopicColumns(topic, this, [.. fields], keyType, valueType);
        }
    }

    private bool CanAddField(string name) => _fields.Count < MaxFields && IsValidColumnName(name);

    private static bool IsValidColumnName(string name) =>
        name.Length is > 0 and <= MaxNameLength && !name.Contains('\0', StringComparison.Ordinal);
}
