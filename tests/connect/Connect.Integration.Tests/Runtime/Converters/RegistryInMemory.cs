using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Schemas;

namespace Milena.Connect.Integration.Tests.Runtime.Converters;

/// <summary>An in-memory schema registry that can also start converters that use it.</summary>
internal sealed class RegistryInMemory : ISchemaRegistry
{
    private readonly List<RegisteredSchema> _all = [];

    /// <summary>If set, every request fails with this exception, to simulate an outage.</summary>
    public RegistryException? Failure { get; set; }

    public IReadOnlyList<RegisteredSchema> All => _all;

    /// <summary>The rules to attach to schemas that are registered from now on.</summary>
    public SchemaRules? Rules { get; set; }

    public T Start<T>(params (string Name, string Value)[] settings)
        where T : SchemaConverter, new()
    {
        var converter = new T();
        ((IUsesSchemaRegistry)converter).WorkersRegistry = this;
        converter.Start(
            converter.Config.Parse(settings.ToDictionary(setting => setting.Name, setting => (string?)setting.Value)),
            isKey: false);
        return converter;
    }

    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default) =>
        Respond(_all.Find(schema => schema.Id == id));

    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
        Respond(_all.Find(schema => schema.Guid == guid));

    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default) =>
        Respond(_all.FindLast(schema => schema.Subject == subject && (version is null || schema.Version == version)));

    public ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        var text = ParsedSchema.Parse(schema.Format, schema.Text).CanonicalText;
        return Respond(
            _all.Find(
                registeredSchema =>
                    registeredSchema.Subject == subject && registeredSchema.Schema.CanonicalText == text));
    }

    public ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        var parsed = ParsedSchema.Parse(schema.Format, schema.Text);
        var known = _all.Find(other => other.Subject == subject && other.Schema.CanonicalText == parsed.CanonicalText);
        if (known is not null)
        {
            return Respond(known);
        }

        var version = _all.Count(other => other.Subject == subject) + 1;
        _all.Add(new RegisteredSchema(_all.Count + 1, Guid.NewGuid(), subject, version, parsed) { Rules = Rules });
        return Respond(_all[^1]);
    }

    private ValueTask<RegisteredSchema> Respond(RegisteredSchema? schema) =>
        Failure is null && schema is not null
            ? new(schema)
            : ValueTask.FromException<RegisteredSchema>(Failure ?? new RegistryException(40403, "Schema not found"));
}

internal static class ConvertersInTest
{
    public static async Task<byte[]> WriteAsync(
        this Converter converter, Schema? schema, object? value, string topic = "orders") =>
        (await converter.WriteAsync(topic, [], new SchemaAndValue(schema, value), default))!;

    public static async Task<SchemaAndValue> ReadAsync(this Converter converter, byte[]? bytes) =>
        await converter.ReadAsync("orders", [], bytes, default);
}
