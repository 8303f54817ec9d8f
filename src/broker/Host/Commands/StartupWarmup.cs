using System.Linq.Expressions;
using System.Security.Cryptography;
using Akka.Configuration;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Host.Commands;

/// <summary>
/// Runs code that the start needs later on a second core. A start is mostly loading and compiling, one step after the
/// other.
/// </summary>
/// <remarks>No step has an effect. Each must use only what an idle node or its first topic loads anyway.</remarks>
internal static class StartupWarmup
{
    public static void Begin()
    {
        if (Environment.ProcessorCount > 1)
        {
            // A failure here occurs again in the start itself, which reports it.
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
        // The first duration compiles a large regular expression.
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
            new ConfigRecord { ResourceType = 2, ResourceName = "warmup", Name = "retention.ms", Value = "1" },
        ];
        new MetadataStore().Apply(records, records.Length, epoch: 1, isSnapshot: false);
    }
}
