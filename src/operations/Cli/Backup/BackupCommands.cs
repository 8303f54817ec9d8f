using System.CommandLine;
using Milena.Cli.Tables;
using Milena.Cli.Topics;
using Milena.Operations.Backup;

namespace Milena.Cli.Backup;

/// <summary><c>milena backup</c> and <c>milena restore</c>.</summary>
internal static class BackupCommands
{
    public static Command CreateBackup()
    {
        var target =
            new BackupLocation("TARGET", "where the backup is, or is to be; a later run adds what is new since");
        var topics = CreateTopicPatternOption();
        var noPause = new Option<bool>("--no-pause")
        {
            Description = "never delay commits; the backup of a busy cluster may then have parts of transactions",
        };
        var command = new ClusterCommand(
            "backup",
            "copy topics, groups, users, ACLs and quotas into a folder or an object store",
            session => TranslateErrorsAsync(async () =>
        {
            using var store = target.Open(session);
            using var progress = session.Progress("Copying");
            var backup = new ClusterBackup(session.Client, store)
            {
                IncludesPasswords = !session.Has(topics),
                PausesCommits = !session.Get(noPause),
            };
            var result = await backup
                .RunAsync(TopicCommands.CreateNameMatcher(session.Get(topics)), progress.Report, session.Stopped)
                .ConfigureAwait(false);
            progress.Hide();
            var totalBytes = result.Manifest.Topics
                .SelectMany(topic => topic.Partitions)
                .SelectMany(partition => partition.Files)
                .Sum(file => file.Bytes);
            session.Output.WriteResult(
                $"Copied {ErrorText.Count(result.Records, "new record")} of {ErrorText.Count(result.Topics, "topic")} to {store.Name}.",
                ("topics", result.Topics),
                ("records", result.Records),
                ("bytes", new ByteCount(totalBytes)),
                ("notes", result.Notes));
            PrintNotes(session, result.Notes);
            if (result.SkippedOffsets > 0)
            {
                throw new CommandException(
                    $"The backup lacks up to {ErrorText.Count(result.SkippedOffsets, "record")} that the cluster has deleted during the run.",
                    ExitCodes.Failure);
            }
        }), "The backup is of one moment: the records that were committed then, and the groups' offsets.")
        {
            topics, noPause,
        };
        target.AddTo(command);
        return command;
    }

    public static Command CreateRestore()
    {
        var source = new BackupLocation("SOURCE", "where 'milena backup' has written");
        var topics = CreateTopicPatternOption();
        var settings = Options.Set("a setting of all topics that are created, in place of the one in the backup");
        var append = new Option<bool>("--append")
        {
            Description = "also into topics that have records already, behind these",
        };
        var includeDeleted = new Option<bool>("--include-deleted")
        {
            Description = "in topics with a key index, also records that the cluster had deleted; their keys get earlier versions"
        };
        var generation = new Option<int?>("--generation")
        {
            HelpName = "N",
            Description = "of topics that were created again, this one in place of the newest; the first is 1",
        };
        var dryRun = Options.DryRun();
        var command = new ClusterCommand(
            "restore", "write a backup into a cluster", session => TranslateErrorsAsync(async () =>
            {
                using var store = source.Open(session);
                using var progress = session.Progress(session.Get(dryRun) ? "Checking" : "Restoring");
                var printedRisks = new List<string>();
                var options = new RestoreOptions(
                    TopicCommands.CreateNameMatcher(session.Get(topics)),
                    Options.ParseAssignments(session.Get(settings)!),
                    session.Get(append),
                    TopicsOnly: session.Has(topics),
                    CheckOnly: session.Get(dryRun))
                {
                    IncludeDeleted = session.Get(includeDeleted),
                    Generation = session.Get(generation),
                    ReportRisk = risk =>
                    {
                        progress.Hide();
                        PrintNotes(session, [risk]);
                        printedRisks.Add(risk);
                    },
                };
                var result = await new ClusterRestore(session.Client, store)
                    .RunAsync(options, progress.Report, session.Stopped)
                    .ConfigureAwait(false);
                progress.Hide();
                var content =
                    $"{ErrorText.Count(result.Records, "record")} of {ErrorText.Count(result.Topics, "topic")}";
                var summary = options.CheckOnly
                    ? $"The backup is complete: {content} can be restored."
                    : $"Restored {content}, and the offsets of {ErrorText.Count(result.Groups, "group")}.";
                session.Output.WriteResult(
                    summary,
                    ("topics", result.Topics),
                    ("records", result.Records),
                    ("groups", result.Groups),
                    ("notes", result.Notes));
                PrintNotes(session, [.. result.Notes.Where(note => !printedRisks.Contains(note))]);
            }),
            "All files are checked before anything is changed. After an interruption, run the same command again.")
        {
            topics, settings, append, includeDeleted, generation, dryRun,
        };
        source.AddTo(command);
        return command;
    }

    private static Option<string?> CreateTopicPatternOption() =>
        new Option<string?>("--topics")
        {
            HelpName = "PATTERN",
            Description = "only topics whose names match; * stands for any characters"
        }.Completing(ClusterNames.Topics);

    private static async Task TranslateErrorsAsync(Func<Task> work)
    {
        try
        {
            await work().ConfigureAwait(false);
        }
        catch (Exception e) when (e is BackupException or IOException or UnauthorizedAccessException)
        {
            throw new CommandException(e.Message, ExitCodes.Failure);
        }
    }

    /// <summary>Prints the notes on what a backup lacks. JSON output already contains them.</summary>
    private static void PrintNotes(Session session, IReadOnlyList<string> notes)
    {
        if (session.Output.IsJson)
        {
            return;
        }

        foreach (var note in notes)
        {
            session.Terminal.Errors.WriteLine(SafeText.Line(note));
        }
    }
}
