namespace Milena.Faults.Checking;

/// <summary>A version as a schema registry lists it.</summary>
public sealed record ListedSchema(string Subject, int Version, int Id, string Schema);

/// <summary>
/// Compares the IDs that schema registries assigned with the schemas that they list. Thread-safe.
/// </summary>
/// <remarks>A registration that failed may have been carried out. Only what was acknowledged has to be there.</remarks>
public sealed class RegistryLedger
{
    private readonly Lock _lock = new();
    private readonly Dictionary<int, string> _schemas = [];
    private readonly Dictionary<string, int> _ids = [];
    private readonly HashSet<(string Subject, string Schema)> _registered = [];

    /// <summary>How many registrations were acknowledged, of schemas that are still there.</summary>
    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _registered.Count;
            }
        }
    }

    /// <summary>Records that a registry assigned an ID to a schema.</summary>
    /// <returns>A description of the conflict with an earlier assignment, or null if there is none.</returns>
    public string? Acknowledge(string subject, string schema, int id)
    {
        lock (_lock)
        {
            _registered.Add((subject, schema));
            if (_schemas.TryGetValue(id, out var other) && other != schema)
            {
                return $"id {id} was given to {schema}, and before to {other}";
            }

            _schemas[id] = schema;
            _ids.TryAdd(schema, id);
            var firstId = _ids[schema];
            return firstId == id ? null : $"{schema} has got id {id}, and before {firstId}";
        }
    }

    /// <summary>A subject is about to be deleted for good. Its schemas may be gone, and their ids stay used.</summary>
    public void Delete(string subject)
    {
        lock (_lock)
        {
            _registered.RemoveWhere(entry => entry.Subject == subject);
        }
    }

    /// <summary>What must be listed from now on, as long as it is not deleted.</summary>
    public IReadOnlyList<(string Subject, string Schema)> Registered()
    {
        lock (_lock)
        {
            return [.. _registered];
        }
    }

    /// <param name="registered">As it was before the registry was asked.</param>
    /// <param name="listed">All versions that a registry has, of subjects of which nothing is deleted.</param>
    public IEnumerable<(ViolationKind Kind, string What)> Check(
        IReadOnlyList<(string Subject, string Schema)> registered, IReadOnlyList<ListedSchema> listed)
    {
        var found = listed.ToLookup(schema => (schema.Subject, schema.Schema));
        foreach (var (subject, schema) in registered)
        {
            var count = found[(subject, schema)].Count();
            if (count is not 1)
            {
                yield return (ViolationKind.SchemaLost,
                    $"{subject} has {count} versions of {schema}, which was registered");
            }
        }

        foreach (var subject in listed.GroupBy(schema => schema.Subject))
        {
            var versions = subject.Select(schema => schema.Version).Order().ToList();
            if (!versions.SequenceEqual(Enumerable.Range(1, versions.Count)))
            {
                yield return (ViolationKind.SchemaLost,
                    $"{subject.Key} has the versions {string.Join(", ", versions)}");
            }
        }

        foreach (var schema in listed.Where(ConflictsWithAcknowledgedId))
        {
            yield return (ViolationKind.IdReused,
                $"{schema.Subject} lists {schema.Schema} with id {schema.Id}, which clients know otherwise");
        }
    }

    private bool ConflictsWithAcknowledgedId(ListedSchema listed)
    {
        lock (_lock)
        {
            return (_schemas.TryGetValue(listed.Id, out var schema) && schema != listed.Schema)
                || (_ids.TryGetValue(listed.Schema, out var id) && id != listed.Id);
        }
    }
}
