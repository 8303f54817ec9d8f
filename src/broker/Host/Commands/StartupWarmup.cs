using System.Linq.Expressions;
using System.Security.Cryptography;
using Akka.Configuration;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Host.Commands;

/// <summary>
/// Speeds up startup, which mostly consists of sequential assembly loading and JIT compilation. This class runs code
/// that later startup phases need ahead of time, on a second core.
/// </summary>
/// <remarks>
/// The warm-up has no side effects. It must touch only code that an idle node or its first topic would load anyway.
/// </remarks>
internal static class StartupWarmup
{
    public static void Begin()
    {
        if (Environment.ProcessorCount > 1)
        {
            // Failures are ignored: the real startup runs into the same error and reports it.
            _ = Task.Factory.StartNew(
                Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
    }

    internal static void Run()
    {
        LoadAkkaDependencies();
        ApplyMetadata();
    }

    private static void LoadAkkaDependencies()
    {
        // Parsing the first HOCON duration compiles a large regular expression.
        _ = ConfigurationFactory.ParseString("duration = 1s").GetTimeSpan("duration");
        _ = ConfigurationFactory.Default();
        _ = SHA256.HashData([]);
        _ = Newtonsoft.Json.JsonSerializer.Create(new Newtonsoft.Json.JsonSerializerSettings());
        Expression<Func<object, bool>> matcher = message => message is string;
        _ = matcher.Compile();
        _ = DotNetty.Buffers.PooledByteBufferAllocator.Default;
    }

    private static void ApplyMetadata()
    {
        const sbyte topicResource = 2;
        var topic = Guid.NewGuid();
        IMessage[] records =
        [
            new FeatureLevelRecord { Name = "warmup", FeatureLevel = 1 },
            new RegisterBrokerRecord
            {
                BrokerId = 1,
                EndPoints = [new() { Name = "warmup" }],
                Features = [new() { Name = "warmup" }],
            },
            new TopicRecord { Name = "warmup", TopicId = topic },
            new PartitionRecord
            {
                TopicId = topic,
                PartitionId = 0,
                Replicas = [1],
                Isr = [1],
                Leader = 1,
                Directories = [topic],
            },
            new ConfigRecord
            {
                ResourceType = topicResource,
                ResourceName = "warmup",
                Name = "retention.ms",
                Value = "1",
            },
        ];
        new MetadataStore().Apply(records, records.Length, epoch: 1, isSnapshot: false);
    }
}
