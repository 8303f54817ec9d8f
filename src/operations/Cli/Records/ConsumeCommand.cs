using System.CommandLine;
using System.Globalization;
using Milena.Cli.Access;
using Milena.Operations.Records;
using Milena.Platform;

namespace Milena.Cli.Records;

/// <summary><c>milena consume</c>: prints the existing and the new records of a topic.</summary>
internal static class ConsumeCommand
{
    public static readonly string[] Formats =
        ["text", "json", "integer", "decimal", "messagepack", "cbor", "hex", "base64"];

    public static Command Create()
    {
        var topic = Options.Topic();
        var from = new Option<string?>("--from")
        {
            HelpName = "PLACE",
            Description = "begin at earliest, latest, an offset, a time such as 2026-12-24T18:00Z, or how long ago: 90s, 30m, 2h, 7d",
        };
        from.CompletionSources.Add("earliest", "latest");
        var last = new Option<int?>("--last")
        {
            HelpName = "N",
            Description = "only the last N records of all partitions, in the order of time",
        };
        var follow = new Option<bool>("--follow", "-f")
        {
            Description = "go on with records that come later  (default where neither --from nor --last is given)"
        };
        var max = new Option<int?>("--max", "-n") { HelpName = "N", Description = "end after N records" };
        var partitions =
            new Option<int[]>("--partition")
            {
                HelpName = "N",
                Description = "only this partition; may be repeated",
                DefaultValueFactory = _ => [],
            };
        var key = new Option<string?>("--key")
        {
            HelpName = "TEXT",
            Description = "only records whose key contains this",
        };
        var value = new Option<string?>("--value")
        {
            HelpName = "TEXT",
            Description = "only records whose value contains this",
        };
        var header =
            new Option<string?>("--header")
            {
                HelpName = "TEXT",
                Description = "only records with a header that contains this, written NAME=VALUE",
            };
        var where = new Option<string?>("--where")
        {
            HelpName = "CONDITION",
            Description = "only records for which it holds, such as \"total > 100 and customer.country = 'CH'\""
        };
        var keyFormat = RecordOptions.Format("--key-format", "what keys are", Formats);
        var valueFormat = RecordOptions.Format("--value-format", "what values are", Formats);
        var valuesOnly = new Option<bool>("--values-only")
        {
            Description = "write each value as it is, and nothing else",
        };
        var readCommitted = new Option<bool>("--read-committed")
        {
            Description = "end without an error at a transaction that stays open",
        };
        var readUncommitted = new Option<bool>("--read-uncommitted")
        {
            Description = "also the records of aborted and open transactions",
        };
        var registry = RecordOptions.Registry();
        return new ClusterCommand("consume", "read the records of a topic, without a group", async session =>
        {
            if (session.Get(readCommitted) && session.Get(readUncommitted))
            {
                throw new CommandException("--read-committed and --read-uncommitted do not go together.");
            }

            using var schemas = RecordOptions.ConnectToRegistry(session, registry);
            var reader = new TopicReader(session.Client, schemas);
            var undecoded = new DropCounter(TimeProvider.System);
            var query = WithStartPosition(new RecordQuery(session.Get(topic)), session.Get(from)) with
            {
                Partitions = session.Get(partitions),
                ReadCommitted = !session.Get(readUncommitted),
                Filter = new RecordFilter(
                    session.Get(key), session.Get(value), session.Get(header), ParseCondition(session.Get(where)))
                {
                    OnUndecoded = record => undecoded.AddDropped(CreateDropCause(record)),
                },
                KeyFormat = RecordOptions.ParseFormat(session.Get(keyFormat)),
                ValueFormat = RecordOptions.ParseFormat(session.Get(valueFormat)),
                MaxRecords = RequirePositive(session.Get(last) ?? session.Get(max) ?? int.MaxValue),
            };
            using var output = new RecordOutput(
                session.Terminal,
                session.Output.IsJson,
                session.Get(valuesOnly),
                keepsBytes: !session.Has(valueFormat));
            var hasStart = session.Has(from) || session.Get(last) is not null;
            var follows = session.Get(follow) || !hasStart;
            List<string> problems = [];
            try
            {
                if (session.Get(last) is not null)
                {
                    if (session.Has(from) || session.Get(follow))
                    {
                        throw new CommandException(
                            "--last reads the end of the topic, and goes with neither --from nor --follow.");
                    }

                    await WriteLastRecordsAsync(reader, query, output.Write, session).ConfigureAwait(false);
                }
                else
                {
                    await foreach (var record in reader.StreamAsync(query, follows, session.Stopped)
                        .ConfigureAwait(false))
                    {
                        output.Write(record);
                    }
                }
            }
            catch (ArgumentException e)
            {
                throw new CommandException(e.Message);
            }
            catch (OpenTransactionException e) when (session.Get(readCommitted))
            {
                session.Warn([e.Message]);
            }
            catch (OpenTransactionException e)
            {
                problems.Add(
                    $"{e.Message} The output lacks them, even if some are committed. "
                        + "Wait for them with --follow, or see all records with --read-uncommitted.");
            }
            catch (OperationCanceledException) when (follows && session.IsStopped)
            {
                // Ctrl+C is the normal way to stop following. A read with an end is incomplete, so it fails.
            }

            ThrowIfIncomplete(problems, output.DamagedBatches, undecoded.Report());
        }, "It shows only committed records. It commits no offsets, and no group notices.")
        {
            topic, from, last, follow, max, partitions, key, value, header, where, keyFormat, valueFormat, valuesOnly,
            readCommitted, readUncommitted, registry,
        };
    }

    private static DropCause CreateDropCause(ShownRecord record)
    {
        var undecodedPart = record.Value is { IsUnread: true } ? record.Value : record.Key;
        var reason = undecodedPart?.Problem ?? "no schema registry responds";
        return new DropCause(reason, Topic: record.Topic, Partition: record.Partition, Offset: record.Offset);
    }

    private static void ThrowIfIncomplete(List<string> problems, int damagedRanges, DropReport undecoded)
    {
        if (damagedRanges > 0)
        {
            problems.Add($"The output lacks records that are damaged or deleted. Ranges skipped: {damagedRanges}.");
        }

        if (undecoded.Total > 0)
        {
            problems.Add($"The filter cannot judge records that are not decoded. {undecoded}");
        }

        if (problems.Count > 0)
        {
            throw new CommandException(string.Join(' ', problems), ExitCodes.Failure);
        }
    }

    private static async Task WriteLastRecordsAsync(
        TopicReader reader, RecordQuery query, Action<ShownRecord> write, Session session)
    {
        var page = await reader.SearchAsync(query with { Start = RecordStart.Newest }, cancellation: session.Stopped)
            .ConfigureAwait(false);
        foreach (var record in page.Records.Reverse())
        {
            write(record);
        }

        if (page.Unavailable.Count > 0)
        {
            throw new CommandException(
                $"Without partitions that do not respond: {string.Join(", ", page.Unavailable)}.", ExitCodes.Failure);
        }

        if (page.Unstable.Count > 0)
        {
            throw new OpenTransactionException(page.Unstable);
        }
    }

    private static RecordQuery WithStartPosition(RecordQuery query, string? position) => position switch
    {
        null or "latest" => query with { Start = RecordStart.Newest },
        "earliest" => query with { Start = RecordStart.Oldest },
        _ when long.TryParse(position, NumberStyles.None, CultureInfo.InvariantCulture, out var offset) =>
            query with { Start = RecordStart.Offset, Offset = offset },
        _ when TimeText.TryParse(position, DateTimeOffset.UtcNow, out var time) =>
            query with { Start = RecordStart.Time, Time = time },
        _ =>
            throw new CommandException(
                $"'{position}' is no place to begin at: earliest, latest, an offset, a time such as 2026-12-24T18:00Z, or how long ago, such as 30m."
                    + Hints.For(position, "earliest", "latest")),
    };

    private static RecordCondition? ParseCondition(string? text)
    {
        try
        {
            return text is null ? null : RecordCondition.Parse(text);
        }
        catch (FormatException e)
        {
            throw new CommandException($"--where: {e.Message}");
        }
    }

    private static int RequirePositive(int number)
    {
        if (number <= 0)
        {
            throw new CommandException("--last and --max are numbers from 1 on.");
        }

        return number;
    }
}
