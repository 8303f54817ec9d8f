using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Milena.Schemas;
using Milena.Schemas.Rules;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Postgres.Catalogs.Topics;

/// <summary>
/// The columns of a topic in the schema <c>topics</c>: one for each inferred field, followed by the record's key,
/// value, headers, partition, offset and timestamp.
/// </summary>
/// <remarks>
/// Every record is a row. A value that does not fit its column fails the query, and widens the column for the next
/// query.
/// </remarks>
internal sealed class TopicColumns
{
    private readonly string _topic;
    private readonly TopicGuess _guess;
    private readonly IReadOnlyList<(string Name, SqlType Type)> _fields;

    public TopicColumns(
        string topic, TopicGuess guess, IReadOnlyList<(string Name, SqlType Type)> fields, SqlType key, SqlType value)
    {
        _topic = topic;
        _guess = guess;
        _fields = fields;
        CatalogColumn[] recordColumns =
        [
            new("_key", key) { Comment = "The key of the record" },
            new("_value", value) { Comment = "The whole value of the record" },
            new("_headers", PgTypes.Json) { Comment = "The headers of the record", IsRequired = true },
            new("_partition", SqlType.Integer) { IsRequired = true },
            new("_offset", SqlType.Bigint) { IsRequired = true },
            new("_timestamp", PgTypes.TimestampTz) { Comment = "The time of the record", IsRequired = true },
        ];
        HashSet<string> usedNames =
            [.. recordColumns.Select(part => part.Name), "rowtime", "rowpartition", "rowoffset"];
        var names = new string[fields.Count];

        // When names collide, the field seen first keeps its name and later fields get underscores appended. A column
        // therefore keeps its meaning when more fields are discovered.
        foreach (var (index, field) in fields.Index())
        {
            var name = PgNames.ToDisplayName(field.Name);
            while (!usedNames.Add(name))
            {
                name += "_";
            }

            names[index] = name;
        }

        Columns =
        [
            .. fields.Select(
                (field, index) =>
                    new CatalogColumn(names[index], field.Type) { Comment = $"Guessed from the field {field.Name}" }),
            .. recordColumns,
        ];
    }

    public IReadOnlyList<CatalogColumn> Columns { get; }

    public Source ToSource(ISchemaRegistry? registry) =>
        new(_topic, IsTable: false, _topic, [], [.. Columns.Select(column => new Column(column.Name, column.Type))])
        {
            KeyFormat = "NONE",
            IsReadOnly = true,
            Registry = registry,
            Decoder = needed => new Decoder(this, registry, needed).Read,
        };

    /// <summary>
    /// Formats the headers as a JSON array, because keys may repeat. Text goes into the member <c>value</c> and
    /// binary data into <c>base64</c>, so that readers can tell them apart.
    /// </summary>
    private static string FormatHeaders(StoredRecord record)
    {
        if (record.Headers is not { Count: > 0 } headers)
        {
            return "[]";
        }

        var utf8 = Field.WriteJson(json =>
        {
            json.WriteStartArray();
            foreach (var (name, value) in headers)
            {
                WriteHeader(json, name, value);
            }

            json.WriteEndArray();
        });
        return Encoding.UTF8.GetString(utf8);
    }

    private static void WriteHeader(Utf8JsonWriter json, string name, byte[]? value)
    {
        json.WriteStartObject();
        json.WriteString("key", name);
        if (value is null)
        {
            json.WriteNull("value");
        }
        else if (Utf8.IsValid(value) && !value.Contains((byte)0))
        {
            json.WriteString("value", Encoding.UTF8.GetString(value));
        }
        else
        {
            json.WriteBase64String("base64", value);
        }

        json.WriteEndObject();
    }

    /// <summary>
    /// Converts records to rows for a single reader. Columns that the query does not use are left null, so bad data in
    /// them cannot fail the query.
    /// </summary>
    private sealed class Decoder
    {
        private readonly TopicColumns _columns;
        private readonly ISchemaRegistry? _registry;
        private readonly IReadOnlyList<bool> _isColumnNeeded;
        private readonly Dictionary<string, int> _columnIndexByField;
        private readonly Payloads _payloads;

        public Decoder(TopicColumns columns, ISchemaRegistry? registry, IReadOnlyList<bool> needed)
        {
            _columns = columns;
            _registry = registry;
            _isColumnNeeded = needed;
            _columnIndexByField = columns._fields.Index()
                .Where(field => needed[field.Index])
                .ToDictionary(field => field.Item.Name, field => field.Index);
            _payloads = new Payloads(registry, _columnIndexByField.Keys);
        }

        public object?[] Read(StoredRecord record)
        {
            var row = new object?[_columns.Columns.Count];
            var fieldCount = _columns._fields.Count;
            try
            {
                if (_columnIndexByField.Count > 0 && record.Value is not null)
                {
                    ReadFieldColumns(record, record.Value, row);
                }

                row[fieldCount] = ReadKeyOrValue(record, record.Key, fieldCount);
                row[fieldCount + 1] = ReadKeyOrValue(record, record.Value, fieldCount + 1);
            }
            catch (RuleException e)
            {
                throw SqlError.Of("22000", $"{DescribeRecord(record)} cannot be read: {e.Message}");
            }

            row[fieldCount + 2] = _isColumnNeeded[fieldCount + 2] ? FormatHeaders(record) : null;
            row[fieldCount + 3] = record.Partition;
            row[fieldCount + 4] = record.Offset;
            row[fieldCount + 5] = record.TimestampMs;
            return row;
        }

        private void ReadFieldColumns(in StoredRecord record, byte[] value, object?[] row)
        {
            foreach (var field in _payloads.ReadFields(value))
            {
                if (!_columnIndexByField.TryGetValue(field.Name, out var column))
                {
                    continue;
                }

                if (!field.TryFit(_columns._fields[column].Type, out row[column]))
                {
                    throw WidenColumnAndCreateError(record, column);
                }
            }
        }

        private object? ReadKeyOrValue(in StoredRecord record, byte[]? data, int column)
        {
            if (data is null || !_isColumnNeeded[column])
            {
                return null;
            }

            if (_columns.Columns[column].Type == SqlType.Bytes)
            {
                return data;
            }

            return _payloads.ReadText(data) ?? throw WidenColumnAndCreateError(record, column);
        }

        private SqlException WidenColumnAndCreateError(in StoredRecord record, int column)
        {
            _columns._guess.Learn(record, new Payloads(_registry));
            var (name, type) = _columns.Columns[column];
            return SqlError.Of(
                "42804",
                $"{DescribeRecord(record)} has a value that does not fit the column {PgNames.QuoteIfNeeded(name)}, which was guessed to be {PgTypes.Display(type)}. "
                    + "The column has a wider type now: run the query again.");
        }

        private string DescribeRecord(in StoredRecord record) =>
            $"The record at offset {record.Offset} in partition {record.Partition} of the topic {_columns._topic}";
    }
}
