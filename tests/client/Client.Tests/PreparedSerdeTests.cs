using System.Buffers;
using System.Text;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests;

/// <summary>Serdes with an asynchronous preparation step, such as fetching a schema from a registry.</summary>
public sealed class PreparedSerdeTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private readonly CancellationToken _deadline = Wait.Token();

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task Records_keep_their_order_while_the_first_one_waits_for_its_serde()
    {
        var serde = new Labels();
        var first = Client.SendAsync("labels", "key", "first", serde).AsTask();
        // The second record uses a serde that needs no preparation, but it must still wait for the first record.
        var second = Client.SendAsync("labels", "key", "second").AsTask();
        var third = Client.PostAsync("labels", "key", "third", serde).AsTask();
        Assert.False(first.IsCompleted || second.IsCompleted || third.IsCompleted);
        serde.Respond("labels:");
        Assert.Equal(0, (await first).Offset);
        Assert.Equal(1, (await second).Offset);
        await third;
        Assert.Equal(3, (await Client.SendAsync("labels", "key", "fourth", serde, cancellation: _deadline)).Offset);
        Assert.Equal(2, serde.LabelRequestCount);

        await using var consumer = Client.CreateConsumer<string, string>(["labels"], group: null);
        Assert.Equal(["labels:first", "second", "labels:third", "labels:fourth"], await TakeAsync(consumer, 4));
    }

    [Fact]
    public async Task A_failed_preparation_fails_only_its_own_record()
    {
        var serde = new Labels();
        var failing = Client.SendAsync("failures", "key", "lost", serde).AsTask();
        var next = Client.SendAsync("failures", "key", "kept").AsTask();
        serde.Fail(new InvalidOperationException("no labels today"));
        Assert.Equal("no labels today", (await Assert.ThrowsAsync<InvalidOperationException>(() => failing)).Message);
        Assert.Equal(0, (await next).Offset);
        serde.Respond("");
        Assert.Equal(1, (await Client.SendAsync("failures", "key", "later", serde, cancellation: _deadline)).Offset);
    }

    [Fact]
    public async Task A_serde_sees_the_record_and_may_change_its_headers()
    {
        var serde = new Labels();
        serde.Respond("");
        KeyValuePair<string, byte[]?>[] headers = [new("label", [1]), new("other", [2])];
        await Client.SendAsync("headers", "key", "value", serde, serde, headers, cancellation: _deadline);
        await using var consumer = Client.CreateConsumer(["headers"], group: null, keys: serde, values: serde);
        var record = await consumer.NextAsync(_deadline);
        Assert.Equal(["other", "label"], record.Headers.Select(header => header.Key));
        Assert.Equal("headers/False", Encoding.UTF8.GetString(record.Headers[1].Value!));
        Assert.Equal(["headers/True", "headers/False"], serde.Read.Distinct());
    }

    [Fact]
    public async Task A_consumer_repeats_the_record_whose_preparation_has_failed()
    {
        await Client.SendAsync("repeated", "key", "1");
        await Client.SendAsync("repeated", "key", "2");
        var serde = new Labels();
        await using var consumer = Client.CreateConsumer<string, string>(["repeated"], "repeaters", values: serde);
        var reading = consumer.NextAsync(_deadline).AsTask();
        await serde.IsRequested.WaitAsync(_deadline);
        Assert.False(reading.IsCompleted);
        serde.Fail(new InvalidOperationException("no labels today"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => reading);

        using var giveUp = new CancellationTokenSource();
        reading = consumer.NextAsync(giveUp.Token).AsTask();
        await serde.IsRequested.WaitAsync(_deadline);
        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
        serde.Respond("");
        Assert.Equal(["1", "2"], await TakeAsync(consumer, 2));
    }

    [Fact]
    public async Task A_batch_ends_before_a_record_whose_serde_is_not_ready()
    {
        string[] values = ["1", "2", "wait", "4"];
        foreach (var value in values)
        {
            await Client.SendAsync("batches", "key", value);
        }

        var serde = new Labels { WaitsFor = "wait" };
        await using var consumer = Client.CreateConsumer<string, string>(["batches"], group: null, values: serde);
        var read = new List<string?>();
        while (read.Count < 2)
        {
            read.AddRange((await consumer.NextBatchAsync(_deadline)).Select(record => record.Value));
        }

        Assert.Equal(["1", "2"], read);
        Assert.Equal(2, consumer.Position(new("batches", 0)));
        serde.Respond("");
        while (read.Count < 4)
        {
            read.AddRange((await consumer.NextBatchAsync(_deadline)).Select(record => record.Value));
        }

        Assert.Equal(values, read);
    }

    private async Task<List<string?>> TakeAsync(Consumer<string, string> consumer, int count)
    {
        var values = new List<string?>();
        while (values.Count < count)
        {
            values.Add((await consumer.NextAsync(_deadline)).Value);
        }

        return values;
    }

    /// <summary>Prefixes each value with a label. Preparation is pending until the test supplies that label.</summary>
    private sealed class Labels : IRecordSerde<string>
    {
        private TaskCompletionSource<string> _label = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private TaskCompletionSource _labelRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int LabelRequestCount { get; private set; }

        public Task IsRequested => _labelRequested.Task;

        public List<string> Read { get; } = [];

        /// <summary>The only value that needs preparation to be read, or null if all values need it.</summary>
        public string? WaitsFor { get; init; }

        public void Respond(string label) => _label.SetResult(label);

        public void Fail(Exception error)
        {
            var failing = _label;
            _label = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _labelRequested = new(TaskCreationOptions.RunContinuationsAsynchronously);
            failing.SetException(error);
        }

        public ValueTask PrepareToWriteAsync(string value, RecordPart part, CancellationToken cancellation) =>
            PrepareAsync(cancellation);

        public void Write(string value, IBufferWriter<byte> destination, ref RecordPart part)
        {
            Encoding.UTF8.GetBytes(_label.Task.Result + value, destination);
            if (part.Headers.Count > 0)
            {
                part.SetHeader("label", Encoding.UTF8.GetBytes($"{part.Topic}/{part.IsKey}"));
            }
        }

        public ValueTask PrepareToReadAsync(
            ReadOnlySpan<byte> bytes, RecordPart part, CancellationToken cancellation) =>
            WaitsFor is null || WaitsFor == Encoding.UTF8.GetString(bytes)
                ? PrepareAsync(cancellation)
                : ValueTask.CompletedTask;

        string IRecordSerde<string>.Read(ReadOnlySpan<byte> bytes, RecordPart part)
        {
            Read.Add($"{part.Topic}/{part.IsKey}");
            return Encoding.UTF8.GetString(bytes);
        }

        private ValueTask PrepareAsync(CancellationToken cancellation)
        {
            // Read the field before signalling the test, which may then call Fail and replace it.
            var label = _label.Task;
            if (label.IsCompletedSuccessfully)
            {
                return ValueTask.CompletedTask;
            }

            LabelRequestCount++;
            _labelRequested.TrySetResult();
            return new ValueTask(label.WaitAsync(cancellation));
        }
    }
}
