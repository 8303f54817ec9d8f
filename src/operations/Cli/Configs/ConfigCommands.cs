using System.CommandLine;
using System.CommandLine.Completions;
using Milena.Cli.Tables;
using Milena.Client;
using Milena.Operations.Topics;

namespace Milena.Cli.Configs;

/// <summary><c>milena config</c>: the settings of topics, brokers and groups.</summary>
internal static class ConfigCommands
{
    private const string AllBrokers = "all";

    public static Command Create() =>
        new("config") { CreateDescribeCommand(), CreateSetCommand(), CreateResetCommand() };

    /// <summary>Changes settings, after asking the user if that cannot be undone.</summary>
    public static async Task AlterAsync(
        Session session, ConfigResource resource, ConfigChange[] changes, Option<bool> yes)
    {
        if (await KeyIndexLoss.FindAsync(session.Admin, resource, changes).ConfigureAwait(false) is { } loss)
        {
            session.Confirm(yes, loss);
        }

        await session.Admin.AlterConfigsAsync(resource, changes).ConfigureAwait(false);
    }

    private static ClusterCommand CreateDescribeCommand()
    {
        var kind = CreateKindArgument();
        var name = CreateNameArgument();
        var keys = new Argument<string[]>("SETTING") { Arity = ArgumentArity.ZeroOrMore, Description = "only these" };
        var all = new Option<bool>("--all", "-a") { Description = "also the settings that have their defaults" };
        return new ClusterCommand(
            "describe", "show settings, what they mean, and where their values come from", async session =>
            {
                var resource = ParseResource(session.Get(kind), session.Get(name));
                var selectedKeys = session.Get(keys);
                var keyFilter = selectedKeys.Length > 0 ? selectedKeys : null;
                var described = await session.Admin.DescribeConfigsAsync(
                    [resource], keyFilter, includeDocumentation: true)
                    .ConfigureAwait(false);
                var includeDefaults = keyFilter is not null || session.Get(all);
                var settings = described[resource].Values.Where(setting => includeDefaults || !setting.IsDefault)
                    .OrderBy(setting => setting.Name, StringComparer.Ordinal)
                    .ToList();
                var emptyMessage = keyFilter is null
                    ? "All settings have their defaults. To see them: --all"
                    : $"There is no such setting of {resource}.";
                session.Output.WriteRows(
                    settings,
                    emptyMessage,
                    new("setting", setting => setting.Name),
                    new("value", setting => setting.IsSensitive ? "(secret)" : setting.Value),
                    new("source", setting => FormatSource(setting.Source)),
                    new("meaning", setting => setting.Documentation));
            }) { kind, name, keys, all };
    }

    private static ClusterCommand CreateSetCommand()
    {
        var kind = CreateKindArgument();
        var name = CreateNameArgument();
        var settings = new Argument<string[]>("SETTING=VALUE") { Arity = ArgumentArity.OneOrMore };
        var yes = Options.Yes();
        return new ClusterCommand("set", "change settings", async session =>
        {
            var resource = ParseResource(session.Get(kind), session.Get(name));
            var values = Options.ParseAssignments(session.Get(settings));
            await AlterAsync(
                session,
                resource,
                [.. values.Select(value => ConfigChange.Set(value.Key, value.Value))],
                yes).ConfigureAwait(false);
            var notes = "";
            if (session.Get(kind) == "broker" && !session.Output.IsJson)
            {
                notes = await DescribeIgnoredSettingsAsync(session, resource, [.. values.Keys]).ConfigureAwait(false);
            }

            session.Output.WriteResult(
                $"Changed {string.Join(", ", values.Keys)} of {resource}.{notes}",
                (session.Get(kind), resource.Name),
                ("changed", values.Keys));
        }, "The others stay as they are.") { kind, name, settings, yes };
    }

    /// <summary>
    /// Returns notes on settings that the broker ignores. Milena's brokers document those as "No effect".
    /// </summary>
    private static async Task<string> DescribeIgnoredSettingsAsync(
        Session session, ConfigResource resource, string[] names)
    {
        var described = await session.Admin.DescribeConfigsAsync([resource], names, includeDocumentation: true)
            .ConfigureAwait(false);
        if (described.Errors.Count > 0)
        {
            return "";
        }

        return string.Concat(described[resource].Values
            .Where(setting => setting.Documentation?.StartsWith("No effect", StringComparison.Ordinal) == true)
            .Select(setting => $" {setting.Name}: {setting.Documentation}"));
    }

    private static ClusterCommand CreateResetCommand()
    {
        var kind = CreateKindArgument();
        var name = CreateNameArgument();
        var keys = new Argument<string[]>("SETTING") { Arity = ArgumentArity.OneOrMore };
        var yes = Options.Yes();
        return new ClusterCommand("reset", "reset settings to the cluster's values", async session =>
        {
            var resource = ParseResource(session.Get(kind), session.Get(name));
            await AlterAsync(session, resource, [.. session.Get(keys).Select(ConfigChange.Reset)], yes)
                .ConfigureAwait(false);
            session.Output.WriteResult(
                $"Reset {string.Join(", ", session.Get(keys))} of {resource}.",
                (session.Get(kind), resource.Name),
                ("changed", session.Get(keys)));
        }) { kind, name, keys, yes };
    }

    private static Argument<string> CreateKindArgument()
    {
        var kind = new Argument<string>("KIND")
        {
            Description = "topic, broker, group, loggers (of a broker) or client-metrics (a subscription)",
        };
        kind.OneOf("topic", "broker", "group", "loggers", "client-metrics");
        return kind;
    }

    private static Argument<string> CreateNameArgument() =>
        new Argument<string>("NAME")
        {
            Description = $"of the topic, group or subscription, or the broker's number; {AllBrokers}: what applies to brokers without a value of their own"
        }.Completing(CompleteResourceNames);

    private static IEnumerable<string> CompleteResourceNames(CompletionContext context) =>
        context.ParseResult.GetValue<string>("KIND") switch
        {
            "topic" => ClusterNames.Topics(context),
            "group" => ClusterNames.Groups(context),
            "broker" => ClusterNames.Brokers(context).Append(AllBrokers),
            "loggers" => ClusterNames.Brokers(context),
            _ => [],
        };

    private static ConfigResource ParseResource(string kind, string name) => kind switch
    {
        "topic" => ConfigResource.Topic(name),
        "group" => ConfigResource.Group(name),
        "client-metrics" => ConfigResource.ClientMetrics(name),
        "loggers" when int.TryParse(name, out var id) => ConfigResource.BrokerLogger(id),
        "loggers" => throw new CommandException(
            $"A broker's number is expected, not '{name}'. 'milena cluster brokers' shows them."),
        "broker" when name == AllBrokers => ConfigResource.AllBrokers,
        "broker" when int.TryParse(name, out var id) => ConfigResource.Broker(id),
        "broker" => throw new CommandException(
            $"A broker's number is expected, or '{AllBrokers}', not '{name}'. 'milena cluster brokers' shows them."),
        _ => throw new CommandException($"Settings belong to a topic, a broker or a group, not to '{kind}'."),
    };

    private static string FormatSource(ConfigSource source) => source switch
    {
        ConfigSource.AllBrokers => "all brokers",
        ConfigSource.StartOfBroker => "broker's start",
        _ => source.ToString().ToLowerInvariant(),
    };
}
