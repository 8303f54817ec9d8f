using Milena.Schemas;

namespace Milena.Operations.Tests.Records;

/// <summary>A fake schema registry with one schema, which has id 7.</summary>
internal sealed class OneSchema(SchemaFormat format, string text) : ISchemaRegistry
{
    public RegisteredSchema Schema { get; } = new(7, null, "topic-value", 1, ParsedSchema.Parse(format, text));

    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default)
    {
        if (id != Schema.Id)
        {
            throw new RegistryException(40403, $"Schema {id} not found");
        }

        return new(Schema);
    }

    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
        throw new NotSupportedException();

    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default)
    {
        if (subject != Schema.Subject)
        {
            throw new RegistryException(40401, $"Subject '{subject}' not found.");
        }

        return new(Schema);
    }

    public ValueTask<RegisteredSchema> FindAsync(
        string subject,
        SchemaDefinition schema,
        bool normalize = false,
        CancellationToken cancellation = default) => throw new NotSupportedException();

    public ValueTask<RegisteredSchema> RegisterAsync(
        string subject,
        SchemaDefinition schema,
        bool normalize = false,
        CancellationToken cancellation = default) => throw new NotSupportedException();
}
