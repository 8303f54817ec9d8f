using System.CommandLine;
using System.CommandLine.Completions;
using System.Globalization;
using System.Text.Json.Nodes;
using Milena.Cli.Access;
using Milena.Cli.Tables;

namespace Milena.Cli.Services;

/// <summary>
/// <c>milena schema</c>: manages the subjects of a registry. The commands that check and register schemas are added by
/// the program.
/// </summary>
internal static class SchemaCommands
{
    private static readonly string[] Levels =
        ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];

    public static Command Create() =>
        new("schema")
        {
            CreateSubjectsCommand(),
            CreateVersionsCommand(),
            CreateCompatibilityCommand(),
            CreateDeleteCommand(),
        };

    private static ClusterCommand CreateSubjectsCommand()
    {
        var prefix =
            new Argument<string?>("PREFIX")
            {
                Arity = ArgumentArity.ZeroOrOne,
                Description = "only subjects that begin with this",
            }.Completing(CompleteSubjectNames);
        return new ClusterCommand("subjects", "list subjects", async session =>
        {
            var subjects = await session.Http.RequestJsonAsync(
                $"subjects?subjectPrefix={Uri.EscapeDataString(session.Get(prefix) ?? "")}")
                .ConfigureAwait(false);
            session.Output.WriteRows(
                subjects.AsArray().Select(subject => (string)subject!).Order(StringComparer.Ordinal).ToList(),
                session.Http.LogsIn ? AccessWords.DescribeHiddenResources("subject") : "There are no such subjects.",
                new Column<string>("subject", subject => subject));
        }, service: Service.Registry) { prefix };
    }

    private static ClusterCommand CreateVersionsCommand()
    {
        var name = CreateSubjectArgument();
        return new ClusterCommand("versions", "list the versions of a subject", async session =>
        {
            var path = $"subjects/{Uri.EscapeDataString(session.Get(name))}/versions";
            var versions = new List<JsonNode>();
            foreach (var version in (await session.Http.RequestJsonAsync(path).ConfigureAwait(false)).AsArray())
            {
                versions.Add(await session.Http.RequestJsonAsync($"{path}/{version}").ConfigureAwait(false));
            }

            session.Output.WriteRows(
                versions,
                "The subject has no versions.",
                new("version", node => (int?)node["version"]),
                new("id", node => (int?)node["id"]),
                // Registries omit the type for Avro.
                new("type", node => (string?)node["schemaType"] ?? "AVRO"),
                new(
                    "references",
                    node => node["references"]?.AsArray()
                        .Select(reference => $"{reference!["subject"]}:{reference["version"]}")
                        .ToList()
                        ?? []));
        }, "To see one: milena schema get SUBJECT:VERSION", Service.Registry) { name };
    }

    private static ClusterCommand CreateCompatibilityCommand()
    {
        var name = new Argument<string?>("SUBJECT")
        {
            Arity = ArgumentArity.ZeroOrOne,
            Description = "without it: what applies to subjects without a level of their own"
        }.Completing(CompleteSubjectNames);
        var set = new Option<string?>("--set") { HelpName = "LEVEL", Description = $"{string.Join(", ", Levels)}" };
        set.UsuallyOneOf(Levels);
        var reset = new Option<bool>("--reset") { Description = "take the subject's level back" };
        return new ClusterCommand(
            "compatibility", "see or change which new versions a subject accepts", async session =>
            {
                var path = session.Get(name) is { } subject ? $"config/{Uri.EscapeDataString(subject)}" : "config";
                if (session.Get(set) is { } level)
                {
                    await session.Http.RequestAsync(
                        HttpMethod.Put, path, new JsonObject { ["compatibility"] = level.ToUpperInvariant() })
                        .ConfigureAwait(false);
                }
                else if (session.Get(reset))
                {
                    await session.Http.RequestAsync(HttpMethod.Delete, path).ConfigureAwait(false);
                }

                var config = await session.Http.RequestJsonAsync($"{path}?defaultToGlobal=true").ConfigureAwait(false);
                var currentLevel = (string?)config["compatibilityLevel"];
                session.Output.WriteResult(
                    currentLevel ?? "", ("subject", session.Get(name)), ("compatibility", currentLevel));
            }, service: Service.Registry) { name, set, reset };
    }

    private static ClusterCommand CreateDeleteCommand()
    {
        var name = new Argument<string>("SUBJECT[:VERSION]").Completing(CompleteSubjectNames);
        var permanent =
            new Option<bool>("--permanent")
            {
                Description = "also delete the schemas for good: records that need them cannot be read any more",
            };
        var yes = Options.Yes();
        return new ClusterCommand("delete", "delete a subject, or one of its versions", async session =>
        {
            var text = session.Get(name);
            var path = GetSubjectOrVersionPath(text);
            var permanence = session.Get(permanent) ? " for good" : "";
            session.Confirm(yes, $"This deletes {text}{permanence}.");
            try
            {
                await session.Http.RequestAsync(HttpMethod.Delete, path).ConfigureAwait(false);
            }
            catch (RejectedException) when (session.Get(permanent))
            {
                // The subject or version may be soft-deleted already, so continue with the permanent deletion. If the
                // rejection had another cause, the next request fails too and reports it.
            }

            if (session.Get(permanent))
            {
                await session.Http.RequestAsync(HttpMethod.Delete, $"{path}?permanent=true").ConfigureAwait(false);
            }

            session.Output.WriteResult($"Deleted {text}.", ("deleted", text), ("permanent", session.Get(permanent)));
        }, service: Service.Registry) { name, permanent, yes };
    }

    private static string GetSubjectOrVersionPath(string text)
    {
        var colon = text.LastIndexOf(':');
        var hasVersion = colon > 0
            && int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _);
        if (hasVersion)
        {
            return $"subjects/{Uri.EscapeDataString(text[..colon])}/versions/{text[(colon + 1)..]}";
        }

        return $"subjects/{Uri.EscapeDataString(text)}";
    }

    private static Argument<string> CreateSubjectArgument() =>
        new Argument<string>("SUBJECT").Completing(CompleteSubjectNames);

    private static IEnumerable<string> CompleteSubjectNames(CompletionContext context) =>
        ClusterNames.QueryNames(
            context,
            async (session, cancellation) =>
                (await session.Http.RequestJsonAsync("subjects", cancellation).ConfigureAwait(false))
                    .AsArray()
                    .Select(subject => (string)subject!));
}
