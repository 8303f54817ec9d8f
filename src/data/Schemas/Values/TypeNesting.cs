namespace Milena.Schemas;

/// <summary>
/// Caches the type of each part of a schema. Without the cache, parts that contain the same part twice would double the
/// work at each level.
/// </summary>
internal sealed class TypeNesting<TPart, TType>(TypeRules rules)
    where TPart : class
{
    private readonly Dictionary<TPart, TType> _types = [];
    private readonly HashSet<TPart> _enclosingParts = [];

    /// <exception cref="FormatException">The part contains itself, or is nested too deeply.</exception>
    public TType GetOrCreateType(TPart part, string name, Func<TType> createType)
    {
        if (_types.TryGetValue(part, out var cached))
        {
            return cached;
        }

        if (_enclosingParts.Contains(part))
        {
            throw new FormatException($"The type {name} holds itself, and {rules.User} has no such types.");
        }

        if (_enclosingParts.Count == rules.MaxDepth)
        {
            throw new FormatException($"The schema's types are nested more than {rules.MaxDepth} levels deep.");
        }

        _enclosingParts.Add(part);
        var type = createType();
        _enclosingParts.Remove(part);
        _types[part] = type;
        return type;
    }
}
