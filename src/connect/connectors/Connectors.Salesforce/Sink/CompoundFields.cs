namespace Milena.Connectors.Salesforce;

/// <summary>
/// Flattens compound fields. Change events nest the components of names, addresses and geolocations, but Salesforce
/// accepts writes to them only as separate top-level fields.
/// </summary>
/// <param name="ignored">
/// The names of fields that are not written. A component may also be named by its path in an event, such as
/// <c>MailingAddress.City</c>.
/// </param>
internal sealed class CompoundFields(ObjectType type, IReadOnlyCollection<string> ignored)
{
    /// <summary>
    /// Replaces each compound field with its components. If the record already has a component as a top-level field,
    /// that value is kept.
    /// </summary>
    /// <exception cref="DataException">A part has a value, and the type has no field for it.</exception>
    public void Flatten(Dictionary<string, object?> fields)
    {
        var header = FindMembers(fields.GetValueOrDefault(EventRecords.Header));
        var changed = header?.GetValueOrDefault("changedFields") as IReadOnlyList<object?> ?? [];
        foreach (var (name, value) in fields.ToList())
        {
            if (!IsCompound(type.Find(name)) || IsIgnored(name))
            {
                continue;
            }

            // A change that clears a whole compound field may name its parts only in the header.
            var cleared = changed.OfType<string>()
                .Where(path => value is null && path.StartsWith($"{name}.", StringComparison.Ordinal));
            var parts = FindMembers(value)
                ?? cleared.Distinct().ToDictionary(path => path[(name.Length + 1)..], _ => (object?)null);
            foreach (var (part, partValue) in parts.Where(part => !IsIgnored($"{name}.{part.Key}")))
            {
                var fieldName = GetPartFieldName(name, part);
                if (type.Find(fieldName) is not null || IsIgnored(fieldName))
                {
                    fields.TryAdd(fieldName, partValue);
                }
                else if (partValue is not null)
                {
                    throw new DataException(
                        $"{type.Name} has no field '{fieldName}' for '{name}.{part}', or the user may not see it. "
                        + $"{SObjectSinkSettings.IgnoredKey} leaves fields out.");
                }
            }
        }
    }

    private static bool IsCompound(ObjectField? field) =>
        field is { Type: "address" or "location" } or { Name: "Name", IsCreatable: false, IsUpdatable: false };

    private static Dictionary<string, object?>? FindMembers(object? value) => value switch
    {
        Struct members => members.Schema.Fields.ToDictionary(field => field.Name, field => members[field.Name]),
        IReadOnlyDictionary<object, object?> map => map.ToDictionary(member => $"{member.Key}", member => member.Value),
        _ => null,
    };

    /// <summary>
    /// The part City is <c>MailingCity</c> in <c>MailingAddress</c>, and <c>Site__City__s</c> in <c>Site__c</c>.
    /// </summary>
    private static string GetPartFieldName(string compound, string part)
    {
        if (compound.EndsWith("__c", StringComparison.OrdinalIgnoreCase))
        {
            return $"{compound[..^1]}{part}__s";
        }

        if (compound.EndsWith("Address", StringComparison.OrdinalIgnoreCase))
        {
            return compound[..^"Address".Length] + part;
        }

        return part;
    }

    private bool IsIgnored(string name) => ignored.Contains(name, StringComparer.OrdinalIgnoreCase);
}
