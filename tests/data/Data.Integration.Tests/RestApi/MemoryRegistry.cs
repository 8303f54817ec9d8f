using Milena.Schemas;

namespace Milena.Data.Integration.Tests.RestApi;

/// <summary>
/// An in-memory schema registry. It accepts every valid schema and does not check compatibility.
/// </summary>
internal sealed class MemoryRegistry : ISchemaRegistry
{
    private readonly Lock _lock = new();
    private readonly List<(SchemaDefinition Definition, ParsedSchema Schema)> _byId = [];
    private readonly Dictionary<string, List<int>> _subjects = [];
    private readonly HashSet<int> _deletedIds = [];

    /// <summary>Deletes a subject, and the ids that no other subject has.</summary>
    public void DeletePermanently(string subject)
    {
        lock (_lock)
        {
            var ids = IdsOf(subject);
            _subjects.Remove(subject);
            _deletedIds.UnionWith(ids.Except(_subjects.Values.SelectMany(others => others)));
        }
    }

    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default)
    {
        lock (_lock)
        {
            if (id <= 0 || id > _byId.Count || _deletedIds.Contains(id))
            {
                throw new RegistryException(40403, $"Schema {id} not found");
            }

            return new(new RegisteredSchema(id, null, null, null, _byId[id - 1].Schema));
        }
    }

    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default) =>
        throw new RegistryException(40403, $"Schema {guid} not found");

    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default)
    {
        lock (_lock)
        {
            var ids = IdsOf(subject);
            var number = version ?? ids.Count;
            if (number <= 0 || number > ids.Count)
            {
                throw new RegistryException(40402, $"Version {number} not found.");
            }

            return new(GetRegisteredSchema(subject, number));
        }
    }

    public ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        var parsed = Parse(schema);
        lock (_lock)
        {
            var index = IdsOf(subject).FindIndex(id => IsSame(_byId[id - 1].Schema, parsed));
            if (index < 0)
            {
                throw new RegistryException(40403, "Schema not found");
            }

            return new(GetRegisteredSchema(subject, index + 1));
        }
    }

    public ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default)
    {
        var parsed = Parse(schema);
        lock (_lock)
        {
            var id = _byId.FindLastIndex(entry => IsSame(entry.Schema, parsed)) + 1;
            if (id == 0 || _deletedIds.Contains(id))
            {
                _byId.Add((schema, parsed));
                id = _byId.Count;
            }

            if (!_subjects.TryGetValue(subject, out var ids))
            {
                _subjects[subject] = ids = [];
            }

            if (!ids.Contains(id))
            {
                ids.Add(id);
            }

            return new(GetRegisteredSchema(subject, ids.IndexOf(id) + 1));
        }
    }

    private static bool IsSame(ParsedSchema one, ParsedSchema other) =>
        one.Format == other.Format && one.CanonicalText == other.CanonicalText;

    private List<int> IdsOf(string subject)
    {
        if (!_subjects.TryGetValue(subject, out var ids))
        {
            throw new RegistryException(40401, $"Subject '{subject}' not found.");
        }

        return ids;
    }

    private RegisteredSchema GetRegisteredSchema(string subject, int version) =>
        new(_subjects[subject][version - 1], null, subject, version, _byId[_subjects[subject][version - 1] - 1].Schema);

    private ParsedSchema Parse(SchemaDefinition schema)
    {
        try
        {
            return ParsedSchema.Parse(schema.Format, schema.Text, [.. schema.References.Select(Resolve)]);
        }
        catch (InvalidSchemaException e)
        {
            throw new RegistryException(42201, e.Message, e);
        }
    }

    private ReferencedSchema Resolve(SchemaReference reference)
    {
        lock (_lock)
        {
            var referred = _byId[IdsOf(reference.Subject)[reference.Version - 1] - 1].Definition;
            return new ReferencedSchema(reference.Name, referred.Text, [.. referred.References.Select(Resolve)]);
        }
    }
}
