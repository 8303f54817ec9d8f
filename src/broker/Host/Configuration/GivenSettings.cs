using Akka.Configuration;
using Milena.Host.Modules;
using Milena.Settings;

namespace Milena.Host.Configuration;

/// <summary>
/// The raw settings from the file, the environment and the command line, grouped by the component that reads them.
/// Each of these sources overrides the previous one.
/// </summary>
public sealed class GivenSettings
{
    private readonly SettingNames _names;
    private readonly Dictionary<string, Dictionary<string, string>> _sections;
    private readonly List<KeyValuePair<string, string>> _akka = [];
    private readonly Dictionary<string, ServiceAddress> _addresses = [];

    /// <summary>For each section key that came from the environment, the variable's name and value.</summary>
    private readonly Dictionary<(string Section, string Key), KeyValuePair<string, string>> _variables = [];

    /// <summary>The environment variables that the configuration file refers to in substitutions.</summary>
    private readonly HashSet<string> _substitutedVariables = [];

    /// <exception cref="StartupException">The file cannot be used, or a key is unknown.</exception>
    internal GivenSettings(CommandLine commandLine, IEnumerable<KeyValuePair<string, string>> environment)
    {
        _names = new SettingNames(commandLine.Modules);
        _sections = _names.Sections.ToDictionary(section => section.Name, _ => new Dictionary<string, string>());
        File = commandLine.ConfigFile is { } path
            ? ConfigurationFile.Read(path, commandLine.ConfigText, _names, FindVariable)
            : ConfigurationFile.None;
        Warnings = [.. File.Warnings];
        AddSettings(File.Settings);
        var unrecognizedVariables = AddEnvironmentVariables(environment);
        AddSettings(commandLine.Settings);
        WarnOfUnknownVariables(unrecognizedVariables);

        string? FindVariable(string name)
        {
            _substitutedVariables.Add(name);
            return environment.FirstOrDefault(variable => variable.Key == name).Value;
        }
    }

    /// <summary>The settings of the host and its modules, by their full names.</summary>
    public Dictionary<string, string> Own { get; } = [];

    /// <summary>A warning for each setting that has no effect. The node logs them.</summary>
    public List<string> Warnings { get; }

    /// <summary>The value of <c>--data</c>: directories, with commas in between.</summary>
    public string DataDirectory => Own.GetValueOrDefault(NodeKeys.Data) ?? KafkaLogDirs ?? "data";

    public bool HasBroker { get; internal set; }

    internal string? KafkaLogDirs => Kafka.GetValueOrDefault("log.dirs") ?? Kafka.GetValueOrDefault("log.dir");

    internal Dictionary<string, string> Kafka { get; } = [];

    internal ConfigurationFile File { get; }

    internal Config Akka => ConfigurationFactory
        .ParseString(
            string.Join('\n', _akka.Select(setting => $"{setting.Key} = \"{setting.Value.Replace("\"", "\\\"")}\"")))
        .WithFallback(File.OfAkka);

    /// <summary>The ports that are switched on, by their keys.</summary>
    internal IReadOnlyDictionary<string, ServiceAddress> Addresses => _addresses;

    public IReadOnlyDictionary<string, string> Section(SettingSection section) => _sections[section.Name];

    /// <summary>Adds the warnings about a section's keys.</summary>
    /// <param name="check">Takes a full key, as for <c>--set</c>. Returns a warning, or null for a valid key.</param>
    public void CheckKeys(SettingSection section, Func<string, string?> check)
    {
        foreach (var key in Section(section).Keys.Order(StringComparer.Ordinal))
        {
            var (variable, value) = _variables.GetValueOrDefault((section.Name, key));
            if (variable is not null && HasOtherPurpose(variable, value))
            {
                continue;
            }

            var fullKey = section.KeepsPrefix ? key : section.Prefix + key;
            if (check(fullKey) is { } warning)
            {
                Warnings.Add(variable is null ? warning : $"{variable}: {warning}");
            }
        }
    }

    /// <returns>Null if the port is switched off.</returns>
    public ServiceAddress? AddressOf(ServicePort port) => _addresses.GetValueOrDefault(port.Key);

    /// <exception cref="StartupException">A value is not a valid address.</exception>
    internal void ChooseAddresses(IEnumerable<ServicePort> ports)
    {
        foreach (var port in ports)
        {
            if (ResolveAddress(port) is not { } address)
            {
                continue;
            }

            // A service is normally skipped if its default port is in use. A node without a broker exists only for its
            // services, so treat the address as explicit, which makes a port conflict fail the startup.
            if (!HasBroker && port.IsHttp)
            {
                address = address with { IsDefault = false };
            }

            _addresses[port.Key] = address;
        }
    }

    /// <exception cref="StartupException">A key for the broker is unknown.</exception>
    internal void CheckKafkaKeys()
    {
        if (Kafka.Keys.FirstOrDefault(key => SettingTable.Broker.Find(key) is null) is { } unknown)
        {
            throw new StartupException(_names.DescribeUnknown(unknown));
        }
    }

    private ServiceAddress? ResolveAddress(ServicePort port)
    {
        if (port.ChooseAddress is { } choose)
        {
            return choose(this);
        }

        return ServiceAddress.Parse(Own.GetValueOrDefault(port.Setting), port.Setting, port.DefaultAddress);
    }

    private void WarnOfUnknownVariables(List<string> variables)
    {
        foreach (var variable in variables.Order(StringComparer.Ordinal))
        {
            if (!IsVariableReferenced(variable) && UnknownVariables.Check(variable, _names) is { } warning)
            {
                Warnings.Add(warning);
            }
        }
    }

    /// <summary>Whether a variable has the prefix of a section without being meant as one of its settings.</summary>
    private bool HasOtherPurpose(string variable, string value) =>
        UnknownVariables.IsServiceLink(variable, value) || IsVariableReferenced(variable);

    private void AddSettings(IEnumerable<KeyValuePair<string, string>> settings)
    {
        foreach (var (key, value) in settings)
        {
            if (_names.FindNodeKey(key) is { } nodeKey)
            {
                AddNodeSetting(nodeKey, value);
            }
            else if (key.StartsWith("akka.", StringComparison.Ordinal))
            {
                _akka.Add(new(key, value));
            }
            else if (_names.FindSection(key) is { } section)
            {
                var sectionKey = section.KeepsPrefix ? key : key[section.Prefix.Length..];
                _sections[section.Name][sectionKey] = value;
            }
            else
            {
                Kafka[key] = value;
            }
        }
    }

    /// <returns>The variables that name no setting.</returns>
    private List<string> AddEnvironmentVariables(IEnumerable<KeyValuePair<string, string>> environment)
    {
        List<string> unrecognized = [];
        foreach (var (variable, value) in environment)
        {
            if (SettingNames.ToKafkaSettingName(variable) is { } key && SettingTable.Broker.Find(key) is not null)
            {
                Kafka[key] = value;
            }
            else if (_names.FindNodeKeyForVariable(variable) is { } nodeKey)
            {
                AddNodeSetting(nodeKey, value);
            }
            else if (_names.Sections.FirstOrDefault(
                section =>
                    variable.StartsWith(section.VariablePrefix, StringComparison.Ordinal)) is { } matchingSection)
            {
                var name = SettingNames.ToSettingName(variable[matchingSection.VariablePrefix.Length..]);
                _sections[matchingSection.Name][name] = value;
                _variables[(matchingSection.Name, name)] = new(variable, value);
            }
            else if (!UnknownVariables.IsServiceLink(variable, value))
            {
                unrecognized.Add(variable);
            }
        }

        return unrecognized;
    }

    /// <summary>
    /// Whether a variable is used by a HOCON substitution, or by a config provider reference like <c>${env:NAME}</c>.
    /// </summary>
    private bool IsVariableReferenced(string variable) => _substitutedVariables.Contains(variable)
        || Kafka.Values.Concat(Own.Values).Any(value => value.Contains($":{variable}}}", StringComparison.Ordinal));

    private void AddNodeSetting(string key, string value)
    {
        // These two can change at run time, so they are kept with the broker's settings.
        var settings = key is NodeKeys.DiskReserve or NodeKeys.AcceptableLoss ? Kafka : Own;
        settings[key] = value;
    }
}
