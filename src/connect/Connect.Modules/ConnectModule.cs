using System.Reflection;
using Milena.Connect.Runtime;
using Milena.Data.Modules;
using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Connect.Modules;

/// <summary>The role <c>connect</c>. It needs <see cref="SchemasModule"/>.</summary>
/// <param name="connectors">
/// The built-in connectors: <c>Files</c> is the assembly <c>Milena.Connectors.Files</c>.
/// </param>
public sealed class ConnectModule(params string[] connectors) : NodeModule
{
    private const string PluginPathKey = "milena.connect.plugin-path";

    /// <summary>Takes only <c>true</c>, which confines connectors also where nothing else does.</summary>
    private const string StrictFilesKey = "milena.connect.files.strict";

    private static readonly SettingSection WorkerSection = new("connect");

    public static ServicePort Port { get; } = new("connect", "connectors", 8083, "connectors are managed over HTTP")
    {
        Rights = PortRights.Service,
    };

    public override IReadOnlyList<ServicePort> Ports => [Port];

    public override IReadOnlyList<string> Keys =>
        [PluginPathKey, AllowedFolders.FoldersKey, StrictFilesKey, .. HubSettings.Keys];

    public override IEnumerable<(string Alias, string Key)> Aliases => [("plugin.path", PluginPathKey)];

    public override IReadOnlyList<SettingSection> Sections => [WorkerSection];

    public override IReadOnlyList<string> Meters => [ConnectMetrics.Name];

    /// <summary>The folder of confined connectors, unless the settings list others.</summary>
    public static string GetDefaultFolder(NodeConfiguration node) => Path.Combine(node.FirstDirectory, "files");

    /// <summary>
    /// Loads the assemblies on demand, so that a node without connectors keeps none of them in memory.
    /// </summary>
    public IEnumerable<Assembly> LoadBuiltIn() =>
        connectors.Select(connector => Assembly.Load($"Milena.Connectors.{connector}"));

    public override object ReadSettings(GivenSettings given)
    {
        given.CheckKeys(WorkerSection, key => ConnectOptions.CheckKey($"{WorkerSection.Name}.", key));
        var folders = SettingValues.Paths(given.Own.GetValueOrDefault(PluginPathKey, ""));
        var workerSettings = given.Section(WorkerSection)
            .ToDictionary(setting => setting.Key, string? (setting) => setting.Value);
        if (workerSettings.Count > 0)
        {
            CheckWorkerSettings(workerSettings);
        }

        if (folders.Count == 0)
        {
            var firstDataDirectory = SettingValues.Paths(given.DataDirectory)[0];
            folders = [Path.Combine(firstDataDirectory, "plugins")];
        }

        if (!given.Own.Flag(StrictFilesKey, @default: true))
        {
            throw new StartupException(
                $"{StrictFilesKey} cannot be false. List the folders of all connectors in {AllowedFolders.FoldersKey}, "
                    + "and remove the setting.");
        }

        return new ConnectSettings(workerSettings, folders, HubSettings.Read(given.Own))
        {
            FileFolders = SettingValues.Paths(given.Own.GetValueOrDefault(AllowedFolders.FoldersKey, "")),
            IsAlwaysConfined = given.Own.ContainsKey(StrictFilesKey),
        };
    }

    public override IEnumerable<string> StateTopics(NodeConfiguration configuration)
    {
        var settings = configuration.SettingsOf<ConnectSettings>();
        string[] hubTopics = settings.Hub.Key is null ? [] : [HubOptions.ListTopic, HubOptions.FilesTopic];
        return [.. settings.StateTopics, .. hubTopics];
    }

    public override void AddTo(NodeContext node)
    {
        var settings = node.Configuration.SettingsOf<ConnectSettings>();
        var service = node.Add(new ConnectService(node, settings, LoadBuiltIn(), node.Get<SchemasService>()));
        if (node.Configuration.AddressOf(Port) is null)
        {
            return;
        }

        var hasOwnNames = settings.Worker.Keys.Any(key => key.EndsWith(".storage.topic", StringComparison.Ordinal));
        if (node.OwnBroker is null || hasOwnNames)
        {
            node.Add(new ServiceTopicMonitor(node, service.Name, () => settings.StateTopics));
        }
    }

    private static void CheckWorkerSettings(Dictionary<string, string?> settings)
    {
        try
        {
            _ = ConnectOptions.Of(settings);
        }
        catch (Api.ConfigException e)
        {
            throw new StartupException($"A setting in the section '{WorkerSection.Name}' is wrong. {e.Message}");
        }
    }
}

/// <param name="Worker">The worker settings, under the names that Kafka Connect uses.</param>
/// <param name="PluginPath">The folders with plug-ins, at least one.</param>
public sealed record ConnectSettings(
    IReadOnlyDictionary<string, string?> Worker, IReadOnlyList<string> PluginPath, HubSettings Hub)
{
    internal IReadOnlyList<string> FileFolders { get; init; } = [];

    internal bool IsAlwaysConfined { get; init; }

    /// <summary>
    /// The config, offset and status topics, in that order. Without worker settings only constants are read, which
    /// avoids loading the Connect runtime assembly.
    /// </summary>
    internal IReadOnlyList<string> StateTopics => Worker.Count == 0
        ? [ConnectOptions.DefaultConfigTopic, ConnectOptions.DefaultOffsetTopic, ConnectOptions.DefaultStatusTopic]
        : ReadStateTopics();

    /// <returns>Null if only this machine reaches the node, and it has neither logins nor folder settings.</returns>
    internal AllowedFolders? CreateAllowedFolders(NodeConfiguration node, bool hasLogins)
    {
        if (FileFolders.Count > 0)
        {
            return new AllowedFolders(FileFolders);
        }

        // Any open port counts, because SQL, the console and a write to the config topic create connectors too.
        var isConfined = hasLogins || node.AllowOpenListeners || IsAlwaysConfined;
        return isConfined ? new AllowedFolders([ConnectModule.GetDefaultFolder(node)]) : null;
    }

    private string[] ReadStateTopics()
    {
        var options = ConnectOptions.Of(Worker);
        return [options.ConfigTopic, options.OffsetTopic, options.StatusTopic];
    }
}
