using System.CommandLine;
using System.CommandLine.Completions;
using System.Text.Json.Nodes;
using Milena.Cli.Access;
using Milena.Operations.Connectors;
using Milena.Platform;

namespace Milena.Cli.Services;

/// <summary>
/// <c>milena connect</c>: manages running connectors. The commands for plug-ins are added by the program.
/// </summary>
internal static class ConnectCommands
{
    public static Command Create() => new("connect")
    {
        ConnectStatus.Create(CreateNamesArgument(ArgumentArity.ZeroOrMore)),
        CreateConfigCommand(),
        CreateApplyCommand(),
        CreateRestartCommand(),
        CreateStateChangeCommand("pause", "pause connectors, and keep their tasks", "PUT", "/pause", "Paused"),
        CreateStateChangeCommand("resume", "resume connectors", "PUT", "/resume", "Resumed"),
        CreateStopCommand(),
        CreateDeleteCommand(),
    };

    private static ClusterCommand CreateConfigCommand()
    {
        var name = new Argument<string>("NAME").Completing(CompleteConnectorNames);
        var showSecrets = new Option<bool>("--show-secrets")
        {
            Description = "also passwords and keys, which needs Alter on the cluster",
        };
        return new ClusterCommand("config", "show the settings of a connector", async session =>
        {
            var response = await session.Http.RequestJsonAsync($"{GetConnectorPath(session.Get(name))}/config")
                .ConfigureAwait(false);
            var settings = response.AsObject()
                .ToDictionary(setting => setting.Key, setting => setting.Value?.ToString());
            var secretKeys = session.Get(showSecrets)
                ? []
                : await CreateSecretDetector(session.Http).FindHiddenAsync(settings).ConfigureAwait(false);
            session.Output.WriteRows(
                settings.OrderBy(setting => setting.Key, StringComparer.Ordinal).ToList(),
                "It has no settings.",
                new("setting", setting => setting.Key),
                new("value", setting => secretKeys.Contains(setting.Key) ? Redactor.Hidden : setting.Value));
        }, service: Service.Connect) { name, showSecrets };
    }

    private static SecretSettings CreateSecretDetector(ServiceClient worker) => new(async (path, cancellation) =>
    {
        try
        {
            return await worker.RequestJsonAsync(path, cancellation).ConfigureAwait(false);
        }
        catch (RejectedException)
        {
            // The worker lacks the plug-in, or is too old to describe one.
            return null;
        }
    });

    private static ClusterCommand CreateApplyCommand()
    {
        var name = new Argument<string>("NAME").Completing(CompleteConnectorNames);
        var file = new Option<string?>("--file", "-f")
        {
            HelpName = "FILE",
            Description = "the settings as JSON, alone or with a name around them, or as properties, as for Kafka Connect"
        };
        var settings = Options.Set("a setting, also in place of one in the file; may be repeated");
        var keep = new Option<bool>("--keep") { Description = "change these settings, and keep all others" };
        var unset = new Option<string[]>("--unset")
        {
            HelpName = "KEY",
            Description = "a setting that gets its default again, while all others are kept; may be repeated"
        };
        return new ClusterCommand("apply", "create a connector, or give it other settings", async session =>
        {
            var config = session.Get(file) is { } path
                ? ConnectorFile.Read(path, session.Terminal.Errors.WriteLine).Settings
                : [];
            foreach (var (key, value) in Options.ParseAssignments(session.Get(settings)!))
            {
                config[key] = value;
            }

            foreach (var key in session.Get(unset) ?? [])
            {
                config[key] = null;
            }

            if (config.Count == 0)
            {
                throw new CommandException("The settings are missing. Give them with --file FILE or --set KEY=VALUE.");
            }

            // Settings without connector.class cannot be a complete configuration, so send them as a PATCH. The worker
            // merges them into the existing settings, so secrets need not be read and sent again.
            var isPartial = session.Get(file) is null && !config.ContainsKey("connector.class");
            var keepsExistingSettings = session.Get(keep) || session.Has(unset) || isPartial;
            var method = keepsExistingSettings ? HttpMethod.Patch : HttpMethod.Put;
            var response = await session.Http.RequestAsync(
                method, $"{GetConnectorPath(session.Get(name))}/config", config)
                .ConfigureAwait(false);
            if (JsonNode.Parse(response)?["warnings"] is { } warnings)
            {
                session.Warn(warnings.AsArray().Select(warning => $"{warning?["message"]}"));
            }

            var keptNote = keepsExistingSettings ? ", and keeps its others" : "";
            session.Output.WriteResult(
                $"The connector '{session.Get(name)}' has these settings now{keptNote}. "
                    + $"To see how it is: milena connect status {session.Get(name)}",
                ("connector", session.Get(name)));
        }, "With a file, or with connector.class among the settings, it then has these settings alone. Otherwise it keeps its others: "
            + "milena connect apply NAME --set tasks.max=4", Service.Connect)
        { name, file, settings, keep, unset };
    }

    private static ClusterCommand CreateRestartCommand()
    {
        var names = CreateNamesArgument(ArgumentArity.OneOrMore);
        var failed = new Option<bool>("--failed") { Description = "only what has failed" };
        return new ClusterCommand("restart", "restart connectors and their tasks", async session =>
        {
            var onlyFailed = session.Get(failed) ? "true" : "false";
            foreach (var name in session.Get(names))
            {
                var path = $"{GetConnectorPath(name)}/restart?includeTasks=true&onlyFailed={onlyFailed}";
                await session.Http.RequestAsync(HttpMethod.Post, path).ConfigureAwait(false);
                session.Output.WriteResult($"Restarted the connector '{name}'.", ("connector", name));
            }
        }, service: Service.Connect) { names, failed };
    }

    private static ClusterCommand CreateStopCommand()
    {
        var names = CreateNamesArgument(ArgumentArity.OneOrMore);
        return new ClusterCommand("stop", "end the tasks of connectors, which can be resumed", async session =>
        {
            foreach (var name in session.Get(names))
            {
                var warnings = await ReplicationSlotWarning.FindAsync(session.Http, name).ConfigureAwait(false);
                await session.Http.RequestAsync(HttpMethod.Put, $"{GetConnectorPath(name)}/stop").ConfigureAwait(false);
                session.Warn(warnings);
                session.Output.WriteResult($"Stopped the connector '{name}'.", ("connector", name));
            }
        }, service: Service.Connect) { names };
    }

    private static ClusterCommand CreateDeleteCommand()
    {
        var names = CreateNamesArgument(ArgumentArity.OneOrMore);
        var yes = Options.Yes();
        return new ClusterCommand("delete", "delete connectors with their settings", async session =>
        {
            session.Confirm(yes, $"This deletes {string.Join(", ", session.Get(names))}.");
            foreach (var name in session.Get(names))
            {
                var warnings = await ReplicationSlotWarning.FindAsync(session.Http, name).ConfigureAwait(false);
                await session.Http.RequestAsync(HttpMethod.Delete, GetConnectorPath(name)).ConfigureAwait(false);
                session.Warn(warnings);
                session.Output.WriteResult($"Deleted the connector '{name}'.", ("connector", name));
            }
        }, service: Service.Connect) { names, yes };
    }

    private static ClusterCommand CreateStateChangeCommand(
        string command, string summary, string method, string path, string pastTenseVerb)
    {
        var names = CreateNamesArgument(ArgumentArity.OneOrMore);
        return new ClusterCommand(command, summary, async session =>
        {
            foreach (var name in session.Get(names))
            {
                await session.Http.RequestAsync(new HttpMethod(method), GetConnectorPath(name) + path)
                    .ConfigureAwait(false);
                session.Output.WriteResult($"{pastTenseVerb} the connector '{name}'.", ("connector", name));
            }
        }, service: Service.Connect) { names };
    }

    private static Argument<string[]> CreateNamesArgument(ArgumentArity arity) =>
        new Argument<string[]>("NAME") { Arity = arity }.Completing(CompleteConnectorNames);

    private static IEnumerable<string> CompleteConnectorNames(CompletionContext context) =>
        ClusterNames.QueryNames(
            context,
            async (session, cancellation) =>
                (await session.Http.RequestJsonAsync("connectors", cancellation).ConfigureAwait(false))
                    .AsArray()
                    .Select(name => (string)name!));

    internal static string GetConnectorPath(string name) => $"connectors/{Uri.EscapeDataString(name)}";
}
