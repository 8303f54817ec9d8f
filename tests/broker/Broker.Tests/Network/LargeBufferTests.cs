using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Broker.Tests.Network;

public class LargeBufferTests : SocketTest
{
    [Fact]
    public async Task The_buffer_of_a_large_request_can_be_collected_after_the_response()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        var request = new ProduceRequest
        {
            TopicData = [new() { Name = "t", PartitionData = [new() { Records = new Records(new byte[9 << 20]) }] }],
        };
        client.Send(ApiKey.Produce, version: 9, correlationId: 1, request);
        await server.Dispatcher.WaitForRequestsAsync(1);
        var buffer = TakeBuffer((ProduceRequest)server.Dispatcher[1].Request);

        server.Dispatcher.Respond(1, new ProduceResponse());
        await client.ReadCorrelationIdAsync();
        await server.WhenBudgetAsync(budget => budget.Held == 0);

        // Stop waiting after 25 s. The shared ArrayPool also releases arrays after about 30 s, so a later collection
        // would not prove that the buffer was unpooled.
        var waited = Stopwatch.StartNew();
        var collections = 0;
        Wait.Until(() =>
        {
            if (IsCollected(buffer))
            {
                return true;
            }

            collections++;
            return collections > 50 && waited.Elapsed > TimeSpan.FromSeconds(25);
        });
        Assert.False(buffer.IsAlive);
    }

    private static bool IsCollected(WeakReference buffer)
    {
        GC.Collect();
        return !buffer.IsAlive;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference TakeBuffer(ProduceRequest request)
    {
        Assert.True(
            MemoryMarshal.TryGetArray<byte>(request.TopicData[0].PartitionData[0].Records.Memory, out var bytes));
        request.TopicData.Clear();
        return new WeakReference(bytes.Array);
    }
}
