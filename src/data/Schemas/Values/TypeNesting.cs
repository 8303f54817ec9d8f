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
        if (_known.TryGetValue(part, out var known))
        {
            return known;
        }

        if (_around.Count == rules.MaxDepth || !_around.Add(part))
        {
            throw new FormatException(_around.Contains(part)
                ? $"The type {name} holds itself, and {rules.User} has no such types."
                : $"The schema's types are nested more than {rules.MaxDepth} levels deep.");
        }

        known = make();
        _around.Remove(part);
        return _known[part] = known;
    }
}
