using System.CommandLine;
using System.Diagnostics;
using Milena.Cli.Access;
using Milena.Cli.Services;
using Milena.Client;
using Milena.Model;
using Milena.Operations;
using Milena.Operations.Resources;
using Milena.Sql.Testing;

namespace Milena.Cli.Resources;

/// <summary>
/// <c>milena plan</c>, <c>milena apply</c> and <c>milena export</c>: the resources of a cluster in one file.
/// </summary>
internal static class ResourceCommands
{
    /// <summary>How many names to list in the warning about resources that are not in the file.</summary>
    private const int MaxKeptShown = 5;

    /// <summary>How long to wait for applied changes to become visible in the cluster.</summary>
    private static readonly TimeSpan PropagationTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    public static Command CreatePlan()
    {
        var options = new PlanArguments();
        var exitCode = new Option<bool>("--exit-code")
        {
            Description = $"end with {ExitCodes.Differs} if something would change",
        };
        return new ClusterCommand(
            "plan",
            "show what it takes to give a cluster the resources of a file",
            session => options.RunAsync(session, run =>
            {
                PrintChanges(session, run.Plan.Changes);
                if (ListUncountedSteps(run.Plan) is { } titles)
                {
                    session.Warn([$"Secrets cannot be compared, so 'milena apply' always sets those of: {titles}."]);
                }

                if (run.Plan.Changes.Count == 0)
                {
                    PrintUnlessJson(session, "Nothing would change.");
                    return Task.FromResult(ExitCodes.Success);
                }

                PrintUnlessJson(session, $"The plan: {SummarizeChanges(run.Plan.Changes)}.");
                return Task.FromResult(session.Get(exitCode) ? ExitCodes.Differs : ExitCodes.Success);
            }),
            "It changes nothing, and ends with 1 if the file asks for something that cannot be done. 'milena export' shows what a file looks like.")
        { options.File, options.All, exitCode };
    }

    public static Command CreateApply()
    {
        var options = new PlanArguments();
        var yes = Options.Yes();
        return new ClusterCommand(
            "apply",
            "give a cluster the topics, ACLs, schemas and other resources of a file",
            session => options.RunAsync(session, run => ApplyPlanAsync(session, run, yes)),
            "It checks everything first, as 'milena plan' does, and asks before it deletes anything or lets brokers delete records.")
        { options.File, options.All, yes };
    }

    public static Command CreateExport()
    {
        var services = new ServiceOptions();
        var only = new Option<string?>("--only")
        {
            HelpName = "KIND,...",
            Description = $"only some of {string.Join(", ", ResourceServers.Kinds)}",
        };
        return new ClusterCommand(
            "export", "write the resources of a cluster as a file for 'milena apply'", async session =>
            {
                var kinds = session.Get(only)?.Split(',', StringSplitOptions.TrimEntries) ?? ResourceServers.Kinds;
                if (kinds.Except(ResourceServers.Kinds).FirstOrDefault() is { } unknown)
                {
                    throw new CommandException(
                        $"--only takes {string.Join(", ", ResourceServers.Kinds)}, not '{unknown}'.{Hints.For(unknown, ResourceServers.Kinds)}");
                }

                if (session.Output.IsJson)
                {
                    throw new CommandException("Resources are exported as YAML. Leave out --output json.");
                }

                using var connections = services.Open(session);
                var set = new ResourceSet();
                var secrets = new Secrets();
                foreach (var kind in kinds)
                {
                    var service = FindServiceForSection(kind);
                    var isOptional = service is not null
                        && !session.Has(only)
                        && !connections.HasConfiguredUrl(service);
                    try
                    {
                        set = await connections.Servers.ExportAsync(kind, set, secrets, note => session.Warn([note]));
                    }
                    catch (Exception e)
                        when (isOptional && (!connections.HasKnownUrl(service!) || ServiceConnections.IsUnreachable(e)))
                    {
                        session.Warn(
                            [$"The section '{kind}' is left out. Name the {service!.Name} with {service.Option} URL."]);
                    }
                    catch (Exception e) when (isOptional && IsServerError(e) && connections.HasReportedUrl(service!))
                    {
                        session.Warn([$"The section '{kind}' is left out: {secrets.Hide(e.Message)}"]);
                    }
                    catch (Exception e) when (IsServerError(e))
                    {
                        throw CreateRedactedError(
                            $"The section '{kind}' cannot be read: ", e, secrets, " --only leaves sections out.");
                    }
                }

                session.Terminal.Output.Write(ResourceWriter.TextOf(set));
                return set.HasHiddenStatements ? ExitCodes.Failure : ExitCodes.Success;
            }, "It writes YAML to standard output, with the name of a variable in place of each secret.")
            {
                only,
                services.All,
            };
    }

    private static Service? FindServiceForSection(string kind) => kind switch
    {
        "schemas" => Service.Registry,
        "connectors" => Service.Connect,
        "sql" => Service.Sql,
        _ => null,
    };

    private static async Task<int> ApplyPlanAsync(Session session, FileRun run, Option<bool> yes)
    {
        var steps = run.Plan.Steps;
        var losses = steps.Where(change => change.Loss is not null).ToList();
        if (losses.Count > 0 && !session.Get(yes))
        {
            session.Warn(losses.Select(change => $"{FormatAction(change)} {change.Title}: {change.Loss}"));
            session.Confirm(yes, "This cannot be undone.");
        }

        // Ctrl+C takes effect only between changes, so that the output shows exactly which changes were applied.
        var stopped = session.Stopped;
        var changeCount = run.Plan.Changes.Count;
        var appliedCount = 0;
        foreach (var change in steps)
        {
            var progressNote = $"\n{appliedCount} of {ErrorText.Count(changeCount, "change")} were made, as listed. Apply the file again for the others.";
            if (stopped.IsCancellationRequested)
            {
                throw new CommandException($"Stopped.{progressNote}", ExitCodes.Failure);
            }

            try
            {
                await change.ApplyAsync(CancellationToken.None);
            }
            catch (Exception e) when (IsServerError(e))
            {
                throw CreateRedactedError(
                    $"Cannot {FormatAction(change)} {change.Title}: ", e, run.Secrets, progressNote);
            }

            if (run.Plan.CountsAsChange(change))
            {
                appliedCount++;
                PrintChanges(session, [change]);
            }
        }

        var renewed = ListUncountedSteps(run.Plan);
        if (renewed is not null)
        {
            PrintUnlessJson(session, $"Set the secrets of: {renewed}.");
        }

        if (changeCount == 0)
        {
            PrintUnlessJson(session, renewed is null ? "Nothing has to change." : "Nothing else has to change.");
            return ExitCodes.Success;
        }

        await WaitForPropagationAsync(session, run, stopped);
        PrintUnlessJson(session, $"Applied: {SummarizeChanges(run.Plan.Changes)}.");
        return ExitCodes.Success;
    }

    /// <returns>Null if all steps count as changes.</returns>
    private static string? ListUncountedSteps(ResourcePlan plan)
    {
        var titles = plan.Steps.Where(step => !plan.CountsAsChange(step)).Select(step => step.Title).ToList();
        return titles.Count == 0 ? null : string.Join(", ", titles);
    }

    /// <summary>Waits until the servers report the changes, so that the next command finds them.</summary>
    private static async Task WaitForPropagationAsync(Session session, FileRun run, CancellationToken stopped)
    {
        var waited = Stopwatch.StartNew();
        while (!stopped.IsCancellationRequested)
        {
            string pendingChanges;
            try
            {
                pendingChanges = string.Join(", ", (await run.PlanAgainAsync()).Changes.Select(change => change.Title));
            }
            catch (Exception e) when (IsServerError(e))
            {
                pendingChanges = run.Secrets.Hide(e.Message);
            }

            if (pendingChanges.Length == 0)
            {
                return;
            }

            if (waited.Elapsed > PropagationTimeout)
            {
                session.Warn(
                [
                    $"All changes were accepted, but the cluster does not report them as the file has them: {pendingChanges}",
                ]);
                return;
            }

            await Task.Delay(PollInterval, CancellationToken.None);
        }
    }

    private static void PrintChanges(Session session, IEnumerable<ResourceChange> changes)
    {
        foreach (var change in changes)
        {
            // The symbols +, ~ and - stand for addition, update and deletion, in the order of the enum.
            session.Output.WriteResult(
                $"{"+~-"[(int)change.Action]} {change.Title}",
                ("action", FormatAction(change)),
                ("kind", change.Kind),
                ("name", change.Name),
                ("details", change.Details),
                ("loss", change.Loss));
            foreach (var detail in change.Details)
            {
                PrintUnlessJson(session, $"    {detail}");
            }

            if (change.Loss is not null)
            {
                PrintUnlessJson(session, $"    ! {change.Loss}");
            }
        }

        session.Output.Flush();
    }

    /// <summary>Prints a message in text mode only. JSON output contains nothing but the changes.</summary>
    private static void PrintUnlessJson(Session session, string sentence)
    {
        if (!session.Output.IsJson)
        {
            session.Output.WriteResult(sentence);
        }
    }

    private static string FormatAction(ResourceChange change) => change.Action.ToString().ToLowerInvariant();

    private static string SummarizeChanges(IEnumerable<ResourceChange> changes)
    {
        string[] nounsByAction = ["addition", "update", "deletion"];
        var counts = changes.CountBy(change => change.Action)
            .OrderBy(count => count.Key)
            .Select(count => ErrorText.Count(count.Value, nounsByAction[(int)count.Key]));
        return string.Join(", ", counts);
    }

    private static bool IsServerError(Exception error) =>
        error is ClientException || ServiceConnections.IsServiceError(error);

    private static CommandException CreateRedactedError(
        string prefix, Exception error, Secrets secrets, string suffix = "")
    {
        var reason = error is ClientException rejection ? ErrorText.Of(rejection) : error.Message;
        var isUnreachable = ServiceConnections.IsUnreachable(error)
            || error is ClientException
            {
                Code: ErrorCode.NetworkException or ErrorCode.RequestTimedOut
                or ErrorCode.SaslAuthenticationFailed
            };
        var exitCode = isUnreachable ? ExitCodes.Unreachable : ExitCodes.Failure;
        return new CommandException(prefix + secrets.Hide(reason) + suffix, exitCode);
    }

    /// <summary>The plan for one resource file, with a callback that plans again to see which changes remain.</summary>
    private sealed record FileRun(ResourcePlan Plan, Secrets Secrets, Func<Task<ResourcePlan>> PlanAgainAsync);

    /// <summary>The arguments and the planning step that <c>plan</c> and <c>apply</c> share.</summary>
    private sealed class PlanArguments
    {
        private readonly ServiceOptions _services = new();

        private readonly Option<bool> _prune = new("--prune")
        {
            Description = "also delete the resources and settings that the file does not name, in the sections that it has"
        };

        private readonly Option<bool> _pruneInUse = new("--prune-in-use")
        {
            Description = "let --prune delete topics that running groups use",
        };

        private readonly Option<bool> _secrets = new("--secrets")
        {
            Description = "require all passwords and secret settings of brokers, and count them as changes"
        };

        private readonly Option<bool> _unchecked = new("--unchecked-sql")
        {
            Description = "leave it to the server to find mistakes in SQL",
        };

        public Argument<string> File { get; } = new("FILE") { Description = "the resources, in YAML or JSON" };

        public IReadOnlyList<Option> All => [_prune, _pruneInUse, _secrets, _unchecked, .. _services.All];

        /// <summary>
        /// Computes the plan and passes it to <paramref name="work"/>. Throws if the plan has errors.
        /// </summary>
        public async Task<int> RunAsync(Session session, Func<FileRun, Task<int>> work)
        {
            var path = session.Get(File);
            var desiredResources = ResourceFile.Read(path);
            var secrets = new Secrets();
            var login = session.Settings.Security.Sasl is { IsDelegationToken: false, User: { Length: > 0 } user }
                ? user
                : null;
            var options = new PlanOptions(
                session.Get(_prune), session.Get(_secrets), session.Get(_unchecked) ? null : DryRun.Run, login)
            {
                SqlTopics = StatementTopics.Find,
                IsPasswordRefused = new PasswordCheck(session).IsRefusedAsync,
                PrunesTopicsInUse = session.Get(_pruneInUse),
            };
            using var connections = _services.Open(session);
            ResourcePlan plan;
            try
            {
                plan = await ResourcePlan.MakeAsync(desiredResources, connections.Servers, options, secrets);
            }
            catch (Exception e) when (IsServerError(e))
            {
                throw CreateRedactedError("The resources cannot be read: ", e, secrets);
            }

            session.Warn(plan.Notes);
            if (plan.Errors.Count > 0)
            {
                var lines = plan.Errors.OrderBy(error => error.Line)
                    .Select(error => $"{FormatLocation(path, error.Line)}: {error.Reason}");
                throw new CommandException(
                    string.Join('\n', lines.Distinct().Append("Nothing was changed.")), ExitCodes.Failure);
            }

            if (plan.Kept.Count > 0)
            {
                var names = string.Join(", ", plan.Kept.Take(MaxKeptShown));
                var ending = plan.Kept.Count > MaxKeptShown ? $" and {plan.Kept.Count - MaxKeptShown} more." : ".";
                session.Warn([$"Not in the file, and kept without --prune: {names}{ending}"]);
            }

            var recheckOptions = options with { CountsSecrets = false, DryRun = null };
            return await work(
                new(plan, secrets, () =>
                    ResourcePlan.MakeAsync(desiredResources, connections.Servers, recheckOptions, secrets)));
        }

        private static string FormatLocation(string path, int line) => line > 0 ? $"{path}, line {line}" : path;
    }
}
