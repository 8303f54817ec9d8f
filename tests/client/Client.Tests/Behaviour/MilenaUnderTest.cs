using System.Text;

namespace Milena.Client.Tests.Behaviour;

internal sealed class MilenaUnderTest(MilenaClient client) : IClientUnderTest
{
    public async Task<(int Partition, long Offset)> SendAsync(string topic, TestRecord record, bool keyed)
    {
        try
        {
            var headers = record.Header is null
                ? null
                : new KeyValuePair<string, byte[]?>[] { new("header", Encoding.UTF8.GetBytes(record.Header)) };
            var position = await client.SendAsync(
                topic, record.Key, record.Value, headers, keyed ? null : record.Partition, record.Time);
            return (position.Partition, position.Offset);
        }
        catch (ClientException e)
        {
            throw new RejectedException((int)e.Code);
        }
    }

    public IReaderUnderTest Read(string topic, string? group) =>
        new Reader(client.CreateConsumer<string, string>(
            [topic],
            group,
            new ConsumerOptions
            {
                AutoCommitInterval = TimeSpan.Zero,
                HeartbeatInterval = TimeSpan.FromMilliseconds(100),
            }));

    public ValueTask DisposeAsync() => client.DisposeAsync();

    private sealed class Reader(Consumer<string, string> consumer) : IReaderUnderTest
    {
        public async Task<TestRecord> NextAsync(CancellationToken cancellation)
        {
            var record = await consumer.NextAsync(cancellation);
            var header = record.Headers.Count > 0 ? Encoding.UTF8.GetString(record.Headers[0].Value!) : null;
            return new TestRecord(record.Key, record.Value, record.Partition, record.Offset, header, record.Timestamp);
        }

        public Task CommitAsync() => consumer.CommitAsync();

        public ValueTask DisposeAsync() => consumer.DisposeAsync();
    }
}
