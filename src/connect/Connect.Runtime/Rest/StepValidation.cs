using Milena.Connect.Api;

namespace Milena.Connect.Runtime.Rest;

/// <summary>
/// Validates a connector's steps, that is, its transforms and predicates, including unused predicates.
/// </summary>
internal static class StepValidation
{
    // The positions of the two settings that every step's results begin with.
    private const int ClassIndex = 0;
    private const int VersionIndex = 1;

    private static readonly ConfigKey[] PredicateKeys =
    [
        new(TransformChain.Negate, ConfigType.Boolean, "Whether the transform is for records that its predicate does not match.")
        {
            Default = "false"
        },
        new(TransformChain.PredicateName, ConfigType.String, "The predicate that chooses the records of this transform."),
    ];

    /// <summary>The settings of all steps under their full names. Forms show each step in a group of its own.</summary>
    public static IEnumerable<ConfigResult> Validate(
        IReadOnlyDictionary<string, string?> settings, PluginCatalog plugins) =>
        ValidateSteps(PluginKind.Transformation, ConnectorSettings.Transforms, "Transforms", settings, plugins)
            .Concat(ValidateSteps(PluginKind.Predicate, ConnectorSettings.Predicates, "Predicates", settings, plugins));

    private static IEnumerable<ConfigResult> ValidateSteps(
        PluginKind kind,
        string listSetting,
        string group,
        IReadOnlyDictionary<string, string?> settings,
        PluginCatalog plugins)
    {
        foreach (var alias in settings.ListOf(listSetting).Distinct())
        {
            foreach (var result in ValidateStep(kind, $"{listSetting}.{alias}.", alias, settings, plugins))
            {
                yield return result with { Key = result.Key with { Group = $"{group}: {alias}" } };
            }
        }
    }

    private static List<ConfigResult> ValidateStep(
        PluginKind kind,
        string prefix,
        string alias,
        IReadOnlyDictionary<string, string?> settings,
        PluginCatalog plugins)
    {
        var stepSettings = settings.Under(prefix);
        var isTransform = kind == PluginKind.Transformation;
        Plugin? plugin = null;
        if (stepSettings.GetValueOrDefault(TransformChain.Type) is { } className)
        {
            plugin = plugins.Find(
                kind, className, stepSettings.GetValueOrDefault(ConnectorSettings.PluginVersionSuffix));
        }

        List<ConfigKey> keys = [.. DefineClassSettings(kind, alias)];
        if (plugin is not null)
        {
            keys.AddRange(Validation.GetConfigDefinition(plugin));
        }

        if (isTransform)
        {
            keys.AddRange(PredicateKeys);
        }

        List<ConfigResult> results = [.. Validation.ValidateUnder(prefix, keys, settings)];
        RecommendClassesAndVersions(results, [.. plugins.All.Where(candidate => candidate.Kind == kind)], plugin);
        if (results.Exists(result => result.Errors.Count > 0))
        {
            return results;
        }

        // Some errors show only when the plug-in is started.
        if (isTransform)
        {
            RunCheck(results, prefix, TransformChain.Type, () =>
            {
                TransformChain.CreateTransform(plugins, settings, alias).Dispose();
                EnsureNegateHasPredicate(prefix, stepSettings);
            });
            RunCheck(
                results,
                prefix,
                TransformChain.PredicateName,
                () => TransformChain.FindPredicateAlias(settings, alias));
        }
        else
        {
            RunCheck(
                results, prefix, TransformChain.Type, () => TransformChain.CreatePredicate(plugins, settings, alias));
        }

        return results;
    }

    private static void RecommendClassesAndVersions(
        List<ConfigResult> results, List<Plugin> candidates, Plugin? selected)
    {
        var classNames = candidates.Select(plugin => plugin.ClassName).Distinct().Order(StringComparer.Ordinal);
        var versions = candidates.Where(plugin => plugin.ClassName == selected?.ClassName)
            .Select(plugin => plugin.Version);
        results[ClassIndex] = results[ClassIndex] with { Recommended = [.. classNames] };
        results[VersionIndex] = results[VersionIndex] with { Recommended = [.. versions] };
    }

    private static void EnsureNegateHasPredicate(string prefix, Dictionary<string, string?> stepSettings)
    {
        var isNegated = bool.TryParse(stepSettings.GetValueOrDefault(TransformChain.Negate), out var flag) && flag;
        if (isNegated && stepSettings.GetValueOrDefault(TransformChain.PredicateName) is null)
        {
            throw new ConfigException(
                $"'{prefix}{TransformChain.Negate}' has no predicate to reverse. Set '{prefix}{TransformChain.PredicateName}', or remove it.");
        }
    }

    /// <summary>
    /// Records a check's error at the setting that its message names, or else at the fallback setting.
    /// </summary>
    private static void RunCheck(List<ConfigResult> results, string prefix, string fallbackSetting, Action check)
    {
        try
        {
            check();
        }
        catch (ConfigException e)
        {
            // A plug-in that refuses a value when it starts names the setting without the prefix.
            var index = results.FindIndex(
                result =>
                    e.Message.Contains($"not valid for {result.Key.Name[prefix.Length..]}:", StringComparison.Ordinal));
            if (index < 0)
            {
                index = results.FindIndex(result => result.Key.Name == prefix + fallbackSetting);
            }

            results[index] = results[index] with { Errors = [e.Message] };
        }
    }

    private static ConfigKey[] DefineClassSettings(PluginKind kind, string alias) =>
    [
        new(TransformChain.Type, ConfigType.Class, $"Class for the '{alias}' {PluginKinds.NameOf(kind)}.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Width = ConfigWidth.Long,
            DisplayName = $"{(kind == PluginKind.Predicate ? "Predicate" : "Transform")} type for {alias}",
        },
        new(ConnectorSettings.PluginVersionSuffix, ConfigType.String, "The version of that class, where there are several. Without it, the newest.")
        {
            Importance = ConfigImportance.Low, Width = ConfigWidth.Long, DisplayName = $"{kind} version for {alias}",
        },
    ];
}
