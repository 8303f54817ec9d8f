using Milena.Client;
using Milena.Faults.Checking;

namespace Milena.Faults.Load;

/// <summary>
/// A member of a share group (KIP-932): accepts every record that it is given, and waits for the brokers' confirmation.
/// </summary>
internal sealed class ShareGroupMember(LoadSettings settings, ShareLedger ledger, int number)
    : LoadConsumer($"member {number} of {Reader}")
{
    private const string Group = "queue";
    private const string Reader = "the share group";

    protected override string Progress =>
        string.Join(", ", settings.Histories.Select(history => ledger.DeliveredBelow(history.Partition)));

    /// <summary>Lets the group begin with the first record. Call it before a member starts.</summary>
    public static async Task PrepareGroupAsync(LoadSettings settings)
    {
        await using var client = MilenaClient.Connect(settings.Bootstrap);
        await client.Admin.AlterConfigAsync(ConfigResource.Group(Group), "share.auto.offset.reset", "earliest");
    }

    protected override bool HasAll(IReadOnlyList<long> last) =>
        Enumerable.Range(0, last.Count).All(partition => ledger.DeliveredBelow(partition) > last[partition]);

    protected override LoadConsumer Successor() => new ShareGroupMember(settings, ledger, number);

    protected override void Run() => RunAsync().GetAwaiter().GetResult();

    private async Task RunAsync()
    {
        await using var client = MilenaClient.Connect(
            settings.Bootstrap, new ClientOptions { ClientId = $"share-member-{number}" });
        await using var consumer = client.CreateShareConsumer<byte[], byte[]>([settings.Topic], Group);
        while (!IsStopping)
        {
            try
            {
                await AcceptBatchAsync(consumer);
            }
            catch (ClientException e)
            {
                // The records go back to the group. An error that lasts shows at the end, when the group has not got
                // all records.
                settings.OnGroupLine?.Invoke($"{Name}: {e.Message}");
            }

            // Larger batches, and fewer writes of the group's state.
            await Task.Delay(PollTime);
        }
    }

    private async Task AcceptBatchAsync(ShareConsumer<byte[], byte[]> consumer)
    {
        using var poll = new CancellationTokenSource(PollTime);
        IReadOnlyList<ConsumedRecord<byte[], byte[]>> records;
        try
        {
            records = await consumer.NextBatchAsync(poll.Token);
        }
        catch (OperationCanceledException)
        {
            return;
        }

        foreach (var record in records)
        {
            settings.Histories[record.Partition].Read(
                Reader, new(record.Offset, Value.From(record.Value), settings.Clock.Elapsed));
            ledger.Deliver(record.Partition, record.Offset, settings.Clock.Elapsed);
        }

        await consumer.CommitAsync();
        foreach (var record in records)
        {
            ledger.Accept(record.Partition, record.Offset, settings.Clock.Elapsed);
        }
    }
}
