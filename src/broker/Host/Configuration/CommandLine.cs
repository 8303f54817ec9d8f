namespace Milena.Host.Configuration;

/// <summary>What the user typed after <c>milena</c>, as settings by HOCON path or Kafka key, in the order given.</summary>
public sealed record CommandLine(string? ConfigFile, IReadOnlyList<KeyValuePair<string, string>> Settings, bool WantsHelp)
{
    private static readonly Dictionary<string, string> Options = new()
    {
        ["--data"] = NodeKeys.Data,
        ["--listen"] = NodeKeys.Listen,
        ["--cluster-listen"] = NodeKeys.ClusterListen,
        ["--node-id"] = NodeKeys.NodeId,
        ["--join"] = NodeKeys.Join,
        ["--quorum-listen"] = NodeKeys.QuorumListen,
        ["--metrics-listen"] = NodeKeys.MetricsListen,
        ["--registry-listen"] = NodeKeys.RegistryListen,
        ["--rest-listen"] = NodeKeys.RestListen,
        ["--connect-listen"] = NodeKeys.ConnectListen,
        ["--sql-listen"] = NodeKeys.SqlListen,
        ["--postgres-listen"] = NodeKeys.PostgresListen,
        ["--console-listen"] = NodeKeys.ConsoleListen,
        ["--roles"] = NodeKeys.Roles,
        ["--add-scram"] = NodeKeys.AddScram,
        ["--release-version"] = NodeKeys.ReleaseVersion,
        ["--feature"] = NodeKeys.Features,
    };

    public const string Help = """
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
          --metrics-listen HOST:PORT  where metrics, health and draining are served over HTTP, usually port 9404 (default: off)
          --registry-listen HOST:PORT where the schema registry is served over HTTP (default: 127.0.0.1:8081); none: off
          --rest-listen HOST:PORT     where the REST proxy is served over HTTP (default: 127.0.0.1:8082); none: off
          --connect-listen HOST:PORT  where connectors are managed over HTTP (default: 127.0.0.1:8083); none: off
          --sql-listen HOST:PORT      where SQL is served over HTTP (default: 127.0.0.1:8088); none: off
          --postgres-listen HOST:PORT where SQL is served to PostgreSQL's clients (default: 127.0.0.1:5432, if SQL has its default); none: off
          --console-listen HOST:PORT  where the console is served to browsers (default: 127.0.0.1:9021); none: off
          --roles ROLE,...            what the node serves: broker, registry, rest, connect, sql, console (default: all of them)
          --add-scram USER            the first user of a cluster without any: SCRAM-SHA-512=[name=admin,password=SECRET];
                                      the variable MILENA_ADD_SCRAM keeps the password out of lists of processes
          --release-version VERSION   a new cluster takes the feature levels of this Kafka release, such as 4.1 (default: the latest)
          --feature NAME=LEVEL        a new cluster takes this level of one feature, such as share.version=0; can be repeated
          --set KEY=VALUE             any setting: a Kafka broker setting, or a path that begins with akka., connect., ksql. or milena.
          --version                   which version this is
          --help                      this text
        """;

    /// <exception cref="StartupException">The arguments are not understood; the message says which, in one line.</exception>
    public static CommandLine Parse(IReadOnlyList<string> arguments)
    {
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
            return new CommandLine(null, [], WantsHelp: true);
        }

        for (; position < arguments.Count; position++)
        {
            var (name, value) = Split(arguments, ref position);
            if (name == "--config")
            {
                configFile = value;
            }
            else if (name == "--set")
            {
                settings.Add(Assignment(value));
            }
            else if (Options.TryGetValue(name, out var key))
            {
                var earlier = key == NodeKeys.Features ? settings.FindLast(one => one.Key == key).Value : null;
                settings.Add(new(key, earlier is null ? value : $"{earlier},{value}"));
            }
            else
            {
                throw new StartupException($"Unknown option '{name}'. Try: milena --help");
            }
        }

        return new CommandLine(configFile, settings, WantsHelp: false);
    }

    private static (string Name, string Value) Split(IReadOnlyList<string> arguments, ref int position)
    {
        var argument = arguments[position];
        var equals = argument.IndexOf('=');
        if (argument.StartsWith("--", StringComparison.Ordinal) && equals > 0)
        {
            return (argument[..equals], argument[(equals + 1)..]);
        }

        if (argument != "--config" && argument != "--set" && !Options.ContainsKey(argument))
        {
            return (argument, "");
        }

        return ++position < arguments.Count
            ? (argument, arguments[position])
            : throw new StartupException($"The option {argument} needs a value. Try: milena --help");
    }

    private static KeyValuePair<string, string> Assignment(string text) =>
        text.IndexOf('=') is var equals and > 0
            ? new(text[..equals].Trim(), text[(equals + 1)..].Trim())
            : throw new StartupException($"--set takes KEY=VALUE, not '{text}'.");
}
