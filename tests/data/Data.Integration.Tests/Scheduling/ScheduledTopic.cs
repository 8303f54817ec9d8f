using System.Text;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Model;
using Milena.Scheduler;
using Milena.Support;

namespace Milena.Data.Integration.Tests.Scheduling;

/// <summary>A schedule topic and its target, with text as keys and values.</summary>
internal sealed record ScheduledTopic(MilenaClient Client, string Name, string Target)
{
    public const string TargetSetting = "milena.schedule.target";

    public static DateTimeOffset Now => DateTimeOffset.UtcNow;

    public static DateTimeOffset Tomorrow => Now.AddDays(1);

    /// <param name="settings">Additional settings of the schedule topic, as <c>name=value</c>.</param>
    public static async Task<ScheduledTopic> CreateAsync(
        MilenaClient client, int partitions = 1, int replicas = 1, params string[] settings)
    {
        var target = $"orders-{Guid.NewGuid():N}";
        var topic = new ScheduledTopic(client, $"{target}-later", target);
        await client.Admin.CreateTopicAsync(target, partitions, replicas);
        await client.Admin.CreateTopicAsync(topic.Name, partitions, replicas, SettingsFor(target, settings));
        return topic;
    }

    public static Dictionary<string, string> SettingsFor(string target, params string[] more) =>
        more.Prepend($"{TargetSetting}={target}")
            .Prepend("cleanup.policy=compact")
            .Select(setting => setting.Split('='))
            .GroupBy(pair => pair[0]).ToDictionary(same => same.Key, same => same.Last()[1]);

    /// <param name="headers">As <c>name=value</c>, or only the name for a header without a value.</param>
    public static KeyValuePair<string, byte[]?>[] Headers(params string[] headers) =>
    [
        .. headers.Select(header => header.Split('='))
            .Select(pair => KeyValuePair.Create(pair[0], pair.Length > 1 ? Encoding.UTF8.GetBytes(pair[1]) : null)),
    ];

    public Task<RecordPosition> SendAsync(string? key, string? value, params string[] headers) =>
        Client.SendAsync(Name, key, value, Headers(headers)).AsTask();

    public Task SetAsync(string setting, string value) =>
        Client.Admin.AlterConfigAsync(ConfigResource.Topic(Name), setting, value);

    /// <summary>Reads the first <paramref name="count"/> committed records of the target topic.</summary>
    public async Task<List<ConsumedRecord<string, string>>> ReceiveAsync(int count)
    {
        await using var consumer = Client.CreateConsumer<string, string>(
            [Target], group: null, new ConsumerOptions { ReadCommitted = true });
        return await consumer.Take(count).ToListAsync(Wait.Token());
    }

    /// <summary>
    /// Reads all committed records of a topic. Writes an end marker to each partition, and reads up to those markers.
    /// </summary>
    public async Task<List<ConsumedRecord<string, string>>> ReadAllAsync(string topic)
    {
        var partitions = await Client.Producer.CountPartitionsAsync(topic);
        var ends = new List<RecordPosition>();
        for (var partition = 0; partition < partitions; partition++)
        {
            var key = Enumerable.Range(0, 1000).Select(number => $"end-{number}")
                .First(name => Murmur2Hash.PartitionOf(Encoding.UTF8.GetBytes(name), partitions) == partition);
            ends.Add(await Client.SendAsync<string, string>(topic, key, value: null));
        }

        await using var consumer = Client.CreateConsumer<string, string>(
            [topic], group: null, new ConsumerOptions { ReadCommitted = true });
        var records = new List<ConsumedRecord<string, string>>();
        var timeout = Wait.Token();
        while (ends.Count > 0)
        {
            var record = await consumer.NextAsync(timeout);
            ends.Remove(new RecordPosition(topic, record.Partition, record.Offset));
            records.Add(record);
        }

        return records.FindAll(record => record.Key?.StartsWith("end-", StringComparison.Ordinal) != true);
    }

    /// <summary>Waits for the status of partition 0.</summary>
    public async Task<ScheduleStatus> WaitForStatusAsync(MilenaNode node, Func<ScheduleStatus, bool> isExpected) =>
        (await Wait.UntilAsync(
            () => Task.FromResult(node.Context.Get<SchedulerService>().ReadStatus()
                .FirstOrDefault(status => status.Partition == new TopicPartition(Name, 0))),
            status => status is not null && isExpected(status)))!;
}
