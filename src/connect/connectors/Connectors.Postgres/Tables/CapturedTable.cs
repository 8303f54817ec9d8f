using System.Globalization;
using Milena.Connect.Api;

namespace Milena.Connectors.Postgres;

/// <summary>A column as the server sends it.</summary>
/// <param name="Position">Among the values of a row.</param>
/// <param name="Default">As a value of a row; null for none.</param>
internal sealed record CapturedColumn(string Name, int Position, ColumnType Type, bool IsOptional, string? Default)
{
    /// <summary>With the default, so that readers of this schema can also read records from before the column was added. Not where the column may be null: readers would see the default in place of null.</summary>
    public Schema Schema => IsOptional ? Type.Schema.Optional() : Default is null ? Type.Schema : Type.Schema.WithDefault(ReadDefault(Default));

    private object? ReadDefault(string text)
    {
        try
        {
            var value = Type.Read(text);
            // JSON, in which formats write their schemas, has no infinite numbers.
            return value is double or float && !double.IsFinite(Convert.ToDouble(value, CultureInfo.InvariantCulture)) ? null : value;
        }
        catch (Exception e) when (e is DataException or FormatException or OverflowException or ArgumentException)
        {
            // The type of the column has changed since, or holds less than the default.
            return null;
        }
    }
}

/// <summary>A table whose rows become records, with the schemas of these.</summary>
internal sealed class CapturedTable
{
    /// <summary>Stands for a large value that an update has not changed. It is known by its reference.</summary>
    public static readonly string Unavailable = new('?', 1);

    private readonly IReadOnlyList<CapturedColumn> _columns;
    private readonly IReadOnlyList<CapturedColumn> _keys;
    private readonly Schema _row;

    /// <param name="columns">Those that are written.</param>
    /// <param name="keys">Those of the primary key, in its order.</param>
    public CapturedTable(CaptureSettings settings, string schema, string name, IReadOnlyList<CapturedColumn> columns, IReadOnlyList<CapturedColumn> keys)
    {
        (SchemaName, Name, Topic, _columns, _keys) = (schema, name, settings.TopicOf(schema, name), columns, keys);
        var names = settings.NameOf($"{settings.Prefix}.{schema}.{name}");
        _row = Schema.OfStruct($"{names}.Value", [.. columns.Select(column => new Field(column.Name, column.Schema))]).Optional();
        KeySchema = keys.Count == 0 ? null : Schema.OfStruct($"{names}.Key", [.. keys.Select(column => new Field(column.Name, column.Type.Schema))]);
        Envelope = Postgres.Envelope.SchemaOf($"{names}.Envelope", _row);
    }

    public string SchemaName { get; }

    public string Name { get; }

    public string Topic { get; }

    /// <summary>Null for a table without a key.</summary>
    public Schema? KeySchema { get; }

    public Schema Envelope { get; }

    /// <param name="values">As the server has sent them.</param>
    public Struct RowOf(string?[] values)
    {
        var row = new Struct(_row);
        foreach (var column in _columns)
        {
            row[column.Name] = ValueOf(column, values[column.Position]);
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
        foreach (var column in _keys)
        {
            key[column.Name] = ValueOf(column with { IsOptional = false }, values[column.Position]);
        }

        return key;
    }

    private object? ValueOf(CapturedColumn column, string? text)
    {
        if (text is null || (ReferenceEquals(text, Unavailable) && column.Type.Unavailable is null))
        {
            return column.IsOptional ? null : column.Type.Missing;
        }

        try
        {
            return ReferenceEquals(text, Unavailable) ? column.Type.Unavailable : column.Type.Read(text);
        }
        catch (Exception e) when (e is DataException or FormatException or OverflowException or ArgumentException)
        {
            throw new ConnectException($"A value of the column {SchemaName}.{Name}.{column.Name} cannot be written: {e.Message} {CaptureConfig.ColumnExclude} leaves the column out.", e);
        }
    }
}
