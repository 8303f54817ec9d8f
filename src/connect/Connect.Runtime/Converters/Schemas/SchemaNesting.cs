using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Caches the schema of each type. Otherwise types that contain the same type twice would double the work at each level.</summary>
internal sealed class SchemaNesting<TType, TSchema>(string format)
    where TType : class
{
    /// <summary>Schemas are compared and written by code that recurses.</summary>
    private const int MaxDepth = 500;

    private readonly Dictionary<TType, TSchema> _known = [];
    private readonly HashSet<TType> _around = [];

    /// <exception cref="DataException">The type holds itself, or is nested too deeply.</exception>
    public TSchema Find(TType type, string name, Func<TSchema> make)
    {
        if (_known.TryGetValue(type, out var known))
        {
            return known;
        }

        if (_around.Count == MaxDepth || !_around.Add(type))
        {
            throw new DataException(_around.Contains(type)
                ? $"The {format} type {name} holds itself, and Connect has no such types."
                : $"The {format} types are nested more than {MaxDepth} levels deep.");
        }

        known = make();
        _around.Remove(type);
        return _known[type] = known;
    }
}
