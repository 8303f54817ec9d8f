using Akka.Configuration;
using Milena.Host.Modules;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>The texts that file, environment and command line give, laid over each other in that order, and sorted by their readers.</summary>
public sealed class GivenSettings
{
    private readonly SettingNames _names;
    private readonly Dictionary<string, Dictionary<string, string>> _sections;
    private readonly List<KeyValuePair<string, string>> _akka = [];
    private readonly Dictionary<string, ServiceAddress> _addresses = [];

    /// <exception cref="StartupException">The file cannot be used, or a key is unknown.</exception>
    internal GivenSettings(CommandLine commandLine, IEnumerable<KeyValuePair<string, string>> environment)
    {
        _names = new SettingNames(commandLine.Modules);
        _sections = _names.Sections.ToDictionary(section => section.Name, _ => new Dictionary<string, string>());
        File = commandLine.ConfigFile is { } path ? ConfigurationFile.Read(path, _names) : ConfigurationFile.None;
        Warnings = [.. File.Unknown];
        Take(File.Settings);
        TakeVariables(environment);
        Take(commandLine.Settings);
    }

    /// <summary>The settings of the host and its modules, by their full names.</summary>
    public Dictionary<string, string> Own { get; } = [];

    /// <summary>A sentence for each setting that has no effect. The node logs them.</summary>
    public List<string> Warnings { get; }

    /// <summary>The value of <c>--data</c>: directories, with commas in between.</summary>
    public string DataDirectory => Own.GetValueOrDefault(NodeKeys.Data) ?? KafkaLogDirs ?? "data";

    public bool HasBroker { get; internal set; }

    internal string? KafkaLogDirs => Kafka.GetValueOrDefault("log.dirs") ?? Kafka.GetValueOrDefault("log.dir");

    internal Dictionary<string, string> Kafka { get; } = [];

    internal ConfigurationFile File { get; }

    internal Config Akka => ConfigurationFactory
        .ParseString(string.Join('\n', _akka.Select(setting => $"{setting.Key} = \"{setting.Value.Replace("\"", "\\\"")}\"")))
        .WithFallback(File.Hocon);

    /// <summary>The ports that are switched on, by their keys.</summary>
    internal IReadOnlyDictionary<string, ServiceAddress> Addresses => _addresses;

    public IReadOnlyDictionary<string, string> Section(SettingSection section) => _sections[section.Name];

    /// <returns>Null if the port is switched off.</returns>
    public ServiceAddress? AddressOf(ServicePort port) => _addresses.GetValueOrDefault(port.Key);

    /// <exception cref="StartupException">A value is no address.</exception>
    internal void ChooseAddresses(IEnumerable<ServicePort> ports)
    {
        foreach (var port in ports)
        {
            var address = port.ChooseAddress is { } choose
                ? choose(this)
                : ServiceAddress.Parse(Own.GetValueOrDefault(port.Setting), port.Setting, port.DefaultAddress);
            if (address is not null)
            {
                // A node without a broker is there for its services alone, so it does not go on without one.
                _addresses[port.Key] = HasBroker || !port.IsHttp ? address : address with { IsDefault = false };
            }
        }
    }

    private void Take(IEnumerable<KeyValuePair<string, string>> settings)
    {
        foreach (var (key, value) in settings)
        {
            if (_names.OwnKeyOf(key) is { } own)
            {
                TakeOwn(own, value);
            }
            else if (key.StartsWith("akka.", StringComparison.Ordinal))
            {
                _akka.Add(new(key, value));
            }
            else if (_names.SectionOf(key) is { } section)
            {
                _sections[section.Name][section.KeepsPrefix ? key : key[section.Prefix.Length..]] = value;
            }
            else
            {
                Kafka[key] = value;
            }
        }
    }

    private void TakeVariables(IEnumerable<KeyValuePair<string, string>> environment)
    {
        foreach (var (variable, value) in environment)
        {
            if (SettingNames.KafkaSettingOf(variable) is { } key && SettingTable.Broker.Find(key) is not null)
            {
                Kafka[key] = value;
            }
            else if (_names.OwnKeyOfVariable(variable) is { } own)
            {
                TakeOwn(own, value);
            }
            else if (_names.Sections.FirstOrDefault(section => variable.StartsWith(section.VariablePrefix, StringComparison.Ordinal)) is { } found)
            {
                _sections[found.Name][SettingNames.NameOf(variable[found.VariablePrefix.Length..])] = value;
            }
        }
    }

    private void TakeOwn(string key, string value) => (key == NodeKeys.DiskReserve ? Kafka : Own)[key] = value;
}
