using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Operations.Tests.Releases;

/// <summary>Creates, writes and reads the topics of a fixture's node.</summary>
internal static class NodeRecords
{
    extension(FixtureNode node)
    {
        /// <param name="settings">Each as <c>KEY=VALUE</c>.</param>
        public Task CreateTopicAsync(string topic, int partitions = 1, params string[] settings)
        {
            var configs = settings.Select(setting => setting.Split('=')).ToDictionary(pair => pair[0], pair => pair[1]);
            return node.Admin.CreateTopicAsync(topic, partitions, configs: configs);
        }

        /// <summary>Writes a batch of one record.</summary>
        public async Task SendAsync(string topic, string? key, string? value) =>
            await node.Client.SendAsync(topic, key, value);

        /// <summary>Reads a topic whose partitions each end with a record that is visible to this reader.</summary>
        public async Task<List<ConsumedRecord<string, string>>> ReadAsync(string topic, bool readCommitted = true)
        {
            var starts = await node.Admin.ListOffsetsAsync(topic, OffsetSpec.Earliest);
            var ends = await node.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest);
            var unread = ends.Keys.Where(partition => starts[partition].Offset < ends[partition].Offset).ToHashSet();
            var options = new ConsumerOptions { ReadCommitted = readCommitted };
            await using var consumer = node.Client.CreateConsumer<string, string>(group: null, options);
            consumer.Assign(unread.ToDictionary(
                partition => new TopicPartition(topic, partition), partition => starts[partition].Offset!.Value));

            List<ConsumedRecord<string, string>> records = [];
            while (unread.Count > 0)
            {
                var record = await consumer.NextAsync().AsTask().InTime($"the end of {topic}");
                records.Add(record);
                if (record.Offset + 1 >= ends[record.Partition].Offset)
                {
                    unread.Remove(record.Partition);
                }
            }

            return [.. records.OrderBy(record => record.Partition)];
        }

        /// <summary>Waits until the first partition has at least so many committed records, and returns them.</summary>
        public async Task<List<string>> ReadValuesAsync(string topic, int count)
        {
            var options = new ConsumerOptions { ReadCommitted = true };
            await using var consumer = node.Client.CreateConsumer<string, string>(group: null, options);
            consumer.Assign(new Dictionary<TopicPartition, long> { [new(topic, 0)] = 0 });
            List<string> values = [];
            while (values.Count < count)
            {
                var expected = $"{count} records of {topic}; it has {string.Join(", ", values)}";
                var batch = await consumer.NextBatchAsync().AsTask().InTime(expected);
                values.AddRange(batch.Select(record => record.Value ?? "null"));
            }

            return values;
        }

        /// <summary>Adds a topic's records and own settings.</summary>
        /// <param name="isRestored">A restore gives the topic another id, which is then left out.</param>
        public async Task DescribeTopicAsync(Facts facts, string topic, bool isRestored)
        {
            var description = await node.Admin.DescribeTopicAsync(topic);
            var settings = await node.ReadSettingsAsync(ConfigResource.Topic(topic), ConfigSource.Topic);

            // A restore sets what the topic has inherited from its broker.
            settings.Remove("retention.ms=-1");
            facts[$"{topic}: records"] = [.. (await node.ReadAsync(topic)).Select(FormatRecord)];
            facts.AddSorted($"{topic}: settings", settings.Append($"{description.Partitions.Count} partitions"));
            if (!isRestored)
            {
                var starts = await node.Admin.ListOffsetsAsync(topic, OffsetSpec.Earliest);
                var startLines = starts.Select(start => $"partition {start.Key} starts at {start.Value.Offset}");
                facts.AddSorted($"{topic}: log", [$"id {description.Id}", .. startLines]);
            }
        }

        public async Task<List<string>> ReadSettingsAsync(ConfigResource resource, ConfigSource source) =>
        [
            .. (await node.Admin.DescribeConfigsAsync(resource)).Values
                .Where(setting => setting.Source == source)
                .Select(setting => $"{setting.Name}={setting.Value}"),
        ];

        /// <summary>Adds a topic's setting that brokers tell only if it is asked for by itself.</summary>
        public async Task DescribeUnlistedSettingAsync(Facts facts, string topic, string name)
        {
            var resource = ConfigResource.Topic(topic);
            var settings = await node.Admin.DescribeConfigsAsync([resource], [name]);
            facts[$"{topic}: {name}"] = [$"{settings.Values[resource].GetValueOrDefault(name)?.Value}"];
        }

        /// <summary>Waits for the first partition's markers, which are written after a transaction has ended.</summary>
        public Task WhenTransactionsHaveEndedAsync(string topic) => Wait.UntilAsync(async () =>
        {
            var stable = await node.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest, readCommitted: true);
            return stable[0].Offset == (await node.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest))[0].Offset;
        });

        /// <summary>Waits until a group has committed the end of each partition of a topic.</summary>
        public async Task WhenCommittedAsync(string group, string topic)
        {
            var ends = await node.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest);
            await Wait.UntilAsync(
                () => node.Admin.ListGroupOffsetsAsync(group),
                offsets => ends.All(end => offsets.GetValueOrDefault(new(topic, end.Key)).Offset == end.Value.Offset),
                offsets => $"{group} in {topic}: {string.Join(", ", offsets)}");
        }
    }

    public static string FormatRecord(ConsumedRecord<string, string> record)
    {
        var headers = record.Headers.Select(header => $" [{header.Key}={Encoding.UTF8.GetString(header.Value ?? [])}]");
        return $"{record.Partition}:{record.Offset} at {record.Timestamp.ToUnixTimeMilliseconds()} "
            + $"{record.Key ?? "null"}={record.Value ?? "null"}{string.Concat(headers)}";
    }
}
