using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Diagnostics;

/// <summary>Reports the losses in the metadata, with one finding for each topic.</summary>
internal sealed class LostRecords : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        facts.Losses.Items.GroupBy(loss => loss.Partition.Topic).Select(losses => CreateFinding([.. losses]));

    private static string DescribeLoss(TopicPartition partition, PartitionLoss loss)
    {
        var broker = $"Broker {loss.BrokerId}";
        var range = $"at offsets {loss.FirstOffset} to {loss.EndOffset - 1}";
        var problem = loss.Kind switch
        {
            LossKind.Records => $"{broker} has lost the records of {partition} {range}",
            LossKind.LogEnd => $"{broker} has lost any records that {partition} had from offset {loss.FirstOffset} on",
            LossKind.TransactionMarker => $"{broker} lacks the marker of a transaction in {partition} {range}",
            LossKind.CutByFollower => $"{broker} had committed records of {partition} "
                + $"from offset {loss.FirstOffset} on that the partition has lost",
            LossKind.SkippedByMirror => $"{broker} has skipped the records of {partition} {range}",
            LossKind.UncleanElection => $"{broker} may lack the newest records of {partition}",
            _ => $"{broker} has found further losses in {partition}, which its log names. The last one",
        };
        return $"{problem}: {loss.Reason}.";
    }

    public static string DescribeEffectOnTopic(string topic) => topic switch
    {
        "_schemas" => " The records are schemas: import the lost ones with their ids, or their records cannot be read.",
        "__consumer_offsets" =>
            " The records are committed offsets: without them, groups go back to an earlier commit or reset.",
        "__transaction_state" =>
            " The records are the state of transactions: without them, one may stay open until an operator aborts it.",
        _ => "",
    };

    private static Finding CreateFinding(List<LossDescription> losses)
    {
        // A mirror's copy lacks only what the source's retention has deleted, so the partition stays healthy.
        var serious = losses.FindAll(description => description.Loss.Kind != LossKind.SkippedByMirror);
        var (_, partition, loss) = serious.Count > 0 ? serious[^1] : losses[^1];
        var topic = partition.Topic;
        var others = losses.Count > 1 ? $" 'milena loss list' shows all {losses.Count} losses of the topic." : "";
        var remedy = $"{DescribeRemedy(loss)}{DescribeEffectOnTopic(topic)} "
            + $"Then end this alert: milena loss acknowledge {Checks.QuoteForShell(topic)}";
        var danger = serious.Count > 0 ? Danger.Serious : Danger.Warning;
        return new Finding(danger, DescribeLoss(partition, loss) + others, remedy)
        {
            About = topic,
            Subject = new Subject(SubjectKind.Topic, topic),
            Since = DateTimeOffset.FromUnixTimeMilliseconds(losses[0].Loss.FoundAtMs),
            LeavesClusterHealthy = serious.Count == 0,
            Symptoms = serious.ConvertAll(lost => new Symptom(SymptomKind.Damaged, Partition: lost.Partition)),
        };
    }

    private static string DescribeRemedy(PartitionLoss loss) => loss.Kind switch
    {
        LossKind.LogEnd =>
            $"New records reuse these offsets, so reset the groups that had read further to offset {loss.FirstOffset}, "
            + "and write the lost records again. Check the disk.",
        LossKind.TransactionMarker =>
            "Consumers may get aborted records of that producer there, or miss committed ones. Compare them with "
            + "what the application committed, and write corrections.",
        LossKind.CutByFollower =>
            "The partition has continued without these records, and may have reused their offsets long ago. "
            + "Leave the groups' offsets as they are: a reset would repeat all newer records. Write those lost "
            + "records again that no newer ones have replaced.",
        LossKind.SkippedByMirror => "Raise the source's retention or the mirror's --max-rate.",
        LossKind.UncleanElection =>
            "New records reuse their offsets. A replica that returns with such records saves them, and reports their "
            + "offsets. Write them again.",
        _ => "Consumers skip these offsets. Stop the broker and put the segment's file back from a copy of the disk, "
            + "or write the records again; files named *.log.damaged in the partition's folder may hold some of them. "
            + "Check the disk.",
    };
}
