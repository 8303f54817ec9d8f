using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>The transforms of a connector in their order, each with its predicate.</summary>
internal sealed class TransformChain : IDisposable
{
    public const string Type = "type";
    public const string PredicateName = "predicate";
    public const string Negate = "negate";

    private readonly List<Step> _steps = [];

    /// <exception cref="ConfigException">A transform or a predicate is unknown, or a setting of it is wrong.</exception>
    public TransformChain(PluginCatalog plugins, IReadOnlyDictionary<string, string?> settings)
    {
        foreach (var name in settings.ListOf(ConnectorSettings.Transforms))
        {
            var prefix = $"{ConnectorSettings.Transforms}.{name}.";
            var own = settings.Under(prefix);
            var transform = CreateTransform(plugins, settings, name);
            var given = own[Type]!;
            var predicate = PredicateOf(settings, name) is { } asked ? CreatePredicate(plugins, settings, asked) : null;
            var isNegated = own.GetValueOrDefault(Negate) is { } text
                && (bool.TryParse(text, out var flag)
                    ? flag
                    : throw new ConfigException(prefix + Negate, text, "Write true or false"));
            _steps.Add(new Step(transform, JavaNames.Of(plugins.Find(PluginKind.Transformation, given)!, given), predicate, isNegated));
        }
    }

    /// <param name="place">Updated with the transform that is working on the record.</param>
    /// <returns>Null if a transform has dropped the record.</returns>
    public ConnectRecord? Apply(ConnectRecord record, ProcessingContext place)
    {
        var current = record;
        foreach (var step in _steps)
        {
            place.Set(ErrorStage.Transformation, step.ClassName);
            if (step.Predicate is { } predicate && predicate.Test(current) == step.IsNegated)
            {
                continue;
            }

            if (step.Transform.Apply(current) is not { } changed)
            {
                return null;
            }

            current = changed;
        }

        return current;
    }

    public void Dispose() => _steps.ForEach(step => step.Transform.Dispose());

    /// <exception cref="ConfigException">The transform is unknown, or a setting of it is wrong.</exception>
    public static Transform CreateTransform(PluginCatalog plugins, IReadOnlyDictionary<string, string?> settings, string name)
    {
        var prefix = $"{ConnectorSettings.Transforms}.{name}.";
        var own = settings.Under(prefix);
        var transform = Create<Transform>(plugins, PluginKind.Transformation, own, prefix);
        Prefixed.Start(prefix, transform.Config, own, transform.Start);
        return transform;
    }

    /// <exception cref="ConfigException">The predicate is unknown, or a setting of it is wrong.</exception>
    public static Predicate CreatePredicate(PluginCatalog plugins, IReadOnlyDictionary<string, string?> settings, string name)
    {
        var prefix = $"{ConnectorSettings.Predicates}.{name}.";
        var own = settings.Under(prefix);
        var predicate = Create<Predicate>(plugins, PluginKind.Predicate, own, prefix);
        Prefixed.Start(prefix, predicate.Config, own, predicate.Start);
        return predicate;
    }

    /// <summary>The name of a transform's predicate; null if it has none.</summary>
    /// <exception cref="ConfigException">The connector has no such predicate.</exception>
    public static string? PredicateOf(IReadOnlyDictionary<string, string?> settings, string transform)
    {
        var setting = $"{ConnectorSettings.Transforms}.{transform}.{PredicateName}";
        var asked = settings.GetValueOrDefault(setting);
        var known = settings.ListOf(ConnectorSettings.Predicates);
        if (asked is not null && !known.Contains(asked))
        {
            throw new ConfigException(
                setting, asked, $"it must be one of those that '{ConnectorSettings.Predicates}' names: {string.Join(", ", known)}");
        }

        return asked;
    }

    private static T Create<T>(PluginCatalog plugins, PluginKind kind, Dictionary<string, string?> own, string prefix)
        where T : class =>
        plugins.CreateFor<T>(
            prefix + Type, kind, own.GetValueOrDefault(Type) ?? throw Missing(prefix + Type),
            own.GetValueOrDefault(ConnectorSettings.VersionOfPlugin));

    private static ConfigException Missing(string name) => new($"The required setting \"{name}\" is missing.");

    private sealed record Step(Transform Transform, string ClassName, Predicate? Predicate, bool IsNegated);
}
