using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>The transforms of a connector in their order, each with its predicate.</summary>
internal sealed class TransformChain : IDisposable
{
    public const string Type = "type";
    public const string PredicateName = "predicate";
    public const string Negate = "negate";

    private readonly List<Step> _steps = [];

    /// <exception cref="ConfigException">
    /// A transform or a predicate is unknown, or a setting of it is wrong.
    /// </exception>
    public TransformChain(PluginCatalog plugins, IReadOnlyDictionary<string, string?> settings)
    {
        foreach (var name in settings.ListOf(ConnectorSettings.Transforms))
        {
            var prefix = $"{ConnectorSettings.Transforms}.{name}.";
            var stepSettings = settings.Under(prefix);
            var transform = CreateTransform(plugins, settings, name);
            var className = stepSettings[Type]!;
            var predicateAlias = FindPredicateAlias(settings, name);
            var predicate = predicateAlias is null ? null : CreatePredicate(plugins, settings, predicateAlias);
            var negateText = stepSettings.GetValueOrDefault(Negate) ?? "false";
            if (!bool.TryParse(negateText, out var isNegated))
            {
                throw new ConfigException(prefix + Negate, negateText, "Write true or false");
            }

            var plugin = plugins.Find(PluginKind.Transformation, className)!;
            _steps.Add(new Step(transform, JavaNames.Of(plugin, className), predicate, isNegated));
        }
    }

    /// <param name="processing">Updated with the transform that is working on the record.</param>
    /// <returns>Null if a transform has dropped the record.</returns>
    public ConnectRecord? Apply(ConnectRecord record, ProcessingContext processing)
    {
        var current = record;
        foreach (var step in _steps)
        {
            processing.Set(ErrorStage.Transformation, step.ClassName);
            var applies = step.Predicate is null || step.Predicate.Test(current) != step.IsNegated;
            if (!applies)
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
    public static Transform CreateTransform(
        PluginCatalog plugins, IReadOnlyDictionary<string, string?> settings, string name)
    {
        var prefix = $"{ConnectorSettings.Transforms}.{name}.";
        var stepSettings = settings.Under(prefix);
        var transform = CreatePlugin<Transform>(plugins, PluginKind.Transformation, stepSettings, prefix);
        Prefixed.Start(prefix, transform.Config, stepSettings, transform.Start);
        return transform;
    }

    /// <exception cref="ConfigException">The predicate is unknown, or a setting of it is wrong.</exception>
    public static Predicate CreatePredicate(
        PluginCatalog plugins, IReadOnlyDictionary<string, string?> settings, string name)
    {
        var prefix = $"{ConnectorSettings.Predicates}.{name}.";
        var stepSettings = settings.Under(prefix);
        var predicate = CreatePlugin<Predicate>(plugins, PluginKind.Predicate, stepSettings, prefix);
        Prefixed.Start(prefix, predicate.Config, stepSettings, predicate.Start);
        return predicate;
    }

    /// <summary>The name of a transform's predicate; null if it has none.</summary>
    /// <exception cref="ConfigException">The connector has no such predicate.</exception>
    public static string? FindPredicateAlias(IReadOnlyDictionary<string, string?> settings, string transform)
    {
        var setting = $"{ConnectorSettings.Transforms}.{transform}.{PredicateName}";
        var alias = settings.GetValueOrDefault(setting);
        var declaredAliases = settings.ListOf(ConnectorSettings.Predicates);
        if (alias is not null && !declaredAliases.Contains(alias))
        {
            throw new ConfigException(
                setting,
                alias,
                $"it must be one of those that '{ConnectorSettings.Predicates}' names: {string.Join(", ", declaredAliases)}");
        }

        return alias;
    }

    private static T CreatePlugin<T>(
        PluginCatalog plugins, PluginKind kind, Dictionary<string, string?> stepSettings, string prefix)
        where T : class
    {
        var className = stepSettings.GetValueOrDefault(Type)
            ?? throw new ConfigException($"The required setting \"{prefix}{Type}\" is missing.");
        var version = stepSettings.GetValueOrDefault(ConnectorSettings.PluginVersionSuffix);
        return plugins.CreateForSetting<T>(prefix + Type, kind, className, version);
    }

    private sealed record Step(Transform Transform, string ClassName, Predicate? Predicate, bool IsNegated);
}
