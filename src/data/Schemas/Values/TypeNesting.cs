namespace Milena.Schemas;

/// <summary>
/// Caches the type of each part of a schema. Without the cache, parts that contain the same part twice would double the work at each level.
/// </summary>
internal sealed class TypeNesting<TPart, TType>(TypeRules rules)
    where TPart : class
{
    private readonly Dictionary<TPart, TType> _known = [];
    private readonly HashSet<TPart> _around = [];

    /// <exception cref="FormatException">The part contains itself, or is nested too deeply.</exception>
    public TType Find(TPart part, string name, Func<TType> make)
    {
        if (_known.TryGetValue(part, out var cached))
        {
            return cached;
        }

        if (_around.Contains(part))
        {
            throw new FormatException($"The type {name} holds itself, and {rules.User} has no such types.");
        }

        if (_around.Count == rules.MaxDepth)
        {
            throw new FormatException($"The schema's types are nested more than {rules.MaxDepth} levels deep.");
        }

        _around.Add(part);
        var type = make();
        _around.Remove(part);
        _known[part] = type;
        return type;
    }
}
