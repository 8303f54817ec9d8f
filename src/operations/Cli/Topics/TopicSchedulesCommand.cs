using System.CommandLine;
using Milena.Operations.Records;
using Milena.Operations.Topics;

namespace Milena.Cli.Topics;

/// <summary><c>milena topic schedules</c>.</summary>
internal static class TopicSchedulesCommand
{
    private const int DefaultRows = 100;
    private const int MaxRows = 100_000;

    /// <summary>The latest time that can be displayed. Only a mirrored record can have a later due time.</summary>
    private static readonly long MaxTimeMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    public static ClusterCommand Create()
    {
        var topic = Options.Topic();
        var max = new Option<int?>("--max", "-n")
        {
            HelpName = "N",
            Description = $"end after N records  (default: {DefaultRows})",
        };
        return new ClusterCommand(
            "schedules", "list the pending records of a schedule topic, the earliest first", async session =>
            {
                if (session.Get(max) is < 1 or > MaxRows)
                {
                    throw new CommandException($"--max is a number from 1 to {MaxRows}.");
                }

                var pending = await new PendingSchedules(session.Client, session.Get(topic))
                    .ReadAsync(session.Get(max) ?? DefaultRows, session.Stopped).ConfigureAwait(false);
                session.Output.WriteRows(
                    pending,
                    "No record is pending.",
                    new("due", schedule =>
                        DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(schedule.DueMs, 0, MaxTimeMs))),
                    new("partition", schedule => schedule.Partition),
                    new("offset", schedule => schedule.Offset),
                    new("key", schedule =>
                        Texts.DecodeIfReadable(schedule.Key) ?? $"0x{Convert.ToHexStringLower(schedule.Key)}"));
            }, "It reads the topic up to its first open transaction, a large one several times. A key that is not text is shown in hex.") { topic, max };
    }
}
