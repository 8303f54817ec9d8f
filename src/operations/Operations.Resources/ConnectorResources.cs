using System.Text.Json.Nodes;
using Milena.Operations.Connectors;
using Milena.Operations.Services;

namespace Milena.Operations.Resources;

/// <summary>Exports connectors, and plans the changes that make their settings and states match a file.</summary>
internal sealed class ConnectorResources
{
    private const string Kind = "connector";
    private const string ClassSetting = "connector.class";
    private const string Running = "RUNNING";

    /// <summary>What a worker shows in place of a secret to a user who may not change it.</summary>
    private const string Masked = "[hidden]";

    private readonly ConnectorAdministration _worker;
    private readonly JsonService _service;
    private SecretSettings? _secretSettings;

    public ConnectorResources(ResourceServers servers)
    {
        var http = servers.Worker();
        _worker = new(http, http.BaseAddress!);
        _service = new(http, http.BaseAddress!, "The worker for connectors", "application/json");
    }

    public async Task<IReadOnlyList<ConnectorResource>> ExportAsync(Secrets secrets, CancellationToken cancellation)
    {
        var all = new List<ConnectorResource>();
        foreach (var (name, (state, settings)) in await ReadConnectorsAsync(cancellation))
        {
            var secretNames = await FindSecretSettingsAsync(settings, secrets, cancellation);
            var exportedState = state == Running ? null : state;
            var exportedSettings = settings.ToDictionary(
                setting => setting.Key,
                setting => secretNames.Contains(setting.Key) ? Given.Withheld : new Given(setting.Value));
            all.Add(new(name, exportedState, exportedSettings));
        }

        return all;
    }

    public async Task PlanAsync(
        IReadOnlyList<ConnectorResource> wanted, ResourcePlan plan, CancellationToken cancellation)
    {
        var existing = await ReadConnectorsAsync(cancellation);
        foreach (var connector in wanted)
        {
            var name = connector.Name;
            if (!existing.TryGetValue(name, out var before))
            {
                await PlanSettingsAsync(connector, before: null, plan, cancellation);
                new ConnectorTopics(connector, before: []).AddTo(plan.UsedTopics, active: []);
                continue;
            }

            await PlanSettingsAsync(connector, before.Settings, plan, cancellation);
            if (connector.State is { } state && state != before.State)
            {
                plan.Add(new(
                    ChangeAction.Update,
                    Kind,
                    name,
                    [$"state: {before.State.ToLowerInvariant()} -> {state.ToLowerInvariant()}"],
                    stop => state switch
                    {
                        Running => _worker.ResumeAsync(name, stop),
                        "PAUSED" => _worker.PauseAsync(name, stop),
                        _ => _worker.StopAsync(name, stop),
                    }));
            }

            var active = await FindActiveTopicsAsync(name, cancellation);
            new ConnectorTopics(connector, before.Settings).AddTo(plan.UsedTopics, active);
        }

        foreach (var name in existing.Keys.Except(wanted.Select(connector => connector.Name)))
        {
            plan.Delete(
                Kind, name, "Its settings are deleted. Its offsets stay.", stop => _worker.DeleteAsync(name, stop));
        }
    }

    /// <param name="before">The connector's current settings; null for a new connector.</param>
    private async Task PlanSettingsAsync(
        ConnectorResource connector,
        Dictionary<string, string>? before,
        ResourcePlan plan,
        CancellationToken cancellation)
    {
        var name = connector.Name;
        var old = before ?? [];
        var after = old.Where(
            pair => connector.Settings.ContainsKey(pair.Key)
                || !plan.TryPrune($"setting {pair.Key} of the connector '{name}'"))
            .ToDictionary();
        var earlierErrorCount = plan.Errors.Count;
        foreach (var (key, value) in connector.Settings)
        {
            if (plan.CheckValueAvailable(
                connector, $"setting {key} of the connector '{name}'", value, old.ContainsKey(key)))
            {
                after[key] = value.Text!;
            }
        }

        var changed = after.Keys.Union(old.Keys)
            .Where(key => after.GetValueOrDefault(key) != old.GetValueOrDefault(key))
            .ToList();
        if (changed.Count == 0 || plan.Errors.Count > earlierErrorCount)
        {
            return;
        }

        var secretNames = await FindSecretSettingsAsync(after, plan.Secrets, cancellation);
        secretNames.UnionWith(await FindSecretSettingsAsync(old, plan.Secrets, cancellation));
        secretNames.UnionWith(
            connector.Settings.Where(setting => setting.Value.Source is not null).Select(setting => setting.Key));
        var settings = after.ToDictionary(pair => pair.Key, string? (pair) => pair.Value);
        settings["name"] = name;
        if (old.ContainsValue(Masked))
        {
            Reject("The worker hides its secrets from this user, who may not change it.");
        }
        else
        {
            foreach (var problem in await ValidateSettingsAsync(settings, plan, cancellation))
            {
                Reject(problem);
            }
        }

        var details = changed.ConvertAll(DescribeChange);
        if (before is null)
        {
            plan.Add(
                new(ChangeAction.Create, Kind, name, details, stop => CreateConnectorAsync(connector, settings, stop)));
        }
        else
        {
            plan.Add(new(ChangeAction.Update, Kind, name, details, stop => _worker.ChangeAsync(name, settings, stop)));
        }

        void Reject(string problem) => plan.Reject(connector, $"The connector '{name}': {problem}");

        string DescribeChange(string key)
        {
            var from = old.ContainsKey(key) ? $"{FormatValue(old, key)} -> " : "";
            return $"{key}: {from}{FormatValue(after, key)}";
        }

        string FormatValue(Dictionary<string, string> values, string key)
        {
            if (!values.TryGetValue(key, out var value))
            {
                return "(default)";
            }

            return secretNames.Contains(key) ? Secrets.Hidden : Secrets.Quoted(value);
        }
    }

    /// <summary>
    /// Creates the connector directly in its target state, so that a paused one processes no records.
    /// </summary>
    private Task<JsonNode?> CreateConnectorAsync(
        ConnectorResource connector, Dictionary<string, string?> settings, CancellationToken cancellation)
    {
        var body = new JsonObject
        {
            ["name"] = connector.Name,
            ["config"] = new JsonObject(
                settings.Select(setting => KeyValuePair.Create(setting.Key, (JsonNode?)setting.Value))),
        };
        if (connector.State is not (null or Running))
        {
            body["initial_state"] = connector.State;
        }

        return _service.SendAsync(HttpMethod.Post, "connectors", body, cancellation);
    }

    /// <returns>The errors. The worker's warnings become notes of the plan.</returns>
    private async Task<IEnumerable<string>> ValidateSettingsAsync(
        Dictionary<string, string?> settings, ResourcePlan plan, CancellationToken cancellation)
    {
        if (settings.GetValueOrDefault(ClassSetting) is not { Length: > 0 } plugin)
        {
            return [$"The setting {ClassSetting} is missing."];
        }

        try
        {
            var form = await _worker.CheckAsync(plugin, settings, cancellation);
            foreach (var warning in form.Warnings)
            {
                plan.AddNote(plan.Secrets.Hide($"The connector '{settings["name"]}': {warning}"));
            }

            return form.Fields.SelectMany(field => field.Errors.Select(error => $"{field.Name}: {error}"));
        }
        catch (ServiceException e)
        {
            return [e.Message];
        }
    }

    /// <returns>Null if the worker does not report topics, as with <c>topic.tracking.enable=false</c>.</returns>
    private async Task<IReadOnlyList<string>?> FindActiveTopicsAsync(string name, CancellationToken cancellation)
    {
        try
        {
            return await _worker.ListTopicsAsync(name, cancellation);
        }
        catch (ServiceException e) when (e.Code == 403)
        {
            return null;
        }
    }

    /// <summary>
    /// The connectors by name, with the state that their user has asked for, and their settings without <c>name</c>.
    /// </summary>
    private async Task<Dictionary<string, (string State, Dictionary<string, string> Settings)>> ReadConnectorsAsync(
        CancellationToken cancellation)
    {
        // Use two requests. A combined request for info and status omits connectors that have no status yet.
        var all = await _service.GetAsync("connectors?expand=info", cancellation) as JsonObject ?? [];
        var states = (await _worker.ListAsync(cancellation))
            .ToDictionary(status => status.Name, status => status.State.Name);
        var connectors = new Dictionary<string, (string State, Dictionary<string, string> Settings)>();
        foreach (var (name, listing) in all.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            var state = states.GetValueOrDefault(name) is "PAUSED" or "STOPPED" ? states[name] : Running;
            var config = listing?["info"]?["config"] as JsonObject ?? [];
            var settings = config
                .Where(setting => setting is { Key: not "name", Value: not null })
                .OrderBy(setting => setting.Key != ClassSetting)
                .ThenBy(setting => setting.Key, StringComparer.Ordinal)
                .ToDictionary(setting => setting.Key, setting => setting.Value!.ToString());
            connectors.Add(name, (state, settings));
        }

        return connectors;
    }

    /// <summary>
    /// The names of the settings that hold secrets. Their values are added to <paramref name="secrets"/>.
    /// </summary>
    private async Task<HashSet<string>> FindSecretSettingsAsync(
        Dictionary<string, string> settings, Secrets secrets, CancellationToken cancellation)
    {
        _secretSettings ??= _worker.CreateSecretSettings();
        var declared = await _secretSettings.FindDeclaredAsync(settings!, cancellation);
        var secretNames = new HashSet<string>();
        foreach (var (name, value) in settings)
        {
            // Without the plug-in's definitions, any setting but the class may be a password.
            var mayBePassword = declared?.Contains(name) ?? name != ClassSetting;
            if (value != Masked && !Secrets.IsSecret(name, value, mayBePassword))
            {
                continue;
            }

            secretNames.Add(name);
            if (declared is not null || Secrets.IsSecret(name, value))
            {
                secrets.Add(value);
            }
        }

        return secretNames;
    }
}
