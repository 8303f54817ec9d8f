using Milena.Host.Modules;

namespace Milena.Host.Configuration;

/// <summary>
/// The parsed arguments of <c>milena start</c>. Options become settings, keyed by HOCON path or Kafka key, in order.
/// </summary>
/// <param name="Modules">The modules of the node to start.</param>
public sealed record CommandLine(
    IReadOnlyList<NodeModule> Modules,
    string? ConfigFile,
    IReadOnlyList<KeyValuePair<string, string>> Settings,
    bool WantsHelp)
{
    private static readonly Dictionary<string, string> SettingKeysByOption = new()
    {
        ["--data"] = NodeKeys.Data,
        ["--listen"] = NodeKeys.Listen,
        ["--cluster-listen"] = NodeKeys.ClusterListen,
        ["--node-id"] = NodeKeys.NodeId,
        ["--join"] = NodeKeys.Join,
        ["--quorum-listen"] = NodeKeys.QuorumListen,
        ["--metrics-listen"] = NodeKeys.MetricsListen,
        ["--roles"] = NodeKeys.Roles,
        ["--bootstrap-server"] = NodeKeys.BootstrapServers,
        ["--client-config"] = NodeKeys.ClientConfig,
        ["--add-scram"] = NodeKeys.AddScram,
        ["--release-version"] = NodeKeys.ReleaseVersion,
        ["--feature"] = NodeKeys.Features,
    };

    /// <summary>The text of <see cref="ConfigFile"/>; null to read the file.</summary>
    internal string? ConfigText { get; init; }

    public static string HelpFor(IReadOnlyList<NodeModule> modules) => $"""
        milena: one program that is a Kafka-compatible cluster node

        usage: milena [start] [options]

          --config FILE               read settings from a HOCON file (config/node.conf shows them), or
                                      from a Kafka broker's own file, whose name ends in .properties
          --data DIR                  where the logs are kept            (default: data)
          --listen HOST:PORT          where Kafka clients connect        (default: 127.0.0.1:9092)
          --cluster-listen HOST:PORT  where other nodes connect          (default: 127.0.0.1:4053)
          --node-id N                 this node's id in the cluster      (default: 1); auto: the cluster gives it one
          --join HOST:PORT,...        the nodes to meet, by their --cluster-listen; the same list on each of them
          --quorum-listen HOST:PORT   where the metadata quorum talks    (default: one port above --cluster-listen)
          --metrics-listen HOST:PORT  where metrics, health and draining are served over HTTP, usually port 9404 (default: off){FormatPortOptions(modules)}
          --roles ROLE,...            what the node serves: {string.Join(", ", NodeRoles.Of(modules))} (default: all of them)
          --bootstrap-server HOST:PORT,...
                                      for --roles without broker: the cluster to work on, Milena or any Kafka
          --client-config FILE        the properties of a Kafka client for that cluster: authentication, TLS, and the URLs of its services
          --add-scram USER            the first user of a cluster without any: SCRAM-SHA-512=[name=admin,password=SECRET];
                                      the variable MILENA_ADD_SCRAM keeps the password out of lists of processes
          --release-version VERSION   a new cluster takes the feature levels of this Kafka release, such as 4.1 (default: the latest)
          --feature NAME=LEVEL        a new cluster takes this level of one feature, such as share.version=0; can be repeated
          --set KEY=VALUE             any setting: a Kafka broker setting, or a path that begins with {FormatSectionPrefixes(modules)} or milena.
          --version                   which version this is
          --help                      this text
        """;

    /// <exception cref="StartupException">
    /// The arguments are not understood; the message says which, in one line.
    /// </exception>
    public static CommandLine Parse(IReadOnlyList<NodeModule> modules, IReadOnlyList<string> arguments)
    {
        var portOptions = modules
            .SelectMany(module => module.Ports)
            .Select(port => KeyValuePair.Create(port.Option, port.Setting));
        var options = SettingKeysByOption.Concat(portOptions).ToDictionary();
        string? configFile = null;
        var settings = new List<KeyValuePair<string, string>>();
        var position = 0;
        if (arguments.Count > 0 && !arguments[0].StartsWith('-'))
        {
            if (arguments[0] is not ("start" or "help"))
            {
                throw new StartupException($"Unknown command '{arguments[0]}'. Try: milena --help");
            }

            position = 1;
        }

        if (arguments.Any(argument => argument is "--help" or "-h" or "help"))
        {
            return new CommandLine(modules, ConfigFile: null, Settings: [], WantsHelp: true);
        }

        for (; position < arguments.Count; position++)
        {
            var (name, value) = ReadOption(arguments, options, ref position);
            if (name == "--config")
            {
                configFile = value;
            }
            else if (name == "--set")
            {
                settings.Add(ParseAssignment(value));
            }
            else if (options.TryGetValue(name, out var key))
            {
                // Repeated --feature options add up.
                if (key == NodeKeys.Features && settings.FindLast(setting => setting.Key == key).Value is { } earlier)
                {
                    value = $"{earlier},{value}";
                }

                settings.Add(new(key, value));
            }
            else
            {
                string[] knownOptions = [.. options.Keys, "--config", "--set", "--version", "--help"];
                var hint = name == "--version" ? "" : Hints.For(name, knownOptions);
                throw new StartupException($"Unknown option '{name}'.{hint} Try: milena --help");
            }
        }

        return new CommandLine(modules, configFile, settings, WantsHelp: false);
    }

    private static string FormatPortOptions(IEnumerable<NodeModule> modules) =>
        string.Concat(modules.SelectMany(module => module.Ports).Select(FormatPortOption));

    private static string FormatPortOption(ServicePort port)
    {
        var usage = port.Option + " HOST:PORT";
        return $"\n  {usage,-27} where {port.Help} (default: {port.DefaultAddress}{port.DefaultCondition}); none: off";
    }

    private static string FormatSectionPrefixes(IEnumerable<NodeModule> modules) =>
        string.Join(
            ", ", modules.SelectMany(module => module.Sections).Select(section => section.Prefix).Prepend("akka."));

    private static (string Name, string Value) ReadOption(
        IReadOnlyList<string> arguments, Dictionary<string, string> options, ref int position)
    {
        var argument = arguments[position];
        var equals = argument.IndexOf('=');
        if (argument.StartsWith("--", StringComparison.Ordinal) && equals > 0)
        {
            return (argument[..equals], argument[(equals + 1)..]);
        }

        if (argument != "--config" && argument != "--set" && !options.ContainsKey(argument))
        {
            return (argument, "");
        }

        position++;
        if (position >= arguments.Count)
        {
            throw new StartupException($"The option {argument} needs a value. Try: milena --help");
        }

        return (argument, arguments[position]);
    }

    private static KeyValuePair<string, string> ParseAssignment(string text)
    {
        var equals = text.IndexOf('=');
        if (equals <= 0)
        {
            throw new StartupException($"--set takes KEY=VALUE, not '{text}'.");
        }

        return new(text[..equals].Trim(), text[(equals + 1)..].Trim());
    }
}
