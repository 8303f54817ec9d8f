using System.CommandLine;
using Milena.Client;
using Milena.Operations.Mirrors;
using Milena.Wire;

namespace Milena.Cli.Mirrors;

/// <summary><c>milena mirror</c>: follows another cluster, and moves its topics here and back.</summary>
internal static class MirrorCommands
{
    public static Command Create() => new("mirror")
    {
        Start(), MirrorReports.List(), MirrorReports.Status(), MirrorReports.Drill(), Switch(), Back(), Pause(), Resume(), Change(), Stop(),
    };

    public static IEnumerable<string> Names(System.CommandLine.Completions.CompletionContext context) => ClusterNames.Ask(
        context,
        async (session, cancellation) =>
            (await session.Admin.DescribeMirrorsAsync(cancellation: cancellation).ConfigureAwait(false)).Select(mirror => mirror.Name));

    private static ClusterCommand Start()
    {
        var name = new Argument<string>("NAME");
        var options = new MirrorOptions();
        var dryRun = Options.DryRun();
        var command = new ClusterCommand("start", "follow another cluster, record for record", async session =>
        {
            var settings = options.Read(session);
            if (!settings.ContainsKey("bootstrap.servers") || !settings.ContainsKey("topics"))
            {
                throw new CommandException("Name the source and its topics, such as: --from kafka1:9092 --topics 'orders.*,payments'");
            }

            var topics = await session.Admin.StartMirrorAsync(session.Get(name), settings, session.Get(dryRun)).ConfigureAwait(false);
            var unmatched = new MirrorSettings(settings).PatternsWithout(topics).ToList();
            Warn(session, unmatched.Count > 0 ? [$"No topic of the source is taken by: {Listed(unmatched)}"] : []);
            Warn(session, options.Warnings(session, settings));
            Warn(session, settings.ContainsKey("groups") ? [] : ["Without --groups no offsets are copied, so consumers that move lose their place."]);
            var chosen = topics.Count == 0 ? "No topic of the source matches yet" : $"It takes {Listed(topics, all: session.Get(dryRun))}";
            session.Output.Done(
                session.Get(dryRun)
                    ? $"The mirror '{session.Get(name)}' can be started. {chosen}."
                    : $"Started the mirror '{session.Get(name)}'. {chosen}. To see how far it is: milena mirror status {session.Get(name)}",
                ("mirror", session.Get(name)), ("topics", topics), ("dry run", session.Get(dryRun)));
        }, """
            Its topics are read-only here until their cutover.
            Topics that the source gets later are copied if they match. Nothing is written to the source.
            Certificate files that --source-config names are read by every node, at the same path.

              milena mirror start old --from kafka1:9092 --topics 'orders.*,payments' --groups '*'
            """) { name, dryRun };
        options.All.ToList().ForEach(command.Add);
        return command;
    }

    private static ClusterCommand Change()
    {
        var name = Name();
        var options = new MirrorOptions();
        var dryRun = Options.DryRun();
        var unset = new Option<string[]>("--unset")
        {
            HelpName = "KEY",
            Description = "a setting to remove; may be repeated",
            DefaultValueFactory = _ => [],
        };
        var command = new ClusterCommand("change", "change what a mirror copies, its rate or its credentials", async session =>
        {
            var settings = options.Read(session);
            var changes = settings.ToDictionary(setting => setting.Key, string? (setting) => setting.Value);
            Array.ForEach(session.Get(unset)!, key => changes[key] = null);
            if (changes.Count == 0)
            {
                throw new CommandException("Name what is to change, such as: --topics 'orders.*,payments'");
            }

            await session.Admin.ChangeMirrorAsync(session.Get(name), changes, session.Get(dryRun)).ConfigureAwait(false);
            Warn(session, options.Warnings(session, settings));
            session.Output.Done(
                $"{(session.Get(dryRun) ? "Would change" : "Changed")} these settings of the mirror '{session.Get(name)}': "
                    + $"{string.Join(", ", changes.Keys)}.",
                ("mirror", session.Get(name)), ("settings", changes.Keys), ("dry run", session.Get(dryRun)));
        }, """
            New patterns replace the old ones: to add one, repeat the others.
            A topic that is mirrored already stays so, even if it no longer matches. Delete it here to be rid of it.
            """) { name, unset, dryRun };
        options.All.ToList().ForEach(command.Add);
        return command;
    }

    private static ClusterCommand Switch()
    {
        var name = Name();
        var topics = Topics();
        var all = All("all topics that follow");
        var dryRun = Options.DryRun();
        var now = new Option<bool>("--now") { Description = "the source is gone: cut over with the records that are here" };
        var wait = Wait();
        return new ClusterCommand("switch", "cut over: make mirrored topics writable in this cluster", async session =>
        {
            var admin = session.Admin;
            var mirror = session.Get(name);
            var timeout = TimeoutOf(session.Get(wait)!);
            var (names, described) = await ChooseAsync(session, mirror, topics, all, topic => topic.State <= MirrorState.Switched)
                .ConfigureAwait(false);
            await admin.BeginMirrorSwitchAsync(mirror, names, session.Get(now), timeout, validateOnly: true).ConfigureAwait(false);
            var forced = described.Topics.Where(topic => session.Get(now) && topic.State < MirrorState.Switched && names.Contains(topic.Name))
                .ToList();
            if (forced.Count > 0)
            {
                var (gaps, warning) = await MirrorDrill.FindGapsAsync(session.Client, mirror, forced).ConfigureAwait(false);
                MirrorReports.Write(session, gaps);
                Warn(session, warning is null ? [] : [warning]);
            }

            if (session.Get(dryRun))
            {
                var hint = !session.Get(now) ? " Writers at the source are not looked for."
                    : forced.Count > 0 ? $" To see what consumers would lose or repeat: milena mirror drill {mirror}"
                    : "";
                session.Output.Done($"Would cut over {Listed(names, all: true)}.{hint}", ("topics", names), ("dry run", true));
                return;
            }

            try
            {
                foreach (var topic in await admin.SwitchMirrorAsync(mirror, names, session.Get(now), timeout, session.Stopped).ConfigureAwait(false))
                {
                    session.Output.Done(
                        $"The topic '{topic.Name}' takes writes here. {topic.Note}".TrimEnd(),
                        ("topic", topic.Name), ("offsets", topic.SwitchOffsets), ("note", topic.Note));
                }

                Warn(session, forced.Count > 0 ? MirrorDrill.NextStepsOf(described) : []);
            }
            catch (MirrorRejectedException e)
            {
                throw new CommandException(e.Message, ExitCodes.Failure);
            }
            catch (OperationCanceledException)
            {
                throw new CommandException($"The cutover continues in the cluster. To see its end: milena mirror status {mirror}", ExitCodes.Failure);
            }
        }, """
            Stop the topics' writers at the source first.
            The topics are cut over together or not at all: when all records are here, no transaction is open, and the offsets of the
            mirror's --groups are copied. The cluster finishes the cutover even if this command is ended.
            With --now, open transactions are aborted, and records that have not arrived are lost. 'milena mirror drill' shows which.
            """) { name, topics, all, now, wait, dryRun };
    }

    private static ClusterCommand Back()
    {
        var name = Name();
        var topics = Topics();
        var all = All("all topics that are cut over");
        var dryRun = Options.DryRun();
        var finish = new Option<bool>("--finish") { Description = "also shut writers out here, and follow the source again once it has all" };
        var wait = Wait();
        return new ClusterCommand("back", "fail back: send the new records of cut-over topics to the source", async session =>
        {
            var mirror = session.Get(name);
            var finishes = session.Get(finish);
            var isDry = session.Get(dryRun);
            var timeout = TimeoutOf(session.Get(wait)!);
            var (names, described) = await ChooseAsync(
                session, mirror, topics, all, topic => topic.State >= MirrorState.Switched || (finishes && topic.State == MirrorState.Following))
                .ConfigureAwait(false);
            var paused = described.Topics.Where(topic => topic.IsPaused && names.Contains(topic.Name)).Select(topic => topic.Name).ToList();
            Warn(session, described.IsPaused ? [$"No records flow while the mirror is paused: milena mirror resume {mirror}"] : []);
            Warn(session, paused.Count > 0 ? [$"No records of paused topics flow: milena mirror resume {mirror} {string.Join(' ', paused)}"] : []);
            string[] notes = [];
            try
            {
                if (finishes)
                {
                    var done = await session.Admin.HandBackMirrorTopicsAsync(mirror, names, timeout, isDry, session.Stopped).ConfigureAwait(false);
                    notes = [.. done.Select(topic => topic.Note).OfType<string>().Distinct()];
                }
                else
                {
                    await session.Admin.ReturnMirrorTopicsAsync(mirror, names, finish: false, isDry).ConfigureAwait(false);
                }
            }
            catch (MirrorRejectedException e)
            {
                throw new CommandException(e.Message, ExitCodes.Failure);
            }
            catch (Exception e) when (finishes && e is (TimeoutException or OperationCanceledException))
            {
                throw new CommandException(
                    $"{(e is TimeoutException ? $"{e.Message}\n" : "")}The cluster continues. To wait again, repeat the command. "
                    + "To let writers in here again, repeat it without --finish.",
                    ExitCodes.Failure);
            }

            session.Output.Done(
                isDry ? $"Would send the new records of {Listed(names, all: true)} to the source{(finishes ? ", and shut writers out here" : "")}. "
                    + "Whether the source can take them is not checked."
                : finishes ? string.Join(' ', [$"The source has all records of {Listed(names)}. Write there; this cluster follows.", .. notes])
                : $"The mirror will send the new records of {Listed(names)} to the source. To see whether they arrive: milena mirror status {mirror}",
                ("topics", names), ("notes", notes), ("dry run", isDry));
        }, """
            This is the only command that has a mirror write to its source.
            With --finish, it waits until the topics follow again, and ends with 1 if they do not.
            Without, it does not wait: 'milena mirror status' shows whether the source takes the records.
            To end the flow and keep the topics here: milena mirror switch NAME TOPIC --now
            """) { name, topics, all, finish, wait, dryRun };
    }

    private static ClusterCommand Pause()
    {
        var name = Name();
        var topics = Topics();
        return new ClusterCommand("pause", "stop copying for a while: everything, or some topics", async session =>
        {
            await session.Admin.PauseMirrorAsync(session.Get(name), Named(session, topics)).ConfigureAwait(false);
            Done(session, "Paused", session.Get(name), Named(session, topics));
        }, "Records that the source deletes meanwhile never arrive.") { name, topics };
    }

    private static ClusterCommand Resume()
    {
        var name = Name();
        var topics = Topics();
        return new ClusterCommand("resume", "end a pause, or mirror a deleted topic again", async session =>
        {
            await session.Admin.ResumeMirrorAsync(session.Get(name), Named(session, topics)).ConfigureAwait(false);
            Done(session, "Resumed", session.Get(name), Named(session, topics));
        }, "Topics that were paused by name are resumed by name.") { name, topics };
    }

    private static ClusterCommand Stop()
    {
        var name = Name();
        var dryRun = Options.DryRun();
        var yes = Options.Yes();
        var delete = new Option<bool>("--delete-topics") { Description = "delete the topics here that are not cut over" };
        return new ClusterCommand("stop", "remove a mirror, which makes failback impossible", async session =>
        {
            var mirror = session.Get(name);
            var deleted = await session.Admin.StopMirrorAsync(mirror, session.Get(delete), validateOnly: true).ConfigureAwait(false);
            // Nothing tells of records that were left at the source once the mirror is gone.
            var parted = (await session.Admin.MirrorStatusAsync(mirror).ConfigureAwait(false))[0].Topics
                .Where(topic => topic is { State: MirrorState.Switched, Health: MirrorHealth.Failing }).ToList();
            Warn(session, parted.Select(topic => $"{topic.Name}: {topic.Problem}"));
            if (!session.Get(dryRun))
            {
                if (deleted.Count > 0 || parted.Count > 0)
                {
                    session.Confirm(
                        yes, deleted.Count > 0 ? $"This deletes {Listed(deleted)} from this cluster." : "The mirror's warnings end with it.");
                }

                deleted = await session.Admin.StopMirrorAsync(mirror, deleteTopics: deleted.Count > 0).ConfigureAwait(false);
            }

            var (stop, erase) = session.Get(dryRun) ? ("Would stop", "delete") : ("Stopped", "deleted");
            session.Output.Done(
                $"{stop} the mirror '{mirror}'{(deleted.Count > 0 ? $", and {erase} {Listed(deleted, all: session.Get(dryRun))}" : "")}.",
                ("mirror", mirror), ("deleted", deleted), ("dry run", session.Get(dryRun)));
        }, """
            Topics that are cut over stay, as ordinary topics. Nothing changes at the source.
            Offsets of groups are no longer copied, so move all consumers first.
            """) { name, delete, dryRun, yes };
    }

    /// <returns>The names that the user means, and the mirror.</returns>
    private static async Task<(IReadOnlyList<string> Names, MirrorDescription Mirror)> ChooseAsync(
        Session session, string mirror, Argument<string[]> topics, Option<bool> all, Func<MirrorTopic, bool> isOfAll)
    {
        var named = Named(session, topics);
        if (session.Get(all) == (named.Length > 0))
        {
            throw new CommandException("Name topics, or give --all.");
        }

        var described = (await session.Admin.DescribeMirrorsAsync(mirror).ConfigureAwait(false))[0];
        var found = described.Topics.Where(isOfAll).Select(topic => topic.Name).ToList();
        var notMirrored = described.Rounds.Where(round => round.Kind == "topics").SelectMany(round => round.Notes).Where(note => note.IsWarning)
            .Select(note => note.Subject).Except(described.Topics.Select(topic => topic.Name)).ToList();
        if (session.Get(all) && notMirrored.Count > 0)
        {
            Warn(session, [$"Left out, since not mirrored: {Listed(notMirrored)}."]);
        }

        return named.Length > 0 ? (named, described)
            : found.Count > 0 ? (found, described)
            : throw new CommandException($"The mirror has no such topics. See: milena mirror status {mirror}", ExitCodes.Failure);
    }

    /// <summary>No topic has a comma in its name, and --topics has taught users to put commas in between.</summary>
    private static string[] Named(Session session, Argument<string[]> topics) =>
        [.. session.Get(topics).SelectMany(names => names.Split(',', StringSplitOptions.TrimEntries)).Distinct()];

    private static void Warn(Session session, IEnumerable<string> warnings)
    {
        foreach (var warning in warnings)
        {
            session.Terminal.Errors.WriteLine($"{CommandTree.Program}: {SafeText.Line(warning)}");
        }
    }

    private static void Done(Session session, string verb, string mirror, string[] topics) => session.Output.Done(
        $"{verb} {(topics.Length > 0 ? $"{Listed(topics)} of " : "")}the mirror '{mirror}'.", ("mirror", mirror), ("topics", topics));

    private static string Listed(IReadOnlyList<string> topics, bool all = false)
    {
        const int MaxShown = 10;
        return all || topics.Count <= MaxShown
            ? string.Join(", ", topics)
            : $"{string.Join(", ", topics.Take(MaxShown))} and {topics.Count - MaxShown} more";
    }

    private static Option<string> Wait() => new("--wait")
    {
        HelpName = "TIME",
        Description = "how long to wait for the last records and open transactions  (default: 60s)",
        DefaultValueFactory = _ => "60s",
    };

    private static TimeSpan TimeoutOf(string text)
    {
        var now = DateTimeOffset.UtcNow;
        return TimeText.TryParse(text, now, out var ago) && ago <= now
            ? now - ago
            : throw new CommandException($"'{text}' is no length of time, such as 30s, 15m or 2h.");
    }

    private static Argument<string> Name() => new Argument<string>("NAME").Completing(Names);

    private static Argument<string[]> Topics() =>
        new Argument<string[]>("TOPIC") { Arity = ArgumentArity.ZeroOrMore }.Completing(ClusterNames.Topics);

    private static Option<bool> All(string description) => new("--all") { Description = description };
}
