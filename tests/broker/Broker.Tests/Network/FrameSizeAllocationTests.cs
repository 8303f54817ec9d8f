using Milena.Protocol;

namespace Milena.Broker.Tests.Network;

/// <summary>Runs while no other test does: what is measured is the memory of the whole process.</summary>
[CollectionDefinition(nameof(FrameSizeAllocationTests), DisableParallelization = true)]
[Collection(nameof(FrameSizeAllocationTests))]
public class FrameSizeAllocationTests : SocketTest
{
    [Fact]
    public async Task A_large_declared_frame_size_allocates_little_until_the_data_arrives()
    {
        await using var server = await StartServerAsync();
        var before = GC.GetTotalAllocatedBytes(precise: true);
        for (var i = 0; i < 10; i++)
        {
            using var greedy = server.Connect();

            // Declare 90 MiB, but send only the API key (Metadata) and the version.
            greedy.Send([.. RawClient.Size(90 << 20), 0, 3, 0, 12]);
        }

        using var other = server.Connect();
        other.Send(ApiKey.ApiVersions, 0, 5, new ApiVersionsRequest());
        Assert.Equal(5, await other.ReadCorrelationIdAsync());
        // Connections are accepted in order, so the ten earlier ones have been accepted. Wait until they have closed.
        await server.WaitForConnectionCountAsync(1);
        Assert.InRange(GC.GetTotalAllocatedBytes(precise: true) - before, 0, 64 << 20);
    }
}
