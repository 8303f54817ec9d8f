using System.CommandLine;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors;
using Milena.Wire;

namespace Milena.Cli.Mirrors;

/// <summary><c>milena mirror</c>: replicates topics from another cluster, with cutover and failback.</summary>
internal static class MirrorCommands
{
    public static Command Create() => new("mirror")
    {
        CreateStartCommand(),
        MirrorReports.CreateListCommand(),
        MirrorReports.CreateStatusCommand(),
        MirrorReports.CreateDrillCommand(),
        CreateSwitchCommand(),
        MirrorFailoverCommand.Create(),
        CreateFailbackCommand(),
        CreatePauseCommand(),
        CreateResumeCommand(),
        CreateChangeCommand(),
        CreateStopCommand(),
    };

    public static IEnumerable<string> CompleteMirrorNames(System.CommandLine.Completions.CompletionContext context) =>
        ClusterNames.QueryNames(
            context,
            async (session, cancellation) =>
                (await session.Admin.DescribeMirrorsAsync(cancellation: cancellation).ConfigureAwait(false))
                    .Select(mirror => mirror.Name));

    private static ClusterCommand CreateStartCommand()
    {
        var name = new Argument<string>("NAME");
        var options = new MirrorOptions();
        var dryRun = Options.DryRun();
        var command = new ClusterCommand("start", "follow another cluster, record for record", async session =>
        {
            var settings = options.Read(session);
            if (!settings.ContainsKey("bootstrap.servers") || !settings.ContainsKey("topics"))
            {
                throw new CommandException(
                    "Name the source and its topics, such as: --from kafka1:9092 --topics 'orders.*,payments'");
            }

            // A group that moved without its offsets would skip its backlog, or repeat all records.
            settings.TryAdd("groups", "*");
            var mirror = session.Get(name);
            var isDryRun = session.Get(dryRun);
            var topics = await session.Admin.StartMirrorAsync(mirror, settings, isDryRun).ConfigureAwait(false);
            var unmatched = new MirrorSettings(settings).PatternsWithout(topics).ToList();
            if (unmatched.Count > 0)
            {
                PrintWarnings(session, [$"No topic of the source is taken by: {FormatTopics(unmatched)}"]);
            }

            PrintWarnings(session, options.FindWarnings(session, settings));
            session.Output.WriteResult(
                DescribeStart(mirror, topics, isDryRun), ("mirror", mirror), ("topics", topics), ("dry run", isDryRun));
        }, """
            Its topics are read-only here until their cutover.
            Topics that the source gets later are copied if they match. No record is written to the source.
            Certificate files that --source-config names are read by every node, at the same path.

              milena mirror start old --from kafka1:9092 --topics 'orders.*,payments'
            """) { name, dryRun };
        options.All.ToList().ForEach(command.Add);
        return command;
    }

    private static string DescribeStart(string mirror, IReadOnlyList<string> topics, bool isDryRun)
    {
        var matches = topics.Count == 0
            ? "No topic of the source matches yet"
            : $"It takes {FormatTopics(topics, all: isDryRun)}";
        if (isDryRun)
        {
            return $"The mirror '{mirror}' can be started. {matches}.";
        }

        return $"Started the mirror '{mirror}'. {matches}. To see how far it is: milena mirror status {mirror}";
    }

    private static ClusterCommand CreateChangeCommand()
    {
        var name = CreateNameArgument();
        var options = new MirrorOptions();
        var dryRun = Options.DryRun();
        var unset = new Option<string[]>("--unset")
        {
            HelpName = "KEY",
            Description = "a setting to remove; may be repeated",
            DefaultValueFactory = _ => [],
        };
        var command = new ClusterCommand(
            "change", "change what a mirror copies, its rate or its credentials", async session =>
            {
                var settings = options.Read(session);
                var changes = settings.ToDictionary(setting => setting.Key, string? (setting) => setting.Value);
                foreach (var key in session.Get(unset)!)
                {
                    changes[key] = null;
                }

                if (changes.Count == 0)
                {
                    throw new CommandException("Name what is to change, such as: --topics 'orders.*,payments'");
                }

                await session.Admin.ChangeMirrorAsync(session.Get(name), changes, session.Get(dryRun))
                    .ConfigureAwait(false);
                PrintWarnings(session, options.FindWarnings(session, settings));
                var verb = session.Get(dryRun) ? "Would change" : "Changed";
                session.Output.WriteResult(
                    $"{verb} these settings of the mirror '{session.Get(name)}': {string.Join(", ", changes.Keys)}.",
                    ("mirror", session.Get(name)), ("settings", changes.Keys), ("dry run", session.Get(dryRun)));
            }, """
            New patterns replace the old ones: to add one, repeat the others.
            A topic that is mirrored already stays so, even if it no longer matches. Delete it here to be rid of it.
            """) { name, unset, dryRun };
        options.All.ToList().ForEach(command.Add);
        return command;
    }

    private static ClusterCommand CreateSwitchCommand()
    {
        var name = CreateNameArgument();
        var topics = CreateTopicsArgument();
        var all = CreateAllOption("all topics that follow");
        var dryRun = Options.DryRun();
        var forceNow = new Option<bool>("--now")
        {
            Description = "the source is gone: cut over with the records that are here",
        };
        var wait = CreateWaitOption();
        return new ClusterCommand("switch", "cut over: make mirrored topics writable in this cluster", async session =>
        {
            var admin = session.Admin;
            var mirror = session.Get(name);
            var timeout = ParseTimeout(session.Get(wait)!);
            var (names, described) = await SelectTopicsAsync(
                session, mirror, topics, all, topic => topic.State <= MirrorState.Switched)
                .ConfigureAwait(false);
            await admin.BeginMirrorSwitchAsync(mirror, names, session.Get(forceNow), timeout, validateOnly: true)
                .ConfigureAwait(false);
            var forcedTopics = described.Topics.Where(
                topic => session.Get(forceNow) && topic.State < MirrorState.Switched && names.Contains(topic.Name))
                .ToList();
            await PrintGapsAsync(session, mirror, forcedTopics).ConfigureAwait(false);
            if (session.Get(dryRun))
            {
                var hint = "";
                if (!session.Get(forceNow))
                {
                    hint = " Writers at the source are not looked for.";
                }
                else if (forcedTopics.Count > 0)
                {
                    hint = $" To see what consumers would lose or repeat: milena mirror drill {mirror}";
                }

                session.Output.WriteResult(
                    $"Would cut over {FormatTopics(names, all: true)}.{hint}", ("topics", names), ("dry run", true));
                return;
            }

            try
            {
                var switched = await admin.SwitchMirrorAsync(
                    mirror, names, session.Get(forceNow), timeout, session.Stopped).ConfigureAwait(false);
                PrintCutover(session, switched);
                if (forcedTopics.Count > 0)
                {
                    PrintWarnings(session, ForcedCutoverWarnings.Find(described));
                    PrintWarnings(session, MirrorDrill.NextStepsOf(described));
                }
            }
            catch (MirrorRejectedException e)
            {
                throw new CommandException(e.Message, ExitCodes.Failure);
            }
            catch (OperationCanceledException)
            {
                throw new CommandException(
                    $"The cutover continues in the cluster. To see its end: milena mirror status {mirror}",
                    ExitCodes.Failure);
            }
        }, """
            Stop the topics' writers at the source first.
            The topics are cut over together or not at all: when all records are here, no transaction is open, and the offsets of the
            mirror's --groups are copied. The cluster finishes the cutover even if this command is ended.
            With --now, open transactions are aborted, and records that have not arrived are lost. 'milena mirror drill' shows which.
            """) { name, topics, all, forceNow, wait, dryRun };
    }

    /// <summary>Prints what a forced cutover of these topics would lose.</summary>
    public static async Task PrintGapsAsync(Session session, string mirror, List<MirrorTopic> topics)
    {
        if (topics.Count == 0)
        {
            return;
        }

        var (gaps, warning) = await MirrorDrill.FindGapsAsync(session.Client, mirror, topics).ConfigureAwait(false);
        MirrorReports.PrintGaps(session, gaps);
        if (warning is not null)
        {
            PrintWarnings(session, [warning]);
        }
    }

    public static void PrintCutover(Session session, IEnumerable<MirrorTopic> topics)
    {
        foreach (var topic in topics)
        {
            session.Output.WriteResult(
                $"The topic '{topic.Name}' takes writes here. {topic.Note}".TrimEnd(),
                ("topic", topic.Name), ("offsets", topic.SwitchOffsets), ("note", topic.Note));
        }
    }

    private static ClusterCommand CreateFailbackCommand()
    {
        var name = CreateNameArgument();
        var topics = CreateTopicsArgument();
        var all = CreateAllOption("all topics that are cut over");
        var dryRun = Options.DryRun();
        var finish = new Option<bool>("--finish")
        {
            Description = "also shut writers out here, and follow the source again once it has all",
        };
        var wait = CreateWaitOption();
        var setAside = new SetAsideStep();
        return new ClusterCommand(
            "back", "fail back: send the new records of cut-over topics to the source", async session =>
            {
                var mirror = session.Get(name);
                var finishes = session.Get(finish);
                var isDryRun = session.Get(dryRun);
                var timeout = ParseTimeout(session.Get(wait)!);
                var (names, described) = await SelectTopicsAsync(
                    session, mirror, topics, all, topic => CanFailBack(topic, finishes))
                    .ConfigureAwait(false);
                WarnIfPaused(session, mirror, described, names);
                await WarnIfResultsStayAsync(session, described, names).ConfigureAwait(false);
                await setAside.RunIfRequestedAsync(session, described, names, timeout, isDryRun).ConfigureAwait(false);
                string[] notes = [];
                try
                {
                    if (finishes)
                    {
                        var done = await session.Admin.HandBackMirrorTopicsAsync(
                            mirror, names, timeout, isDryRun, session.Stopped).ConfigureAwait(false);
                        notes = [.. done.Select(topic => topic.Note).OfType<string>().Distinct()];
                    }
                    else
                    {
                        await session.Admin.ReturnMirrorTopicsAsync(mirror, names, finish: false, isDryRun)
                            .ConfigureAwait(false);
                    }
                }
                catch (MirrorRejectedException e)
                {
                    throw new CommandException(e.Message, ExitCodes.Failure);
                }
                catch (Exception e) when (finishes && e is (TimeoutException or OperationCanceledException))
                {
                    var reason = e is TimeoutException ? $"{e.Message}\n" : "";
                    throw new CommandException(
                        $"{reason}The cluster continues. To wait again, repeat the command. "
                        + "To let writers in here again, repeat it without --finish.",
                        ExitCodes.Failure);
                }

                session.Output.WriteResult(
                    DescribeFailback(mirror, names, notes, finishes, isDryRun),
                    ("topics", names), ("notes", notes), ("dry run", isDryRun));
            }, """
            This is the only command that has a mirror write records to its source.
            With --finish, it waits until the topics follow again, and ends with 1 if they do not.
            Without, it does not wait: 'milena mirror status' shows whether the source takes the records.
            To end the flow and keep the topics here: milena mirror switch NAME TOPIC --now
            """) { name, topics, all, finish, setAside.Option, wait, dryRun, setAside.Yes };
    }

    private static bool CanFailBack(MirrorTopic topic, bool finishes) =>
        topic.State >= MirrorState.Switched || (finishes && topic.State == MirrorState.Following);

    private static async Task WarnIfResultsStayAsync(
        Session session, MirrorDescription mirror, IReadOnlyList<string> topics)
    {
        if (string.IsNullOrEmpty(mirror.Settings.GetValueOrDefault("groups")))
        {
            return;
        }

        var staying = mirror.Topics.Where(topic => topic.State == MirrorState.Switched)
            .Select(topic => topic.Name)
            .Except(topics)
            .ToList();
        if (staying.Count > 0)
        {
            PrintWarnings(
                session, [$"Offsets of groups flow back without the results that are in: {FormatTopics(staying)}."]);
        }

        var unmirrored = await ListUnmirroredTopicsAsync(session, mirror).ConfigureAwait(false);
        if (unmirrored.Count > 0)
        {
            var names = FormatTopics(unmirrored);
            PrintWarnings(session, [$"Offsets of groups flow back, but results in unmirrored topics do not: {names}."]);
        }
    }

    /// <summary>Lists the topics outside of a mirror to which this cluster's applications can write.</summary>
    private static async Task<List<string>> ListUnmirroredTopicsAsync(Session session, MirrorDescription mirror)
    {
        var allMirrors = await session.Admin.DescribeMirrorsAsync().ConfigureAwait(false);
        var readOnly = allMirrors.SelectMany(other => other.Topics).Where(topic => topic.State < MirrorState.Switched);
        var topics = await session.Admin.ListTopicsAsync().ConfigureAwait(false);
        return
        [
            .. topics.Select(topic => topic.Name)
                .Where(IsApplicationTopic)
                .Except(mirror.Topics.Concat(readOnly).Select(topic => topic.Name))
                .Order(StringComparer.Ordinal),
        ];
    }

    private static bool IsApplicationTopic(string name) =>
        !name.StartsWith('_')
        && StatefulFeatures.FindTopic(name) is not { IsPerSite: true }
        && !name.EndsWith("ksql_processing_log", StringComparison.Ordinal)
        && !name.Contains(".set-aside-", StringComparison.Ordinal);

    private static void WarnIfPaused(
        Session session, string mirror, MirrorDescription description, IReadOnlyList<string> topics)
    {
        if (description.IsPaused)
        {
            PrintWarnings(session, [$"No records flow while the mirror is paused: milena mirror resume {mirror}"]);
        }

        var paused = description.Topics.Where(topic => topic.IsPaused && topics.Contains(topic.Name))
            .Select(topic => topic.Name)
            .ToList();
        if (paused.Count > 0)
        {
            PrintWarnings(
                session,
                [$"No records of paused topics flow: milena mirror resume {mirror} {string.Join(' ', paused)}"]);
        }
    }

    private static string DescribeFailback(
        string mirror, IReadOnlyList<string> topics, string[] notes, bool finishes, bool isDryRun)
    {
        if (isDryRun)
        {
            var finishClause = finishes ? ", and shut writers out here" : "";
            return $"Would send the new records of {FormatTopics(topics, all: true)} to the source{finishClause}. "
                + "Whether the source can take them is not checked.";
        }

        if (finishes)
        {
            return string.Join(
                ' ',
                [
                    $"The source has all records of {FormatTopics(topics)}. Write there; this cluster follows.",
                    "A batch that a producer resends there may be stored twice.",
                    .. notes,
                ]);
        }

        return $"The mirror will send the new records of {FormatTopics(topics)} to the source. To see whether they arrive: milena mirror status {mirror}";
    }

    private static ClusterCommand CreatePauseCommand()
    {
        var name = CreateNameArgument();
        var topics = CreateTopicsArgument();
        return new ClusterCommand("pause", "stop copying for a while: everything, or some topics", async session =>
        {
            await session.Admin.PauseMirrorAsync(session.Get(name), ReadTopicNames(session, topics))
                .ConfigureAwait(false);
            ReportPauseChange(session, "Paused", session.Get(name), ReadTopicNames(session, topics));
        }, "Records that the source deletes meanwhile never arrive.") { name, topics };
    }

    private static ClusterCommand CreateResumeCommand()
    {
        var name = CreateNameArgument();
        var topics = CreateTopicsArgument();
        return new ClusterCommand("resume", "end a pause, or mirror a deleted topic again", async session =>
        {
            await session.Admin.ResumeMirrorAsync(session.Get(name), ReadTopicNames(session, topics))
                .ConfigureAwait(false);
            ReportPauseChange(session, "Resumed", session.Get(name), ReadTopicNames(session, topics));
        }, "Topics that were paused by name are resumed by name.") { name, topics };
    }

    private static ClusterCommand CreateStopCommand()
    {
        var name = CreateNameArgument();
        var dryRun = Options.DryRun();
        var yes = Options.Yes();
        var delete = new Option<bool>("--delete-topics")
        {
            Description = "delete the topics here that are not cut over",
        };
        return new ClusterCommand("stop", "remove a mirror, which makes failback impossible", async session =>
        {
            var mirror = session.Get(name);
            var deleted = await session.Admin.StopMirrorAsync(mirror, session.Get(delete), validateOnly: true)
                .ConfigureAwait(false);
            // Warn now: once the mirror is gone, nothing reports the records that were left at the source.
            var statuses = await session.Admin.MirrorStatusAsync(mirror).ConfigureAwait(false);
            var divergedTopics = statuses[0].Topics
                .Where(topic => topic is { State: MirrorState.Switched, Health: MirrorHealth.Failing }).ToList();
            PrintWarnings(session, divergedTopics.Select(topic => $"{topic.Name}: {topic.Problem}"));
            if (!session.Get(dryRun))
            {
                if (deleted.Count > 0)
                {
                    session.Confirm(yes, $"This deletes {FormatTopics(deleted)} from this cluster.");
                }
                else if (divergedTopics.Count > 0)
                {
                    session.Confirm(yes, "The mirror's warnings end with it.");
                }

                deleted = await session.Admin.StopMirrorAsync(mirror, deleteTopics: deleted.Count > 0)
                    .ConfigureAwait(false);
            }

            session.Output.WriteResult(
                DescribeStop(mirror, deleted, session.Get(dryRun)),
                ("mirror", mirror), ("deleted", deleted), ("dry run", session.Get(dryRun)));
        }, """
            Topics that are cut over stay, as ordinary topics. The source keeps its records.
            Offsets of groups are no longer copied, so move all consumers first.
            """) { name, delete, dryRun, yes };
    }

    private static string DescribeStop(string mirror, IReadOnlyList<string> deletedTopics, bool isDryRun)
    {
        var stopVerb = isDryRun ? "Would stop" : "Stopped";
        if (deletedTopics.Count == 0)
        {
            return $"{stopVerb} the mirror '{mirror}'.";
        }

        var deleteVerb = isDryRun ? "delete" : "deleted";
        return $"{stopVerb} the mirror '{mirror}', and {deleteVerb} {FormatTopics(deletedTopics, all: isDryRun)}.";
    }

    /// <returns>The named topics, or all eligible topics with --all, and the mirror's description.</returns>
    private static async Task<(IReadOnlyList<string> Names, MirrorDescription Mirror)> SelectTopicsAsync(
        Session session, string mirror, Argument<string[]> topics, Option<bool> all, Func<MirrorTopic, bool> isEligible)
    {
        var namedTopics = ReadTopicNames(session, topics);
        // Exactly one of --all and a list of topics must be given.
        if (session.Get(all) == (namedTopics.Length > 0))
        {
            throw new CommandException("Name topics, or give --all.");
        }

        var described = (await session.Admin.DescribeMirrorsAsync(mirror).ConfigureAwait(false))[0];
        IReadOnlyList<string> names = session.Get(all) ? SelectAllTopics(session, described, isEligible) : namedTopics;
        return (names, described);
    }

    /// <summary>Selects all eligible topics, and warns of those that the mirror could not take.</summary>
    public static List<string> SelectAllTopics(
        Session session, MirrorDescription described, Func<MirrorTopic, bool> isEligible)
    {
        var eligibleTopics = described.Topics.Where(isEligible).Select(topic => topic.Name).ToList();
        var notMirrored = described.Rounds.Where(round => round.Kind == "topics")
            .SelectMany(round => round.Notes)
            .Where(note => note.IsWarning)
            .Select(note => note.Subject).Except(described.Topics.Select(topic => topic.Name)).ToList();
        if (notMirrored.Count > 0)
        {
            PrintWarnings(session, [$"Left out, since not mirrored: {FormatTopics(notMirrored)}."]);
        }

        if (eligibleTopics.Count == 0)
        {
            throw new CommandException(
                $"The mirror has no such topics. See: milena mirror status {described.Name}", ExitCodes.Failure);
        }

        return eligibleTopics;
    }

    /// <summary>Also accepts comma-separated names, as --topics does. Topic names cannot contain commas.</summary>
    private static string[] ReadTopicNames(Session session, Argument<string[]> topics) =>
        [.. session.Get(topics).SelectMany(names => names.Split(',', StringSplitOptions.TrimEntries)).Distinct()];

    public static void PrintWarnings(Session session, IEnumerable<string> warnings)
    {
        foreach (var warning in warnings)
        {
            session.Terminal.Errors.WriteLine($"{CommandTree.Program}: {SafeText.Line(warning)}");
        }
    }

    private static void ReportPauseChange(Session session, string verb, string mirror, string[] topics)
    {
        var scope = topics.Length > 0 ? $"{FormatTopics(topics)} of " : "";
        session.Output.WriteResult($"{verb} {scope}the mirror '{mirror}'.", ("mirror", mirror), ("topics", topics));
    }

    private static string FormatTopics(IReadOnlyList<string> topics, bool all = false)
    {
        const int MaxShown = 10;
        if (all || topics.Count <= MaxShown)
        {
            return string.Join(", ", topics);
        }

        return $"{string.Join(", ", topics.Take(MaxShown))} and {topics.Count - MaxShown} more";
    }

    private static Option<string> CreateWaitOption() => new("--wait")
    {
        HelpName = "TIME",
        Description = "how long to wait for the last records and open transactions  (default: 60s)",
        DefaultValueFactory = _ => "60s",
    };

    private static TimeSpan ParseTimeout(string text)
    {
        var now = DateTimeOffset.UtcNow;
        // TimeText parses a duration such as "30s" as the point in time that long before now.
        if (!TimeText.TryParse(text, now, out var ago) || ago > now)
        {
            throw new CommandException($"'{text}' is no length of time, such as 30s, 15m or 2h.");
        }

        return now - ago;
    }

    public static Argument<string> CreateNameArgument() =>
        new Argument<string>("NAME").Completing(CompleteMirrorNames);

    private static Argument<string[]> CreateTopicsArgument() =>
        new Argument<string[]>("TOPIC") { Arity = ArgumentArity.ZeroOrMore }.Completing(ClusterNames.Topics);

    private static Option<bool> CreateAllOption(string description) => new("--all") { Description = description };
}
