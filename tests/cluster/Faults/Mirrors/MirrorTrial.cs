using System.Diagnostics;
using Milena.Bench;
using Milena.Compatibility.Tests.Differential;
using Milena.Faults.Nodes;

namespace Milena.Faults.Mirrors;

/// <summary>What is tried with a mirror between two clusters.</summary>
public enum MirrorTrial
{
    Equal,
    Moving,
    Speed,
}

/// <summary>Starts two clusters, and runs a <see cref="MirrorTrial"/> between them.</summary>
public static class MirrorTrials
{
    /// <returns>What is wrong; empty if nothing is.</returns>
    /// <exception cref="FaultsException">Kafka's jars are missing.</exception>
    /// <exception cref="TimeoutException">A step did not come to its end; the message says which.</exception>
    public static async Task<IReadOnlyList<string>> RunAsync(
        FaultsOptions options, TextWriter output, CancellationToken cancelled = default)
    {
        if (KafkaProcess.Libraries is null)
        {
            throw new FaultsException("--mirror needs Java, and the folder of Kafka's jars in KAFKA_LIBS.");
        }

        NativeClient.Load();
        var clock = Stopwatch.StartNew();
        var lines = TextWriter.Synchronized(output);
        var isSpeed = options.Mirror == MirrorTrial.Speed;
        await using var source = Site.Source(isSpeed ? options with { SourceIsKafka = false } : options);
        await using var own = Site.OfMilena("mirror", isSpeed ? 1 : RealCluster.Replicas, options);
        Print($"the source is {source.Bootstrap}, the mirror {own.Bootstrap}");
        return await (options.Mirror switch
        {
            MirrorTrial.Equal => new EqualRecords(options, source, own, Print).RunAsync(),
            MirrorTrial.Moving => new MovingCampaign(options, source, own, clock, Print).RunAsync(),
            _ => new MirrorSpeed(options, source, own, Print).RunAsync(),
        });

        // Each step is reported, so an interrupted trial ends at its next step.
        void Print(string what)
        {
            cancelled.ThrowIfCancellationRequested();
            lines.WriteLine($"{clock.Elapsed.TotalSeconds,6:F1} s  {what}");
        }
    }
}
