using System.CommandLine;
using System.Text.RegularExpressions;
using Milena.Settings;

namespace Milena.Cli.Mirrors;

/// <summary>The options by which <c>mirror start</c> and <c>mirror change</c> give a mirror its settings.</summary>
internal sealed partial class MirrorOptions
{
    private static readonly string[] PatternKeys = ["topics", "topics.exclude", "groups", "groups.exclude"];

    private readonly Dictionary<string, Option<string?>> _optionsByKey = new()
    {
        ["bootstrap.servers"] = CreateTextOption(
            "--from", "HOST:PORT,...", "brokers of the source, as the nodes of this cluster reach them"),
        ["topics"] = CreateTextOption(
            "--topics", "PATTERNS",
            "the topics to copy: regular expressions for whole names, with commas in between; '*' for all"),
        ["topics.exclude"] = CreateTextOption("--exclude-topics", "PATTERNS", "topics to leave out"),
        ["groups"] = CreateTextOption(
            "--groups", "PATTERNS", "the groups whose offsets are copied; '' for none  (default: all)"),
        ["groups.exclude"] = CreateTextOption("--exclude-groups", "PATTERNS", "groups to leave out"),
        ["schemas.url"] = CreateTextOption("--schemas", "URL", "copy the schemas of this registry"),
        ["connect.url"] = CreateTextOption("--connectors", "URL", "copy the connectors of this worker"),
        ["sql.service.id"] = CreateTextOption(
            "--sql", "SERVICE_ID", "copy the statements of the ksqlDB servers with this id, such as default_"),
        ["max.bytes.per.second"] = CreateTextOption(
            "--max-rate", "BYTES", "the maximum bytes of records per second, for the whole mirror"),
    };

    private readonly Option<bool> _access = new("--access") { Description = "copy ACLs, quotas and users" };

    private readonly Option<string?> _file =
        CreateTextOption(
            "--source-config", "FILE",
            "how to authenticate at the source: settings of a Kafka client, in a .properties file");

    private readonly Option<string[]> _set = Options.Set("any other setting of the mirror; may be repeated");

    public IEnumerable<Option> All => [.. _optionsByKey.Values, _access, _file, _set];

    private KnownKeys KnownSettingKeys => field ??= new(
    [
        .. _optionsByKey.Keys, "access", "switch.quiet.ms", "groups.wait.ms", "groups.readers", "groups.writers",
        "source.standby", "back.without.forks", "client.id", "connect.own.url",
        .. ClientKeys.Security,
    ])
    {
        WithoutEffect = new(ClientKeys.All),
    };

    /// <summary>The settings that the user has given. Options win over the file.</summary>
    public Dictionary<string, string> Read(Session session)
    {
        var settings = session.Get(_file) is { } file
            ? UserFiles.ReadSettings(file, session.Terminal.Errors.WriteLine)
            : [];
        // Make file paths absolute, because the nodes that read them have different working directories.
        foreach (var (name, path) in settings.Where(
            setting => setting.Key.EndsWith(".location", StringComparison.Ordinal)).ToList())
        {
            settings[name] = File.Exists(path) ? Path.GetFullPath(path) : path;
        }

        foreach (var (name, value) in Options.ParseAssignments(session.Get(_set)!))
        {
            settings[name] = value;
        }

        foreach (var (name, option) in _optionsByKey.Where(pair => session.Has(pair.Value)))
        {
            settings[name] = session.Get(option)!;
        }

        if (session.Has(_access))
        {
            settings["access"] = session.Get(_access) ? "true" : "false";
        }

        return settings;
    }

    /// <summary>Warnings about settings that are accepted, but probably do not do what the user means.</summary>
    public IEnumerable<string> FindWarnings(Session session, Dictionary<string, string> settings)
    {
        var wildcardWarnings = PatternKeys
            .SelectMany(name => settings.GetValueOrDefault(name, "").Split(',', StringSplitOptions.TrimEntries))
            .Where(pattern => ShellWildcard().IsMatch(pattern))
            .Select(DescribeWildcardMistake);

        // The --source-config file may be shared with other Kafka clients, so client settings that a mirror ignores
        // cause a warning only if they are given with --set.
        var keysToCheck = settings.Keys
            .Where(name => !KnownSettingKeys.WithoutEffect!.Has(name))
            .Union(Options.ParseAssignments(session.Get(_set)!).Keys);
        return [.. wildcardWarnings, .. KnownSettingKeys.Check(keysToCheck)];
    }

    private static string DescribeWildcardMistake(string pattern) =>
        $"In '{pattern}' the * only repeats the character before it. For any characters, write '{ShellWildcard().Replace(pattern, ".*")}'.";

    /// <summary>
    /// Matches a * after a literal character, as in "orders*", which was probably meant as a shell wildcard.
    /// </summary>
    [GeneratedRegex(@"(?<=(?<!\\)[\w-]|\\\.)\*")]
    private static partial Regex ShellWildcard();

    private static Option<string?> CreateTextOption(string name, string helpName, string description) =>
        new(name) { HelpName = helpName, Description = description };
}
