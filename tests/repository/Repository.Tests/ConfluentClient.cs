using System.Runtime.InteropServices;
using Confluent.Kafka;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Checks that a node serves clients, using Confluent.Kafka. As a NuGet package, this client is always available.
/// </summary>
internal static class ConfluentClient
{
    // The package's default librdkafka build needs libsasl2. If that is missing, the package falls back to the system's
    // librdkafka, which may be years older. Load the bundled CentOS build instead, as Conformance.Client does.
    static ConfluentClient()
    {
        var native = Path.Combine(AppContext.BaseDirectory, "runtimes", "linux-x64", "native");
        if (OperatingSystem.IsLinux()
            && Directory.Exists(native)
            && !NativeLibrary.TryLoad(Path.Combine(native, "librdkafka.so"), out _))
        {
            NativeLibrary.SetDllImportResolver(
                typeof(Library).Assembly,
                (name, _, _) =>
                    name == "librdkafka" ? NativeLibrary.Load(Path.Combine(native, "centos8-librdkafka.so")) : 0);
        }
    }

    /// <summary>
    /// The version of the loaded librdkafka. Reading it runs the static constructor, which selects the bundled library.
    /// </summary>
    public static string NativeVersion => Library.VersionString;

    public static async Task ProduceAsync(string address, string topic, string key, string value)
    {
        var config = new ProducerConfig
        {
            BootstrapServers = address,
            MessageTimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
        };
        using var producer = new ProducerBuilder<string, string>(config).Build();
        await producer.ProduceAsync(topic, new Message<string, string> { Key = key, Value = value });
    }

    /// <summary>Writes each list of values as one batch to partition 0.</summary>
    /// <remarks>The first may be split, because the producer does not know the leader yet.</remarks>
    public static void ProduceBatches(string address, string topic, params IEnumerable<string>[] batches)
    {
        var config = new ProducerConfig
        {
            BootstrapServers = address,
            LingerMs = 60_000,
            MessageTimeoutMs = 600_000,
        };
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        foreach (var batch in batches)
        {
            foreach (var value in batch)
            {
                producer.Produce(new TopicPartition(topic, 0), new Message<Null, string> { Value = value });
            }

            Assert.Equal(0, producer.Flush(Wait.Timeout));
        }
    }

    /// <summary>Key and value of the first record of partition 0.</summary>
    public static (string Key, string Value) ReadFirst(string address, string topic)
    {
        using var consumer = new ConsumerBuilder<string, string>(
            new ConsumerConfig { BootstrapServers = address, GroupId = "unused" }).Build();
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        var result = consumer.Consume(Wait.Timeout)
            ?? throw new TimeoutException($"No record of {topic} came from {address} within {Wait.Timeout}.");
        return (result.Message.Key, result.Message.Value);
    }

    public static async Task AssertServesAsync(string address)
    {
        await ProduceAsync(address, "probe", "k", "v");
        Assert.Equal(("k", "v"), ReadFirst(address, "probe"));
    }
}
