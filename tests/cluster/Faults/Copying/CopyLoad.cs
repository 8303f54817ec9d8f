using System.Diagnostics;
using System.Globalization;
using System.Text;
using Milena.Client;
using Milena.Faults.Checking;
using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Copying;

/// <summary>
/// A stream application in two processes, which copies all records of the load by way of a topic of its own. It begins
/// with the first fault that needs it.
/// </summary>
/// <param name="reportViolation">Takes what the application did wrong.</param>
public sealed class CopyLoad(RealCluster cluster, int partitions, Action<ViolationKind, string> reportViolation)
    : IDisposable
{
    public const int Instances = 2;

    /// <summary>As <c>tests/benchmarks/Bench.Streams</c> calls it.</summary>
    private const string Output = "load-out";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private readonly SeenNumbers _copied = new();
    private readonly Process?[] _instances = new Process?[Instances];
    private readonly StringBuilder _errors = new();
    private readonly CancellationTokenSource _stopping = new();
    private Task _reading = Task.CompletedTask;
    private long _count;

    /// <summary>How many records were seen in the copy, some of them more than once.</summary>
    public long Count => Interlocked.Read(ref _count);

    private static string Program =>
        Checkout.InProject(
            "Bench.Streams",
            "bin",
            Checkout.Configuration,
            "net11.0",
            OperatingSystem.IsWindows() ? "bench-streams.exe" : "bench-streams");

    /// <summary>Starts the application unless it's already started.</summary>
    public void Begin()
    {
        if (_instances[0] is not null)
        {
            return;
        }

        cluster.CreateTopic(Output, partitions);
        for (var instance = 0; instance < Instances; instance++)
        {
            Start(instance);
        }

        _reading = Task.Run(ReadAsync);
    }

    public void Kill(int instance)
    {
        ReportAndRestartExitedInstances();
        _instances[instance]!.Kill();
        _instances[instance]!.WaitForExit();
    }

    public void Start(int instance)
    {
        _instances[instance]?.Dispose();
        var startInfo = new ProcessStartInfo(Program, ["run", cluster.Bootstrap, "copier", "copy"])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        var process = Process.Start(startInfo)!;
        _instances[instance] = process;
        process.ErrorDataReceived += (_, line) =>
        {
            lock (_lock)
            {
                _errors.AppendLine(line.Data);
            }
        };
        process.BeginErrorReadLine();
    }

    /// <summary>Waits until the copy has all that was acknowledged.</summary>
    /// <returns>What it lacks when nothing more comes.</returns>
    public IReadOnlyList<Violation> Finish(IReadOnlyList<PartitionHistory> histories)
    {
        if (_instances[0] is null)
        {
            return [];
        }

        IReadOnlyList<Violation> missing;
        long before;
        do
        {
            before = Count;
            missing = [];
            Wait.TryUntil(
                () =>
                {
                    missing = FindMissingRecords(histories);
                    return missing.Count == 0;
                },
                Timeout);
        }
        while (missing.Count > 0 && Count > before && !_reading.IsCompleted);

        ReportAndRestartExitedInstances();
        if (_reading.IsFaulted)
        {
            throw new InvalidOperationException("The copy cannot be read.", _reading.Exception);
        }

        return missing;
    }

    public void Dispose()
    {
        foreach (var instance in _instances.OfType<Process>())
        {
            instance.Kill();
            instance.WaitForExit();
            instance.Dispose();
        }

        _stopping.Cancel();
        _reading.ContinueWith(_ => { }, TaskScheduler.Default).Wait();
        _stopping.Dispose();
    }

    /// <summary>
    /// Reports and restarts instances that exited on their own. The application must survive node kills.
    /// </summary>
    private void ReportAndRestartExitedInstances()
    {
        foreach (var (index, instance) in _instances.Index())
        {
            if (instance!.HasExited)
            {
                lock (_lock)
                {
                    reportViolation(ViolationKind.Unavailable, $"an application has ended by itself: {_errors}");
                    _errors.Clear();
                }

                Start(index);
            }
        }
    }

    /// <summary>The first record of each partition that the copy lacks, with how many there are.</summary>
    private List<Violation> FindMissingRecords(IReadOnlyList<PartitionHistory> histories)
    {
        lock (_lock)
        {
            return
            [
                .. from history in histories
                   let missing = history.Acknowledged.Where(placed => !_copied.Has(history.Partition, placed.Value))
                       .ToList()
                   where missing.Count > 0
                   select new Violation(
                       ViolationKind.Lost,
                       history.Partition,
                       missing[0].At,
                       $"{missing[0].Value} at offset {missing[0].Offset} is not in the application's copy; {missing.Count} such in all"),
            ];
        }
    }

    private async Task ReadAsync()
    {
        await using var client = MilenaClient.Connect(cluster.Bootstrap);
        await using var consumer = client.CreateConsumer<string, byte[]>([Output], null);
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                var records = await consumer.NextBatchAsync(_stopping.Token);
                lock (_lock)
                {
                    foreach (var record in records)
                    {
                        _copied.Add(int.Parse(record.Key!, CultureInfo.InvariantCulture), Value.From(record.Value));
                    }
                }

                Interlocked.Add(ref _count, records.Count);
            }
            catch (ClientException e) when (e.IsRetriable)
            {
                // Expected while nodes are being killed. Retry.
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
        }
    }
}
