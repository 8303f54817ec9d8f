using Milena.Client;
using Milena.Faults.Nodes;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Faults.Tests.Shortages;

[Trait("Set", "Full")]
public sealed class NodeShortageTests(ITestOutputHelper output)
{
    public static IEnumerable<object[]> Cases =>
        from resource in Enum.GetValues<ShortResource>()
        from seed in TestProfile.Seeds(usual: 1, nightly: 4)
        select new object[] { resource, seed };

    [SkippableTheory]
    [MemberData(nameof(Cases))]
    public async Task Each_operation_succeeds_after_a_shortage_and_no_record_is_lost(ShortResource resource, int seed)
    {
        Skip.If(SmallDisk.WhyNot is not null, SmallDisk.WhyNot);
        var random = new Random(seed);
        using var node = new ConstrainedNode(resource);
        node.Start();
        await using var operations = new NodeOperations(node, new Random(seed));
        try
        {
            await operations.PrepareAsync();
            var brokerOperations = operations.BrokerOperations;
            random.Shuffle(brokerOperations);
            foreach (var operation in brokerOperations.Append(operations.RequestEachServiceAsync))
            {
                await RunDuringShortageAsync(node, operation, TimeSpan.FromMilliseconds(random.Next(200, 1200)));
            }

            await operations.VerifyRecordsAsync().InTime();
            Assert.DoesNotContain("Could not load", node.Log);
        }
        finally
        {
            output.WriteLine(node.Log);
        }
    }

    [Fact]
    public void A_small_heap_suffices_on_a_host_with_many_cores()
    {
        const int Cores = 96;
        using var node = new NodeProcess();
        node.Variables["DOTNET_GCHeapHardLimit"] = $"{128 << 20:x}";
        node.Variables["DOTNET_PROCESSOR_COUNT"] = $"{Cores}";
        node.Start();
        using var admin = new WireClient(node.Host, node.Port);
        admin.CreateTopic("large");
        int[] sizes = [900_000, 400_000, 200_000, 100_000];
        var requests = sizes.Select(bytes => BuildProduceRequest("large", bytes)).ToList();

        // Each connection gets the next event loop, and so another thread.
        for (var connection = 0; connection < Cores; connection++)
        {
            using var client = new WireClient(node.Host, node.Port);
            foreach (var request in requests)
            {
                var response = Assert.IsType<ProduceResponse>(client.Ask(ApiKey.Produce, 12, request));
                Assert.Equal(ErrorCode.None, response.Responses[0].PartitionResponses[0].ErrorCode);
            }
        }

        Assert.DoesNotContain(nameof(OutOfMemoryException), node.Output);
    }

    [SkippableFact]
    public async Task A_node_serves_while_the_pipe_of_its_log_is_not_read()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "It needs a named pipe of Linux.");
        const string IntoFullPipe = """
            pipe=$(mktemp -u) && mkfifo "$pipe" && exec 2<>"$pipe"
            dd if=/dev/zero of="$pipe" bs=4096 count=1024 oflag=nonblock 2>/dev/null
            rm "$pipe" && exec "$0" "$@"
            """;
        using var node = new NodeProcess { Launcher = ["sh", "-c", IntoFullPipe] };
        node.Start("--set", "milena.log-level=debug");

        await using var client = MilenaClient.Connect(node.Address);
        Assert.Equal(0, (await client.SendAsync("orders", "key", "value")).Offset);
        Assert.Equal(0, node.Stop());
    }

    private static ProduceRequest BuildProduceRequest(string topic, int valueBytes) => new()
    {
        Acks = -1,
        TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
        TopicData =
        [
            new()
            {
                Name = topic,
                PartitionData = [new() { Index = 0, Records = new Records(Batches.Plain(1, valueBytes)) }],
            },
        ],
    };

    private async Task RunDuringShortageAsync(ConstrainedNode node, Func<Task> operation, TimeSpan duration)
    {
        output.WriteLine($"{DateTime.UtcNow:HH:mm:ss.fff} {operation.Method.Name}");
        node.BeginShortage();
        var running = operation();
        await Task.WhenAny(running, Task.Delay(duration));
        node.EndShortage();
        await running.InTime(operation.Method.Name);
    }
}
