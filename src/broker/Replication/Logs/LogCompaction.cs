using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Compacts the logs of this broker according to the current settings.</summary>
/// <remarks>
/// Each replica is compacted on its own. A follower only has to know how far its leader has removed tombstones.
/// </remarks>
public sealed class LogCompaction : IDisposable
{
    private const int MaxThreads = 64;

    // Each pass reads the log from its start, so with a map of only a few keys compaction would never finish. Kafka
    // requires the same minimum.
    private const long MinDedupeBytesPerThread = 1 << 20;
    private const double MinLoadFactor = 0.1;
    private const int MinIoBufferBytes = 4 << 10;

    private readonly MetadataStore _metadata;
    private readonly ConfigResolver _configs;
    private readonly LogCleaner _cleaner;

    /// <param name="copiedOffset"><inheritdoc cref="LogCleaner" path="/param[@name='copiedOffset']"/></param>
    public LogCompaction(
        LogDirectories directories,
        MetadataStore metadata,
        ConfigResolver configs,
        Func<Log, long> copiedOffset,
        TimeProvider time,
        ILogger logger)
    {
        _metadata = metadata;
        _configs = configs;
        _cleaner = new LogCleaner(
            () => directories.All.Where(directory => !directories.IsOffline(directory.FullPath)),
            ReadCurrentSettings,
            time,
            logger,
            copiedOffset);
    }

    /// <summary>Call it when the logs are loaded.</summary>
    public void Start()
    {
        _cleaner.Start();
        _metadata.Observe(change =>
        {
            if (change.ChangedConfigs.Any(resource => resource.Type == ConfigResourceType.Broker))
            {
                // log.cleaner.threads may have been raised.
                _cleaner.Start();
            }
        });
    }

    /// <inheritdoc cref="LogCleaner.CleanNext"/>
    internal bool CleanNext() => _cleaner.CleanNext();

    /// <summary>Call it before the logs are closed.</summary>
    public void Dispose() => _cleaner.Dispose();

    /// <param name="valueOf">Returns the text of a broker setting, already checked for type and range.</param>
    /// <remarks>
    /// The allowed ranges are wide. A value that the cleaner cannot work with is replaced by the nearest usable one,
    /// because an exception here would stop every node of the cluster.
    /// </remarks>
    internal static CleanerSettings ParseCleanerSettings(Func<string, string> valueOf)
    {
        long GetLong(string name) => long.Parse(valueOf(name), CultureInfo.InvariantCulture);
        double GetDouble(string name) => double.Parse(valueOf(name), CultureInfo.InvariantCulture);
        var threads = (int)Math.Min(GetLong("log.cleaner.threads"), MaxThreads);
        var loadFactor = GetDouble("log.cleaner.io.buffer.load.factor");
        return new CleanerSettings
        {
            Enable = bool.Parse(valueOf("log.cleaner.enable")),
            Threads = threads,
            DedupeBufferSize = Math.Max(
                GetLong("log.cleaner.dedupe.buffer.size"), Math.Max(1, threads) * MinDedupeBytesPerThread),
            IoBufferLoadFactor = loadFactor >= MinLoadFactor ? Math.Min(loadFactor, 1) : MinLoadFactor,
            IoBufferSize = (int)Math.Max(GetLong("log.cleaner.io.buffer.size"), MinIoBufferBytes),
            IoMaxBytesPerSecond = GetDouble("log.cleaner.io.max.bytes.per.second"),
            // .NET waits accept at most int.MaxValue milliseconds.
            Backoff = TimeSpan.FromMilliseconds(Math.Min(GetLong("log.cleaner.backoff.ms"), int.MaxValue)),
        };
    }

    private CleanerSettings ReadCurrentSettings()
    {
        var image = _metadata.Current;
        return ParseCleanerSettings(
            name => _configs.BrokerValue(image, name)
                ?? throw new InvalidOperationException($"The setting {name} has no value."));
    }
}
