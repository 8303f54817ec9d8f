using System.CommandLine;
using System.CommandLine.Completions;
using System.Text.Json.Nodes;
using Milena.Cli.Tables;

namespace Milena.Cli.Services;

/// <summary><c>milena connect</c>: manages running connectors. The commands for plug-ins are added by the program.</summary>
internal static class ConnectCommands
{
    private const string Running = "RUNNING";

    public static Command Create() => new("connect")
    {
        Status(), Config(), Apply(), Restart(),
        Change("pause", "have connectors rest, with their tasks kept", "PUT", "/pause", "Paused"),
        Change("resume", "have connectors go on", "PUT", "/resume", "Resumed"),
        Change("stop", "end the tasks of connectors, which can be resumed", "PUT", "/stop", "Stopped"),
        Delete(),
    };

    private static ClusterCommand Status()
    {
        var names = Names(ArgumentArity.ZeroOrMore);
        return new ClusterCommand("status", "show how connectors and their tasks are", async session =>
        {
            var wanted = session.Get(names);
            if (wanted.Length == 0)
            {
                var all = (await session.Http.AskForJsonAsync("connectors?expand=status").ConfigureAwait(false))
                    .AsObject()
                    .OrderBy(one => one.Key, StringComparer.Ordinal)
                    .Select(one => one.Value!["status"]!)
                    .ToList();
                session.Output.Rows(
                    all,
                    "There are no connectors. Try: milena connect apply --help",
                    new("connector", one => (string?)one["name"]),
                    new("type", one => (string?)one["type"]),
                    new("state", one => StateOf(one["connector"]!)),
                    new("tasks", one => TasksOf(one).Count),
                    new("running", one => TasksOf(one).Count(task => (string?)task["state"] == Running)),
                    new("reason", one => TasksOf(one).Prepend(one["connector"]!).Select(ReasonOf).FirstOrDefault(reason => reason is not null)));
                return all.TrueForAll(one => TasksOf(one).Prepend(one["connector"]!).All(job => (string?)job["state"] != "FAILED"))
                    ? ExitCodes.Success
                    : ExitCodes.Failure;
            }

            var hasFailed = false;
            foreach (var name in wanted)
            {
                var status = await session.Http.AskForJsonAsync($"{PathOf(name)}/status").ConfigureAwait(false);
                hasFailed |= TasksOf(status).Prepend(status["connector"]!).Any(job => (string?)job["state"] == "FAILED");
                session.Output.Details(
                    ("connector", name),
                    ("type", (string?)status["type"]),
                    ("state", StateOf(status["connector"]!)),
                    ("worker", (string?)status["connector"]!["worker_id"]),
                    ("reason", ReasonOf(status["connector"]!)),
                    ("tasks", new Table<JsonNode>(
                        TasksOf(status),
                        new("task", task => (int?)task["id"]),
                        new("state", StateOf),
                        new("worker", task => (string?)task["worker_id"]),
                        new("reason", ReasonOf))),
                    ("notices", new Table<(int? Task, string Subject, string? Text)>(
                        NoticesOf(status),
                        new("task", notice => notice.Task),
                        new("subject", notice => notice.Subject),
                        new("notice", notice => notice.Text))));
            }

            return hasFailed ? ExitCodes.Failure : ExitCodes.Success;
        }, "With names: also their notices. Without: all of them, in a line each. Ends with 1 if one has failed.", Service.Connect) { names };
    }

    private static ClusterCommand Config()
    {
        var name = new Argument<string>("NAME").Completing(Known);
        return new ClusterCommand("config", "show the settings of a connector", async session =>
        {
            var settings = await session.Http.AskForJsonAsync($"{PathOf(session.Get(name))}/config").ConfigureAwait(false);
            session.Output.Rows(
                settings.AsObject().OrderBy(setting => setting.Key, StringComparer.Ordinal).ToList(),
                "It has no settings.",
                new("setting", setting => setting.Key),
                new("value", setting => setting.Value?.ToString()));
        }, service: Service.Connect) { name };
    }

    private static ClusterCommand Apply()
    {
        var name = new Argument<string>("NAME").Completing(Known);
        var file = new Option<string?>("--file", "-f")
        {
            HelpName = "FILE",
            Description = "the settings as JSON, alone or with a name around them, or as properties, as for Kafka Connect"
        };
        var settings = Options.Set("a setting, also in place of one in the file; may be repeated");
        return new ClusterCommand("apply", "create a connector, or give it other settings", async session =>
        {
            var config = session.Get(file) is { } path ? ConnectorFile.Read(path, session.Terminal.Errors.WriteLine).Settings : [];
            foreach (var (key, value) in Options.Assignments(session.Get(settings)!))
            {
                config[key] = value;
            }

            if (config.Count == 0)
            {
                throw new CommandException("The settings are missing. Give them with --file FILE or --set KEY=VALUE.");
            }

            await session.Http.AskAsync(HttpMethod.Put, $"{PathOf(session.Get(name))}/config", config).ConfigureAwait(false);
            session.Output.Done(
                $"The connector '{session.Get(name)}' has these settings now. To see how it is: milena connect status {session.Get(name)}",
                ("connector", session.Get(name)));
        }, "It then has these settings alone.", Service.Connect) { name, file, settings };
    }

    private static ClusterCommand Restart()
    {
        var names = Names(ArgumentArity.OneOrMore);
        var failed = new Option<bool>("--failed") { Description = "only what has failed" };
        return new ClusterCommand("restart", "begin connectors and their tasks anew", async session =>
        {
            foreach (var name in session.Get(names))
            {
                await session.Http.AskAsync(
                    HttpMethod.Post,
                    $"{PathOf(name)}/restart?includeTasks=true&onlyFailed={(session.Get(failed) ? "true" : "false")}").ConfigureAwait(false);
                session.Output.Done($"Restarted the connector '{name}'.", ("connector", name));
            }
        }, service: Service.Connect) { names, failed };
    }

    private static ClusterCommand Delete()
    {
        var names = Names(ArgumentArity.OneOrMore);
        var yes = Options.Yes();
        return new ClusterCommand("delete", "delete connectors with their settings", async session =>
        {
            session.Confirm(yes, $"This deletes {string.Join(", ", session.Get(names))}.");
            foreach (var name in session.Get(names))
            {
                await session.Http.AskAsync(HttpMethod.Delete, PathOf(name)).ConfigureAwait(false);
                session.Output.Done($"Deleted the connector '{name}'.", ("connector", name));
            }
        }, service: Service.Connect) { names, yes };
    }

    private static ClusterCommand Change(string command, string summary, string method, string path, string done)
    {
        var names = Names(ArgumentArity.OneOrMore);
        return new ClusterCommand(command, summary, async session =>
        {
            foreach (var name in session.Get(names))
            {
                await session.Http.AskAsync(new HttpMethod(method), PathOf(name) + path).ConfigureAwait(false);
                session.Output.Done($"{done} the connector '{name}'.", ("connector", name));
            }
        }, service: Service.Connect) { names };
    }

    private static Argument<string[]> Names(ArgumentArity arity) => new Argument<string[]>("NAME") { Arity = arity }.Completing(Known);

    private static IEnumerable<string> Known(CompletionContext context) =>
        ClusterNames.Ask(
            context,
            async (session, cancellation) =>
                (await session.Http.AskForJsonAsync("connectors", cancellation).ConfigureAwait(false)).AsArray().Select(name => (string)name!));

    private static string PathOf(string name) => $"connectors/{Uri.EscapeDataString(name)}";

    private static List<JsonNode> TasksOf(JsonNode status) => [.. status["tasks"]!.AsArray().Select(task => task!)];

    private static string? StateOf(JsonNode job) => ((string?)job["state"])?.ToLowerInvariant();

    /// <summary>What the connector and its tasks report, such as how a doubtful file is read.</summary>
    private static List<(int? Task, string Subject, string? Text)> NoticesOf(JsonNode status) =>
    [
        .. TasksOf(status).Prepend(status["connector"]!)
            .SelectMany(job => (job["notes"] as JsonObject ?? []).Select(note => ((int?)job["id"], note.Key, (string?)note.Value))),
    ];

    /// <summary>The first line of the trace, which has the message. The other lines are stack frames.</summary>
    private static string? ReasonOf(JsonNode job) => ((string?)job["trace"])?.Split('\n')[0].Trim();
}
