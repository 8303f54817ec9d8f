using Milena.Client;
using Milena.Faults.Checking;
using Milena.Faults.Load;

namespace Milena.Faults.Mirrors;

/// <summary>
/// An idempotent producer of each client library. They write ascending numbers to one cluster, and note what is
/// acknowledged.
/// </summary>
internal sealed class MovedWriters : IAsyncDisposable
{
    public const int Count = 3;

    /// <summary>Above the numbers that <see cref="LoadWriter"/> gives itself.</summary>
    private static int _lastWriter = 1_000_000;

    private readonly LoadSettings _settings;
    private readonly CancellationTokenSource _stopping = new();
    private readonly LoadWriter _native;
    private readonly JavaProgram _java;
    private readonly Task _listening;
    private readonly Task _writing;

    public MovedWriters(LoadSettings settings)
    {
        _settings = settings;
        var pause = TimeSpan.FromSeconds(Math.Max(0.001, settings.Histories.Count * Count / settings.Rate));
        var writer = Interlocked.Add(ref _lastWriter, 2);
        _native = new LoadWriter(settings);
        _java = JavaProgram.Client(
            "write",
            settings.Bootstrap,
            settings.Topic,
            $"{settings.Histories.Count}",
            $"{writer}",
            $"{(long)pause.TotalMilliseconds}");
        _listening = Task.Factory.StartNew(
            () => RecordJavaAcknowledgements(writer),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
        _writing = Task.Run(() => WriteAsync(writer + 1, pause));
    }

    /// <summary>Ends when all that they have sent is acknowledged.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        _java.Finish();
        _native.Stop();
        await Task.WhenAll(_listening, _writing);
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        _java.Kill();
        await _listening;
        _java.Dispose();
        _native.Dispose();
        _stopping.Dispose();
    }

    private void RecordJavaAcknowledgements(int writer)
    {
        foreach (var words in _java.Results())
        {
            Acknowledge(
                int.Parse(words[0], null), long.Parse(words[1], null), new Value(writer, long.Parse(words[2], null)));
        }
    }

    private async Task WriteAsync(int writer, TimeSpan pause)
    {
        await using var client = MilenaClient.Connect(_settings.Bootstrap);
        await using var producer = client.CreateProducer(
            new ProducerOptions { DeliveryTimeout = TimeSpan.FromMinutes(10) });
        var stopping = _stopping.Token;
        List<Task> sent = [];
        for (var number = 0L; !stopping.IsCancellationRequested; number++)
        {
            for (var partition = 0; partition < _settings.Histories.Count; partition++)
            {
                sent.Add(SendAsync(partition, new Value(writer, number)));
            }

            sent.RemoveAll(task => task.IsCompletedSuccessfully);
            await Task.Delay(pause, CancellationToken.None);
        }

        await Task.WhenAll(sent);

        async Task SendAsync(int partition, Value value)
        {
            var place = await producer.SendAsync(
                _settings.Topic, null, value.ToBytes(_settings.ValueBytes), partition: partition);
            Acknowledge(partition, place.Offset, value);
        }
    }

    private void Acknowledge(int partition, long offset, Value value) =>
        _settings.Histories[partition].Acknowledge(new(offset, value, _settings.Clock.Elapsed));
}
