using System.Collections.ObjectModel;
using Microsoft.Extensions.Logging;

namespace Milena.Connect.Runtime;

/// <summary>How a worker works. Names in parentheses are those of Kafka's settings.</summary>
public sealed record ConnectOptions
{
    /// <summary>The options that a worker's settings in Kafka's words stand for, as in <c>connect-distributed.properties</c>.</summary>
    public static ConnectOptions Of(IReadOnlyDictionary<string, string?> settings)
    {
        var options = new ConnectOptions();
        // A converter that is named comes without the settings of the one that it replaces.
        var defaults = options.Settings.Where(one => !settings.Keys.Any(given => one.Key.StartsWith($"{given}.", StringComparison.Ordinal)));
        return options with
        {
            Group = settings.GetValueOrDefault("group.id") ?? options.Group,
            ConfigTopic = settings.GetValueOrDefault("config.storage.topic") ?? options.ConfigTopic,
            OffsetTopic = settings.GetValueOrDefault("offset.storage.topic") ?? options.OffsetTopic,
            StatusTopic = settings.GetValueOrDefault("status.storage.topic") ?? options.StatusTopic,
            Settings = defaults.Concat(settings).GroupBy(one => one.Key).ToDictionary(one => one.Key, one => one.Last().Value),
        };
    }

    /// <summary>The workers that share connectors (<c>group.id</c>).</summary>
    public string Group { get; init; } = "connect-cluster";

    /// <summary>(<c>config.storage.topic</c>)</summary>
    public string ConfigTopic { get; init; } = "connect-configs";

    /// <summary>(<c>offset.storage.topic</c>)</summary>
    public string OffsetTopic { get; init; } = "connect-offsets";

    /// <summary>(<c>status.storage.topic</c>)</summary>
    public string StatusTopic { get; init; } = "connect-status";

    /// <summary>How long a REST request waits while the worker starts, or for another worker.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(90);

    /// <summary>The first pause before a failed connector or task begins anew. It doubles up to <see cref="MaxRestartPause"/>.</summary>
    public TimeSpan MinRestartPause { get; init; } = TimeSpan.FromSeconds(10);

    public TimeSpan MaxRestartPause { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How often a worker looks whether secrets of its connectors have changed.</summary>
    public TimeSpan LookAtSecretsEvery { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Defaults for connectors, by Kafka's names: <c>key.converter</c>, <c>offset.flush.interval.ms</c>.</summary>
    public IReadOnlyDictionary<string, string?> Settings { get; init; } = new ReadOnlyDictionary<string, string?>(new Dictionary<string, string?>
    {
        ["key.converter"] = "org.apache.kafka.connect.json.JsonConverter",
        ["key.converter.schemas.enable"] = "false",
        ["value.converter"] = "org.apache.kafka.connect.json.JsonConverter",
        ["value.converter.schemas.enable"] = "false",
        ["header.converter"] = "org.apache.kafka.connect.storage.SimpleHeaderConverter",
    });

    /// <summary>What is logged until <c>/admin/loggers</c> changes it; null for all that the logs take.</summary>
    public LogLevel? LogLevel { get; init; }

    /// <summary>Besides the plug-ins that every worker has. Asked for when the first request or connector needs them.</summary>
    public IEnumerable<System.Reflection.Assembly> Plugins { get; init; } = [];

    /// <summary>Folders with further plug-ins, or of such folders (<c>plugin.path</c>). They are looked at while the worker runs, and need not exist yet.</summary>
    public IReadOnlyList<string> PluginPath { get; init; } = [];

    /// <summary>Lists packages with plug-ins for <c>/connector-packages</c>: those that are here, and where the argument is true those of package feeds too. Null where the host has no such list.</summary>
    public Func<bool, CancellationToken, Task<ConnectorPackages>>? FindPackages { get; init; }
}
