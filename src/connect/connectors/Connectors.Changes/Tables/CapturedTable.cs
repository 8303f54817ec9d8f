using System.Globalization;

namespace Milena.Connectors.Changes;

/// <summary>A column as the server sends it.</summary>
/// <param name="Position">Its index among the values of a row.</param>
/// <param name="Default">The default, formatted like a value in a row; null for none.</param>
internal sealed record CapturedColumn(string Name, int Position, ColumnType Type, bool IsOptional, string? Default)
{
    /// <summary>
    /// The column's schema. It includes the default, so that readers can also read records from before the column was
    /// added. A nullable column gets none, because readers would see the default instead of null.
    /// </summary>
    public Schema Schema
    {
        get
        {
            if (IsOptional)
            {
                return Type.Schema.Optional();
            }

            return Default is null ? Type.Schema : Type.Schema.WithDefault(ReadDefault(Default));
        }
    }

    private object? ReadDefault(string text)
    {
        try
        {
            var value = Type.Read(text);
            // Drop a default that is not finite: formats write their schemas in JSON, which has no such numbers.
            if (value is double or float && !double.IsFinite(Convert.ToDouble(value, CultureInfo.InvariantCulture)))
            {
                return null;
            }

            return value;
        }
        catch (Exception e) when (e is DataException or FormatException or OverflowException or ArgumentException)
        {
            // The column's type has changed since, or cannot hold the default.
            return null;
        }
    }
}

/// <summary>A table whose rows become records, with the schemas of these records.</summary>
internal sealed class CapturedTable
{
    /// <summary>Marks a large value that an update has not changed. Compared by reference.</summary>
    public static readonly string Unavailable = new('?', 1);

    private readonly List<(string Field, CapturedColumn Column)> _columns;
    private readonly List<(string Field, CapturedColumn Column)> _keys;
    private readonly Schema _row;

    /// <param name="source">The schema of the envelope's field <c>source</c>.</param>
    /// <param name="columns">All columns of the table. The constructor applies the column filters and masks.</param>
    /// <param name="keys">The primary key's columns, in key order.</param>
    public CapturedTable(
        ChangeSettings settings,
        Schema source,
        string schema,
        string name,
        IEnumerable<CapturedColumn> columns,
        IReadOnlyList<CapturedColumn> keys)
    {
        SchemaName = schema;
        Name = name;
        Topic = settings.TopicOf(schema, name);
        _keys = AssignFieldNames(settings, keys);
        _columns = AssignFieldNames(
            settings,
            columns.Where(column => settings.IsColumnIncluded(schema, name, column.Name))
                .Select(column => column with { Type = settings.Masks.Apply(column.Type, schema, name, column.Name) }));
        var schemaPrefix = settings.AdjustSchemaName($"{settings.Prefix}.{settings.FullNameOf(schema, name)}");
        _row = Schema.OfStruct(
            $"{schemaPrefix}.Value",
            [.. _columns.Select(column => new Field(column.Field, column.Column.Schema))]).Optional();
        if (keys.Count > 0)
        {
            var keyFields = _keys.Select(key => new Field(key.Field, key.Column.Type.Schema));
            KeySchema = Schema.OfStruct($"{schemaPrefix}.Key", [.. keyFields]);
        }

        Envelope = Changes.Envelope.SchemaOf($"{schemaPrefix}.Envelope", _row, source);
        if (settings.SyncsTables)
        {
            // Readers learn from it that the topic is complete.
            Envelope = Envelope with { Parameters = new Dictionary<string, string> { [TableSync.Setting] = "true" } };
        }

        CollectWarnings(settings);
    }

    public string SchemaName { get; }

    public string Name { get; }

    public string Topic { get; }

    /// <summary>Null for a table without a key.</summary>
    public Schema? KeySchema { get; }

    public Schema Envelope { get; }

    public static bool IsUnavailable(string? value) => ReferenceEquals(value, Unavailable);

    /// <param name="values">As the server has sent them.</param>
    public Struct RowOf(string?[] values)
    {
        var row = new Struct(_row);
        foreach (var (field, column) in _columns)
        {
            row[field] = ParseValue(column, values[column.Position]);
        }

        return row;
    }

    public Struct? KeyOf(string?[] values)
    {
        if (KeySchema is null)
        {
            return null;
        }

        var key = new Struct(KeySchema);
        foreach (var (field, column) in _keys)
        {
            key[field] = ParseValue(column with { IsOptional = false }, values[column.Position]);
        }

        return key;
    }

    /// <summary>The values of the key's columns, as the server has sent them.</summary>
    public string?[] KeyValuesOf(string?[] values) => [.. _keys.Select(key => values[key.Column.Position])];

    /// <summary>The positions of the values that the record needs and the server has omitted.</summary>
    /// <param name="allowsPlaceholders">Whether to leave out the values whose type has a placeholder.</param>
    public List<int> FindOmittedValues(string?[] values, bool allowsPlaceholders) =>
    [
        .. _columns.Select(entry => entry.Column)
            .Where(column => IsUnavailable(values[column.Position]))
            .Where(column => !allowsPlaceholders || column.Type.Unavailable is null)
            .Select(column => column.Position),
    ];

    private void CollectWarnings(ChangeSettings settings)
    {
        settings.Warnings.CheckTopic(Topic, SchemaName, Name);
        var unmaskable = _keys.Concat(_columns.Where(entry => entry.Column.Type.Schema.Type != SchemaType.String));
        var names = unmaskable.Select(entry => $"{SchemaName}.{Name}.{entry.Column.Name}");
        foreach (var name in names.Where(settings.Masks.HasMask))
        {
            settings.Warnings.AddUnmaskedColumn(name);
        }
    }

    /// <exception cref="ConnectException">Two columns would have the same field.</exception>
    private List<(string Field, CapturedColumn Column)> AssignFieldNames(
        ChangeSettings settings, IEnumerable<CapturedColumn> columns)
    {
        var fields = columns.Select(column => (Field: settings.GetFieldName(column.Name), Column: column)).ToList();
        var collision = fields
            .GroupBy(entry => entry.Field, entry => entry.Column.Name)
            .FirstOrDefault(field => field.Count() > 1);
        if (collision is not null)
        {
            throw new ConnectException(
                $"The columns '{string.Join("' and '", collision)}' of {SchemaName}.{Name} would share the field {collision.Key}. "
                + $"Rename one, leave it out with {ChangeConfig.ColumnExclude}, or remove {ChangeConfig.FieldNames}.");
        }

        return fields;
    }

    private object? ParseValue(CapturedColumn column, string? text)
    {
        var lacksPlaceholder = IsUnavailable(text) && column.Type.Unavailable is null;
        if (text is null || column.Type.IsNull?.Invoke(text) == true || lacksPlaceholder)
        {
            return column.IsOptional ? null : column.Type.Missing;
        }

        try
        {
            return ReferenceEquals(text, Unavailable) ? column.Type.Unavailable : column.Type.Read(text);
        }
        catch (Exception e) when (e is DataException or FormatException or OverflowException or ArgumentException)
        {
            throw new ConnectException(
                $"A value of the column {SchemaName}.{Name}.{column.Name} cannot be written: "
                + $"{e.Message} {ChangeConfig.ColumnExclude} leaves the column out.",
                e);
        }
    }
}
