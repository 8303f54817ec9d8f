using System.CommandLine;
using Milena.Host.Modules;

namespace Milena.Host.Configuration;

/// <summary>
/// The parsed arguments of <c>milena start</c>. Options become settings, keyed by HOCON path or Kafka key, in order.
/// </summary>
/// <param name="Modules">The modules of the node to start.</param>
public sealed record CommandLine(
    IReadOnlyList<NodeModule> Modules, string? ConfigFile, IReadOnlyList<KeyValuePair<string, string>> Settings)
{
    private const string Advice = "Try: milena --help";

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

    public static IReadOnlyList<Option> CreateOptions(IReadOnlyList<NodeModule> modules) =>
    [
        .. CommandOptions.WithValues(["--config", .. MapOptionsToSettings(modules).Keys, "--set"]),
        CommandOptions.Flag("--version"),
        CommandOptions.Flag("--help"),
    ];

    /// <param name="arguments">May begin with <c>start</c>. The caller has handled a request for help.</param>
    /// <exception cref="StartupException">
    /// The arguments are not understood; the message says which, in one line.
    /// </exception>
    public static CommandLine Parse(IReadOnlyList<NodeModule> modules, IReadOnlyList<string> arguments)
    {
        var parsed = ParseOptions(modules, arguments is ["start", ..] ? [.. arguments.Skip(1)] : arguments);
        var settingKeys = MapOptionsToSettings(modules);
        var settings = new List<KeyValuePair<string, string>>();
        foreach (var (option, value) in parsed.InOrder)
        {
            if (option == "--set")
            {
                settings.Add(ParseAssignment(value));
            }
            else if (settingKeys.TryGetValue(option, out var key))
            {
                // Repeated --feature options add up.
                var earlier = key == NodeKeys.Features ? settings.FindLast(setting => setting.Key == key).Value : null;
                settings.Add(new(key, earlier is null ? value : $"{earlier},{value}"));
            }
        }

        return new CommandLine(modules, parsed.Find("--config"), settings);
    }

    private static Arguments ParseOptions(IReadOnlyList<NodeModule> modules, IReadOnlyList<string> arguments)
    {
        try
        {
            var parsed = new Arguments(arguments, CreateOptions(modules), Advice);
            parsed.NoWords();
            if (parsed.Has("--version") || parsed.Has("--help"))
            {
                throw new StartupException($"--version and --help take no other arguments. {Advice}");
            }

            return parsed;
        }
        catch (CommandException e)
        {
            throw new StartupException(e.Message);
        }
    }

    private static Dictionary<string, string> MapOptionsToSettings(IEnumerable<NodeModule> modules)
    {
        var ports = modules.SelectMany(module => module.Ports);
        return SettingKeysByOption.Concat(ports.Select(port => KeyValuePair.Create(port.Option, port.Setting)))
            .ToDictionary();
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
