using System.Runtime.CompilerServices;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Transforms;

/// <summary>A transform of keys or of values. Data with a schema are structs, data without one are maps.</summary>
/// <param name="isKey">Whether it changes keys.</param>
public abstract class DataTransform(bool isKey) : Transform
{
    internal const string ReplaceNull = "replace.null.with.default";

    private readonly ConditionalWeakTable<Schema, Schema> _outputSchemas = [];

    /// <summary>Whether a field without a value counts as the default of its schema.</summary>
    private protected bool UsesDefaults { get; private set; } = true;

    private protected static ConfigKey ReplaceNullKey { get; } =
        new(
            ReplaceNull,
            ConfigType.Boolean,
            "Whether a null field is read as the default of its schema (true) or stays null (false).")
        {
            Default = "true"
        };

    public override void Start(ConfigValues config)
    {
        if (config.Settings.ContainsKey(ReplaceNull) && Config.Find(ReplaceNull) is not null)
        {
            UsesDefaults = config.GetBoolean(ReplaceNull);
        }
    }

    private protected Schema? GetSchema(ConnectRecord record) => isKey ? record.KeySchema : record.ValueSchema;

    private protected object? GetData(ConnectRecord record) => isKey ? record.Key : record.Value;

    private protected ConnectRecord ReplaceData(ConnectRecord record, Schema? schema, object? data) =>
        isKey ? record with { KeySchema = schema, Key = data } : record with { ValueSchema = schema, Value = data };

    /// <summary>The output schema for an input schema, built once per input schema.</summary>
    private protected Schema DeriveSchema(Schema schema, Func<Schema, Schema> build) =>
        _outputSchemas.GetValue(schema, key => build(key));

    private protected object? GetFieldValue(Struct data, int field) =>
        UsesDefaults ? data[field] : data.WithoutDefault(data.Schema.Fields[field].Name);

    /// <summary>The error about a value, with the name of its field.</summary>
    private protected static DataException CreateFieldError(string name, DataException error) =>
        new($"In the field '{name}': {error.Message}", error);

    /// <exception cref="DataException">The data has a different type.</exception>
    private protected static Struct AsStruct(object? data, string purpose) =>
        data as Struct ?? throw new DataException(
            $"Data with a schema has to be a struct for {purpose}, and this is {data?.GetType().Name ?? "null"}.");

    /// <inheritdoc cref="AsStruct"/>
    private protected static IReadOnlyDictionary<object, object?> AsMap(object? data, string purpose) =>
        data as IReadOnlyDictionary<object, object?>
            ?? throw new DataException(
                $"Data without a schema has to be a map for {purpose}, and this is {data?.GetType().Name ?? "null"}.");
}
