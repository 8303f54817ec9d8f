using System.Text.Json;
using Milena.Connect.Api;
using Milena.Http;
using Milena.Platform;

namespace Milena.Connect.Runtime.Rest;

/// <summary>
/// Checks all settings of a connector: those that every connector has, its own, and those of its converters, transforms
/// and predicates.
/// </summary>
internal static class Validation
{
    /// <summary>The time limit for a connector whose validation calls a server.</summary>
    private static readonly TimeSpan ValidationTimeout = TimeSpan.FromSeconds(90);

    /// <returns>The warnings.</returns>
    /// <exception cref="RejectedException">The settings are invalid. The message lists all errors.</exception>
    public static async Task<IReadOnlyList<ConfigProblem>> ThrowIfInvalidAsync(
        Worker worker, string name, IReadOnlyDictionary<string, string?> settings, CancellationToken cancellation)
    {
        if (name.Length == 0)
        {
            throw ConnectRequests.BadRequest("The connector has no name. Give it one in the field 'name'.");
        }

        if (name.Any(char.IsControl))
        {
            throw ConnectRequests.BadRequest(
                $"The connector's name has the control character U+{(int)name.First(char.IsControl):X4}. Remove it.");
        }

        var (results, warnings) = await CheckAsync(worker.Dependencies, settings, cancellation);
        var errors = results.SelectMany(result => result.Errors).Distinct().ToList();
        if (errors.Count > 0)
        {
            var errorCount = errors.Count == 1 ? "an error" : $"{errors.Count} errors";
            throw ConnectRequests.BadRequest(
                $"The connector's settings have {errorCount}:\n{string.Join('\n', errors)}\n"
                    + "PUT /connector-plugins/CLASS/config/validate tells which setting each belongs to."
                    + string.Concat(warnings.Select(warning => $"\nWarning: {warning.Message}")));
        }

        return warnings;
    }

    /// <exception cref="RejectedException">The settings name an unknown connector.</exception>
    public static async Task<(IReadOnlyList<ConfigResult> Results, IReadOnlyList<ConfigProblem> Warnings)> CheckAsync(
        WorkerDependencies dependencies, IReadOnlyDictionary<string, string?> settings, CancellationToken cancellation)
    {
        try
        {
            var resolved = dependencies.Resolve(settings);
            var plugin = ConnectorSettings.GetConnectorPlugin(
                resolved.GetValueOrDefault(ConnectorSettings.Name) ?? "", resolved, dependencies.Plugins);
            await using var connector = plugin.Create<Connector>();
            var results = ValidateEachSetting(connector, plugin, resolved, dependencies);

            // Ignore cross-setting problems of a setting that is already invalid by itself, because they would only
            // repeat its error.
            var invalidSettings = results.Where(result => result.Errors.Count > 0)
                .Select(result => result.Key.Name)
                .ToHashSet();
            var problems = RunnerSettings.FindProblems(plugin.Kind, resolved, dependencies)
                .Where(problem => !invalidSettings.Any(name => IsSameOrNested(name, problem.Name)))
                .ToList();
            if (dependencies.Folders is { } folders)
            {
                problems.AddRange(folders.FindProblems(connector, resolved));
            }

            if (connector is SourceConnector source
                && connector.Config.Validate(resolved).All(result => result.Errors.Count == 0))
            {
                problems.AddRange(
                    ExactlyOnce.FindProblems(source, resolved, dependencies.WorkerSettings)
                        .Where(problem => !invalidSettings.Contains(problem.Name)));
            }

            if (invalidSettings.Count == 0 && problems.Count == 0)
            {
                problems.AddRange(await RunConnectorValidationAsync(connector, resolved, cancellation));
            }

            problems.ForEach(problem => AddError(results, problem, resolved));
            var warnings = ConnectorKeys.Check(connector, resolved, dependencies.Plugins, dependencies.WorkerSettings)
                .Where(warning => !problems.Exists(error => error.Name == warning.Name));
            var redactor = new ConnectorSecrets(settings, dependencies).CreateRedactor();
            return ([.. results.Select(result => WithoutSecrets(result, settings, resolved, redactor))], [.. warnings]);
        }
        catch (ConfigException e)
        {
            throw ConnectRequests.BadRequest(e.Message, e);
        }
    }

    /// <summary>
    /// Adds a <c>warnings</c> array to a response. Kafka's responses have no such property, so it is omitted if empty.
    /// </summary>
    public static void WriteWarnings(Utf8JsonWriter json, IReadOnlyList<ConfigProblem> warnings)
    {
        if (warnings.Count == 0)
        {
            return;
        }

        json.WriteStartArray("warnings");
        foreach (var warning in warnings)
        {
            json.WriteStartObject();
            json.WriteString("name", warning.Name);
            json.WriteString("message", warning.Message);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static List<ConfigResult> ValidateEachSetting(
        Connector connector,
        Plugin plugin,
        IReadOnlyDictionary<string, string?> settings,
        WorkerDependencies dependencies)
    {
        List<ConfigResult> results =
        [
            .. ConnectorSettings.Common.Validate(settings).Select(result => WithChoices(result, plugin, dependencies)),
            .. RunnerSettings.Of(plugin.Kind).Validate(settings),
            .. StepValidation.Validate(settings, dependencies.Plugins),
            .. connector.Config.Validate(settings),
        ];
        var validatedNames = results.ConvertAll(result => result.Key.Name);
        results.AddRange(
            ValidateConverters(settings, dependencies.Plugins).ExceptBy(validatedNames, result => result.Key.Name));
        return results;
    }

    private static bool IsSameOrNested(string setting, string parent) =>
        setting == parent || setting.StartsWith($"{parent}.", StringComparison.Ordinal);

    /// <summary>
    /// Runs the connector's own validation on another thread, because it may call a server and block.
    /// </summary>
    private static async Task<IReadOnlyList<ConfigProblem>> RunConnectorValidationAsync(
        Connector connector, IReadOnlyDictionary<string, string?> settings, CancellationToken cancellation)
    {
        try
        {
            return await ServiceThreads
                .Run(() =>
                    connector.FindProblemsAsync(connector.Config.Parse(settings), cancellation).AsTask(), cancellation)
                .WaitAsync(ValidationTimeout, cancellation);
        }
        catch (TimeoutException e)
        {
            throw new RejectedException(
                Microsoft.AspNetCore.Http.StatusCodes.Status500InternalServerError,
                "Request timed out. The connector has not come back from the check of its settings.", e);
        }
    }

    private static void AddError(
        List<ConfigResult> results, ConfigProblem problem, IReadOnlyDictionary<string, string?> settings)
    {
        var index = results.FindIndex(result => result.Key.Name == problem.Name);
        if (index >= 0)
        {
            results[index] = results[index] with { Errors = [.. results[index].Errors, problem.Message] };
        }
        else
        {
            var key = new ConfigKey(problem.Name, ConfigType.String, "");
            var value = settings.GetValueOrDefault(problem.Name);
            results.Add(new ConfigResult(key, value, Errors: [problem.Message], Recommended: [], IsVisible: true));
        }
    }

    /// <summary>Adds the defaults and choices that only the worker knows, for use in forms.</summary>
    private static ConfigResult WithChoices(ConfigResult result, Plugin connector, WorkerDependencies dependencies)
    {
        var (defaultValue, choices) = result.Key.Name switch
        {
            ConnectorSettings.KeyConverter or ConnectorSettings.ValueConverter =>
                (dependencies.WorkerSettings.GetValueOrDefault(result.Key.Name), ListClassNames(PluginKind.Converter)),
            ConnectorSettings.HeaderConverter =>
                (dependencies.WorkerSettings.GetValueOrDefault(result.Key.Name),
                    ListClassNames(PluginKind.HeaderConverter)),
            ConnectorSettings.PluginVersion => (connector.Version, [connector.Version]),
            _ => (result.Key.Default, result.Recommended),
        };
        return result with
        {
            Key = result.Key with { Default = defaultValue },
            Value = result.Value ?? defaultValue,
            Recommended = choices,
        };

        IReadOnlyList<string> ListClassNames(PluginKind kind) =>
            [
                .. dependencies.Plugins.All.Where(plugin => plugin.Kind == kind)
                    .Select(plugin => plugin.ClassName)
                    .Order(StringComparer.Ordinal),
            ];
    }

    /// <summary>Validates the settings of the converters that the connector names.</summary>
    private static IEnumerable<ConfigResult> ValidateConverters(
        IReadOnlyDictionary<string, string?> settings, PluginCatalog plugins)
    {
        return ValidateConverter(ConnectorSettings.KeyConverter, PluginKind.Converter)
            .Concat(ValidateConverter(ConnectorSettings.ValueConverter, PluginKind.Converter))
            .Concat(ValidateConverter(ConnectorSettings.HeaderConverter, PluginKind.HeaderConverter));

        IReadOnlyList<ConfigResult> ValidateConverter(string name, PluginKind kind)
        {
            if (settings.GetValueOrDefault(name) is not { } className)
            {
                return [];
            }

            try
            {
                var version = settings.GetValueOrDefault($"{name}.{ConnectorSettings.PluginVersionSuffix}");
                var plugin = plugins.Find(kind, className, version);
                return plugin is null ? [] : ValidateUnder($"{name}.", GetConfigDefinition(plugin), settings);
            }
            catch (ConfigException)
            {
                // The converter cannot be created. RunnerSettings.FindProblems reports that on the class setting.
                return [];
            }
        }
    }

    /// <summary>
    /// Validates a plug-in's settings under their full names, so that errors name them as the user wrote them.
    /// </summary>
    public static IReadOnlyList<ConfigResult> ValidateUnder(
        string prefix, IEnumerable<ConfigKey> keys, IReadOnlyDictionary<string, string?> settings)
    {
        // Drop the callbacks that depend on other settings: they look these up by their names without the prefix.
        ConfigDefinition prefixedDefinition =
        [
            .. keys.DistinctBy(key => key.Name).Select(
                key => key with
                {
                    Name = prefix + key.Name,
                    DisplayName = key.DisplayName ?? key.Name,
                    Recommend = null,
                    IsVisible = null,
                })
        ];
        return prefixedDefinition.Validate(settings);
    }

    public static ConfigDefinition GetConfigDefinition(Plugin plugin) => plugin.Create<object>() switch
    {
        Connector connector => connector.Config,
        Converter converter => converter.Config,
        HeaderConverter converter => converter.Config,
        Transform transform => transform.Config,
        Predicate predicate => predicate.Config,
        var other => throw new InvalidOperationException($"{other.GetType()} is no plug-in."),
    };

    /// <summary>Shows a setting as the user gave it, and not the secret that it refers to.</summary>
    private static ConfigResult WithoutSecrets(
        ConfigResult result,
        IReadOnlyDictionary<string, string?> settings,
        IReadOnlyDictionary<string, string?> resolved,
        Redactor redactor)
    {
        var secrets = resolved.Where(pair => !string.IsNullOrEmpty(pair.Value) && settings[pair.Key] != pair.Value)
            .ToList();
        var value = result.Value;
        if (secrets.Count > 0)
        {
            value = settings.GetValueOrDefault(result.Key.Name) ?? value;
        }

        return result with { Value = value, Errors = [.. result.Errors.Select(RedactError)] };

        string RedactError(string error)
        {
            foreach (var (name, secret) in secrets)
            {
                error = error.Replace(secret!, settings[name], StringComparison.Ordinal);
            }

            return redactor.HideKnown(error);
        }
    }
}
