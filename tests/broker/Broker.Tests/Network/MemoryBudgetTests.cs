using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Tests.Network;

/// <summary>Tests the shared memory limit for in-flight requests, and that one client cannot starve others.</summary>
public class MemoryBudgetTests : SocketTest
{
    private const short ProduceVersion = 9;
    private const int MiB = 1 << 20;

    private static readonly byte[] ProduceFrame = RawClient.Frame(
        ApiKey.Produce, ProduceVersion, 1, CreateProduceRequest(new byte[3 * MiB]));

    [Fact]
    public async Task Large_declared_frames_without_data_do_not_block_other_clients()
    {
        await using var server = await StartServerAsync(new NetworkSettings { MaxInFlightBytes = 64 * MiB });
        var clients = Enumerable.Range(0, 6).Select(_ => server.Connect()).ToList();
        clients.ForEach(
            client => client.Send((byte[])[.. RawClient.Size(20 * MiB), 0, 0, 0, (byte)ProduceVersion, 0, 0, 0, 1]));
        await server.WhenBudgetAsync(budget => budget.Held >= clients.Count * 4096);
        using var honest = server.Connect();
        honest.Send(ProduceFrame);
        await server.Dispatcher.WaitForRequestsAsync(1);
        clients.ForEach(client => client.Dispose());
        server.Dispatcher.Respond(1, new ProduceResponse());
        Assert.Equal(1, await honest.ReadCorrelationIdAsync());
        await server.WaitForConnectionCountAsync(1);
        await server.WhenBudgetAsync(budget => budget.Held == 0);
    }

    [Fact]
    public async Task Slow_uploads_are_charged_only_for_the_bytes_received()
    {
        await using var server = await StartServerAsync(new NetworkSettings { MaxInFlightBytes = 16 * MiB });
        var slow = Enumerable.Range(0, 20).Select(_ => server.Connect()).ToList();
        slow.ForEach(client => client.Send(ProduceFrame[..100_000]));
        using var quick = server.Connect();
        quick.Send(ProduceFrame);
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Respond(1, new ProduceResponse());
        Assert.Equal(1, await quick.ReadCorrelationIdAsync());
        slow.ForEach(client => client.Dispose());
    }

    [Fact]
    public async Task Concurrent_uploads_that_exceed_the_budget_do_not_deadlock()
    {
        await using var server = await StartServerAsync(new NetworkSettings { MaxInFlightBytes = 4 * MiB });
        var uploads = Enumerable.Range(0, 5)
            .Select(
                id => (Client: server.Connect(),
                    Bytes: RawClient.Frame(
                        ApiKey.Produce, ProduceVersion, id, CreateProduceRequest(new byte[3 * MiB]))))
            .ToList();
        // Send on other threads, because Send blocks when the server stops reading and the socket buffers are full.
        var halves = uploads.ConvertAll(
            upload => Task.Run(() => upload.Client.Send(upload.Bytes[..(MiB + (MiB / 2))])));
        await server.WhenBudgetAsync(budget => budget.Held >= 4 * MiB);
        var secondHalves = uploads.Zip(halves, async (upload, half) =>
        {
            await half;
            await Task.Run(() => upload.Client.Send(upload.Bytes[(MiB + (MiB / 2))..]));
        }).ToList();
        var responded = new HashSet<int>();
        while (responded.Count < uploads.Count)
        {
            await server.Dispatcher.WaitForRequestsAsync(1);
            Assert.InRange(server.Budget.Held, 1, (4 * MiB) + ProduceFrame.Length);
            var arrived = Enumerable.Range(0, uploads.Count)
                .First(id => server.Dispatcher.HasParked(id) && !responded.Contains(id));
            responded.Add(arrived);
            server.Dispatcher.Respond(arrived, new ProduceResponse());
        }

        await Task.WhenAll(secondHalves);
        foreach (var (client, _) in uploads)
        {
            await client.ReadCorrelationIdAsync();
            client.Dispose();
        }
    }

    [Fact]
    public async Task A_client_that_leaves_a_request_unfinished_is_closed_when_others_wait_for_its_memory()
    {
        await using var server = await StartServerAsync(
            new NetworkSettings { MaxInFlightBytes = 4 * MiB, MaxIdle = Timeout.InfiniteTimeSpan });
        using var withholding = server.Connect();
        withholding.Send([.. RawClient.Size(6 * MiB), .. ProduceFrame[sizeof(int)..], .. new byte[MiB + (MiB / 2)]]);
        await server.WhenBudgetAsync(budget => budget.Held >= 4 * MiB);
        server.Time.Advance(TimeSpan.FromMinutes(1));
        using var other = server.Connect();
        other.Send(ProduceFrame);
        await server.WhenBudgetAsync(budget => budget.IsShort);
        await server.AdvanceTimeUntilAsync(
            withholding.AssertClosedAsync("eleven seconds in which nothing came"), TimeSpan.FromSeconds(11));
        await server.Dispatcher.WaitForRequestsAsync(1);
        server.Dispatcher.Respond(1, new ProduceResponse());
        Assert.Equal(1, await other.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task Fetches_and_heartbeats_do_not_wait_for_the_memory_that_producers_fill()
    {
        await using var server = await StartServerAsync(new NetworkSettings { MaxInFlightBytes = ProduceFrame.Length });
        using var first = server.Connect();
        using var second = server.Connect();
        first.Send(ProduceFrame);
        await server.Dispatcher.WaitForRequestsAsync(1);
        second.Send(RawClient.Frame(ApiKey.Produce, ProduceVersion, 2, CreateProduceRequest(new byte[MiB])));
        await server.WhenBudgetAsync(budget => budget.IsShort);

        using var follower = server.Connect();
        follower.Send(ApiKey.Fetch, 12, 3, new FetchRequest());
        // A follower sends an empty produce request like this to wake up its own waiting fetch.
        follower.Send(ApiKey.Produce, ProduceVersion, 4, new ProduceRequest { Acks = 0 });
        follower.Send(ApiKey.Heartbeat, 4, 5, new HeartbeatRequest { GroupId = "g", MemberId = "m" });
        await server.Dispatcher.WaitForRequestsAsync(3);
        server.Dispatcher.Respond(1, new ProduceResponse());
        await server.Dispatcher.WaitForRequestsAsync(1);
        for (var id = 2; id <= 5; id++)
        {
            server.Dispatcher.Respond(id, id == 4 ? null : new ProduceResponse());
        }

        Assert.Equal(2, await second.ReadCorrelationIdAsync());
    }

    [Fact]
    public async Task Request_memory_is_freed_when_the_last_holder_releases_it_even_before_the_response()
    {
        await using var server = await StartServerAsync();
        using var client = server.Connect();
        client.Send(ProduceFrame);
        await server.Dispatcher.WaitForRequestsAsync(1);
        var context = server.Dispatcher[1].Context;
        using (context.HoldBytes())
        {
            context.ReleaseBytes();
            context.ReleaseBytes();
            Assert.Equal(ProduceFrame.Length - sizeof(int), server.Budget.Held);
        }

        Assert.Equal(0, server.Budget.Held);
        server.Dispatcher.Respond(1, new ProduceResponse());
        Assert.Equal(1, await client.ReadCorrelationIdAsync());
        Assert.Equal(0, server.Budget.Held);
    }

    private static ProduceRequest CreateProduceRequest(byte[] records) =>
        new() { TopicData = [new() { Name = "orders", PartitionData = [new() { Records = new Records(records) }] }] };
}
