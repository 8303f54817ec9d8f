using Milena.Client;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Model;
using Milena.Platform;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class SinkMemoryTests
{
    private const int BudgetBytes = 5 << 20;

    [Fact]
    public async Task A_task_fails_at_a_batch_that_can_never_fit_the_budget()
    {
        await using var connect = new ConnectInTest();
        await connect.InitializeAsync();
        await connect.StopWorkerAsync(connect.Worker);
        await using var limited = connect.Client.With(
            connect.Client.Options with { Memory = new ServiceMemory(BudgetBytes) });
        await connect.StartWorkerAsync(limited);
        await using var producer = connect.Client.CreateProducer(
            new ProducerOptions { Compression = CompressionCodec.Gzip, MaxRequestBytes = 2 * BudgetBytes });
        await producer.SendAsync("huge", null, new byte[BudgetBytes]);

        await connect.CreateAsync("huge", ("connector.class", typeof(KeepingSink).FullName!), ("topics", "huge"));

        await connect.WhenLoggedAsync("huge-0 has failed");
        await connect.WhenStatusAsync(
            "huge", status => $"{status}".Contains($"exceeds {ServiceMemory.Setting}", StringComparison.Ordinal));
        Assert.Empty(KeepingSink.RecordsOf("huge"));
        await connect.StopWorkerAsync(connect.Worker);
    }
}
