using System.Buffers;
using Milena.Client;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Formats;

/// <summary>A column of a stream or table.</summary>
internal sealed record Column(string Name, SqlType Type);

/// <summary>How the columns of a key or value are written in a topic.</summary>
internal abstract class RowFormat(IReadOnlyList<Column> columns) : ISerde<object?[]>
{
    /// <summary>The format of a table that reads the changes of a CDC source.</summary>
    public const string Captured = "CDC";

    /// <summary>What <see cref="Read"/> returns for a value that deletes its key, as a tombstone does.</summary>
    protected static readonly object?[] Deletion = [new object()];

    protected List<Column> Columns { get; } = [.. columns];

    /// <summary>
    /// Whether a single column is written unwrapped. If that column is null, the record has no value.
    /// </summary>
    public virtual bool IsBare => false;

    public abstract void Write(object?[] value, IBufferWriter<byte> destination);

    /// <returns>The values of the columns, unless <see cref="IsDeletion"/> holds for the result.</returns>
    public abstract object?[] Read(ReadOnlySpan<byte> bytes);

    /// <summary>Whether a value that was read is no row, and must be treated as a tombstone.</summary>
    public static bool IsDeletion(object?[] value) => ReferenceEquals(value, Deletion);

    /// <summary>
    /// Returns a variant of this format that reads only the needed columns. Other columns may be returned as null. The
    /// variant still rejects the same invalid records, except in the format <see cref="Captured"/>.
    /// </summary>
    public virtual RowFormat Only(Func<string, bool> isNeeded) => this;

    /// <param name="isWrapped">
    /// Whether a single column is wrapped in an object, if the format supports both forms.
    /// </param>
    /// <param name="place">The registry location of the schema, for formats that use one.</param>
    /// <exception cref="SqlException">There is no such format, or it cannot write these columns.</exception>
    public static RowFormat Create(
        string format, IReadOnlyList<Column> columns, bool isWrapped, string delimiter, SchemaLocation place) =>
        format switch
        {
            _ when place.Settings.Encodings is { } encodings => new EncodedFormat(
                columns, encodings, stored => Create(format, stored, isWrapped, delimiter, place.WithoutEncodings())),
            not ("AVRO" or "PROTOBUF" or "JSON_SR") when place.Settings.Name is not null =>
                throw new SqlException(
                    $"{format} has no named schemas. Remove KEY_SCHEMA_FULL_NAME or VALUE_SCHEMA_FULL_NAME."),
            "JSON" => new JsonFormat(columns, isWrapped, place.IsKey),
            "KAFKA" => new KafkaFormat(columns),
            "DELIMITED" => new DelimitedFormat(columns, delimiter, place.IsKey),
            "NONE" when columns.Count == 0 => new NoFormat(),
            "NONE" => throw new SqlException(
                "The format NONE holds no data, so it cannot have the columns "
                    + string.Join(", ", columns.Select(column => $"`{column.Name}` {column.Type}"))),
            "AVRO" or "PROTOBUF" or "PROTOBUF_NOSR" or "JSON_SR" =>
                new SchemaBasedFormat(format, columns, isWrapped, place),
            _ => throw new SqlException(
                $"{format} is no format. Use JSON, JSON_SR, AVRO, PROTOBUF, PROTOBUF_NOSR, DELIMITED, KAFKA or NONE."),
        };

    /// <summary>Whether records may begin with a schema or its id.</summary>
    public static bool HasSchemas(string format) => format is "AVRO" or "PROTOBUF" or "JSON_SR" or Captured;

    /// <summary>The format in which a query writes its results, if its source has this one.</summary>
    public static string GetInherited(string format) => format == Captured ? "JSON" : format;

    /// <summary>Checks that a format supports the given WRAP_SINGLE_VALUE.</summary>
    /// <exception cref="SqlException">
    /// The format does not support this value, or there is not exactly one column.
    /// </exception>
    public static void CheckWrapping(string format, int columnCount, bool isWrapped)
    {
        var isSupported = format switch
        {
            "NONE" => false,
            "DELIMITED" or "KAFKA" => !isWrapped,
            "PROTOBUF" => isWrapped,
            _ => true,
        };
        if (!isSupported)
        {
            var placement = isWrapped ? "inside" : "without";
            throw new SqlException(
                $"{format} cannot write a single value {placement} a record. Remove WRAP_SINGLE_VALUE.");
        }

        if (columnCount != 1)
        {
            throw new SqlException("WRAP_SINGLE_VALUE applies to a value schema of exactly one column. Remove it.");
        }
    }

    /// <exception cref="SqlException">The type contains a map whose keys are not strings.</exception>
    protected static void CheckMapKeysAreStrings(SqlType type, string message)
    {
        switch (type)
        {
            case ArrayType array:
                CheckMapKeysAreStrings(array.Item, message);
                break;
            case StructType fields:
                foreach (var field in fields.Fields)
                {
                    CheckMapKeysAreStrings(field.Type, message);
                }

                break;
            case MapType map:
                if (map.Key != SqlType.String)
                {
                    throw new SqlException(message);
                }

                CheckMapKeysAreStrings(map.Value, message);
                break;
        }
    }

    private sealed class NoFormat() : RowFormat([])
    {
        public override void Write(object?[] value, IBufferWriter<byte> destination)
        {
        }

        public override object?[] Read(ReadOnlySpan<byte> bytes) => [];
    }
}

/// <summary>
/// Serializes the keys of a topic. Without key columns, no key is written, and the keys of input records are ignored.
/// </summary>
/// <param name="window">The window that follows each key; null if there is none.</param>
internal sealed class KeyFormat(RowFormat rows, WindowClause? window = null) : ISerde<SqlKey>
{
    /// <summary>Rejects maps in keys: equal keys need equal bytes, but equal maps can serialize differently.</summary>
    /// <exception cref="SqlException">A key column contains a map.</exception>
    public static void Check(IReadOnlyList<Column> columns)
    {
        if (columns.FirstOrDefault(column => HasMap(column.Type)) is { } mapColumn)
        {
            throw new SqlException(
                $"The key `{mapColumn.Name}` has a MAP in its type {mapColumn.Type}. Equal maps can be written as different bytes, so they cannot be keys: "
                    + "use a STRUCT.");
        }
    }

    private static bool HasMap(SqlType type) => type switch
    {
        MapType => true,
        ArrayType array => HasMap(array.Item),
        StructType fields => fields.Fields.Any(field => HasMap(field.Type)),
        _ => false,
    };

    public void Write(SqlKey value, IBufferWriter<byte> destination)
    {
        rows.Write(value.Values, destination);
        if (window is not null)
        {
            value.Window?.Write(destination);
        }
    }

    public SqlKey Read(ReadOnlySpan<byte> bytes)
    {
        if (window is null)
        {
            return new SqlKey(rows.Read(bytes));
        }

        var keyWindow = KeyWindow.Read(bytes, window);
        return new SqlKey(rows.Read(bytes[..^KeyWindow.LengthOf(window)]), keyWindow);
    }
}
