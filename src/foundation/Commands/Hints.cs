using Milena.Platform;

namespace Milena.Commands;

/// <summary>Suggests the command, option or value that a user has meant.</summary>
public static class Hints
{
    /// <summary>Maps the words of other tools to Milena's. The first one that the command knows is suggested.</summary>
    private static readonly (string[] Typed, string[] Meant)[] Synonyms =
    [
        (["ls"], ["list", "subjects", "status"]),
        (["list"], ["subjects", "status"]),
        (["show", "get", "info", "describe"], ["describe", "status", "health", "list"]),
        (["add", "new", "create"], ["create", "apply", "start", "register", "allow", "set"]),
        (["rm", "remove", "drop"], ["delete", "remove"]),
        (["update", "edit", "modify", "alter", "set"], ["alter", "change", "set", "apply"]),
        (["purge", "truncate", "delete-records"], ["empty"]),
        (["run", "serve", "server"], ["start"]),
        (["consumer-groups"], ["group"]),
        (["console-consumer"], ["consume"]),
        (["console-producer"], ["produce"]),
        (["registry"], ["schema"]),
        (["beginning", "oldest", "start"], ["earliest"]),
        (["end", "newest"], ["latest"]),
        (["--replication-factor", "--replication", "--rf"], ["--replicas"]),
        (["--add-config", "--override", "--property"], ["--set"]),
        (["--delete-config"], ["--unset", "--reset"]),
        (["--broker-list", "--brokers", "--zookeeper"], ["--server"]),
        (["--url", "--server"], ["--worker", "--registry", "--server"]),
        (["--to-earliest", "--to-latest", "--to-offset", "--to-datetime", "--by-duration", "--shift-by"], ["--to"]),
        (["--from-beginning", "--offset"], ["--from"]),
        (["--max-messages", "--limit", "--count"], ["--max"]),
        (["--consumer.config", "--producer.config"], ["--config"]),
        (["--under-replicated-partitions", "--unavailable-partitions"], ["--unhealthy"]),
        (["--throughput", "--throttle"], ["--rate", "--max-rate"]),
        (["--force"], ["--yes"]),
        (["--format", "-o"], ["--output"]),
        (["--port", "--listeners"], ["--listen"]),
        (["--log-dir", "--log-dirs"], ["--data"]),
        (["-v"], ["--version"]),
    ];

    /// <summary>
    /// A "Did you mean" question with a leading space, to follow an error; empty if no name is similar.
    /// </summary>
    public static string For(string typed, params IEnumerable<string> known) =>
        Find(typed, known) is { } suggestion ? $" Did you mean '{suggestion}'?" : "";

    /// <returns>The known name to suggest; null if none is a synonym or has a similar spelling.</returns>
    public static string? Find(string typed, IEnumerable<string> known)
    {
        var names = known.ToList();
        var synonyms = Synonyms.Where(entry => entry.Typed.Contains(typed)).SelectMany(entry => entry.Meant);
        return synonyms.FirstOrDefault(names.Contains) ?? Spelling.Nearest(typed, names);
    }
}
