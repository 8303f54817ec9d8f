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
        var predicates = settings.ListOf(ConnectorSettings.Predicates);
        foreach (var name in settings.ListOf(ConnectorSettings.Transforms))
        {
            var prefix = $"{ConnectorSettings.Transforms}.{name}.";
            var own = settings.Under(prefix);
            var given = own.GetValueOrDefault(Type) ?? throw Missing(prefix + Type);
            var transform = plugins.Create<Transform>(PluginKind.Transformation, given, own.GetValueOrDefault(ConnectorSettings.VersionOfPlugin));
            Start(transform.Config, own, prefix, transform.Start);
            Predicate? predicate = null;
            if (own.GetValueOrDefault(PredicateName) is { } asked)
            {
                predicate = predicates.Contains(asked)
                    ? CreatePredicate(plugins, settings, asked)
                    : throw new ConfigException(
                        prefix + PredicateName, asked,
                        $"it must be one of those that '{ConnectorSettings.Predicates}' names: {string.Join(", ", predicates)}");
            }

            var isNegated = own.GetValueOrDefault(Negate) is { } text
                && (bool.TryParse(text, out var flag)
                    ? flag
                    : throw new ConfigException(prefix + Negate, text, "Expected value to be either true or false"));
            _steps.Add(new Step(transform, JavaNames.Of(plugins.Find(PluginKind.Transformation, given)!, given), predicate, isNegated));
        }
    }

    /// <param name="place">Updated with the transform that is working on the record.</param>
    /// <returns>Null if a transform has dropped the record.</returns>
    public ConnectRecord? Apply(ConnectRecord record, RecordPlace place)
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

    private static Predicate CreatePredicate(PluginCatalog plugins, IReadOnlyDictionary<string, string?> settings, string name)
    {
        var prefix = $"{ConnectorSettings.Predicates}.{name}.";
        var own = settings.Under(prefix);
        var predicate = plugins.Create<Predicate>(
            PluginKind.Predicate, own.GetValueOrDefault(Type) ?? throw Missing(prefix + Type),
            own.GetValueOrDefault(ConnectorSettings.VersionOfPlugin));
        Start(predicate.Config, own, prefix, predicate.Start);
        return predicate;
    }

    private static void Start(ConfigDefinition definition, Dictionary<string, string?> settings, string prefix, Action<ConfigValues> start)
    {
        try
        {
            start(definition.Parse(settings));
        }
        catch (ConfigException e)
        {
            throw new ConfigException($"{prefix}*: {e.Message}", e);
        }
    }

    private static ConfigException Missing(string name) => new($"Missing required configuration \"{name}\" which has no default value.");

    private sealed record Step(Transform Transform, string ClassName, Predicate? Predicate, bool IsNegated);
}
