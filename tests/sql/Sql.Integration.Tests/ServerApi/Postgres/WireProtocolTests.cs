using System.Net;
using System.Net.Sockets;
using System.Text;
using Milena.Platform;
using Milena.Sql.Limits;
using Milena.Sql.Server.Postgres;
using Milena.Sql.Server.Running;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

/// <summary>Tests cases that drivers rarely cause: suspended portals, malformed messages, abrupt disconnects.</summary>
/// <remarks>
/// Client messages: P is Parse, B is Bind, E is Execute, S is Sync, and Q is Query.
/// Server messages: 1 is ParseComplete, 2 is BindComplete, D is DataRow, s is PortalSuspended, C is CommandComplete,
/// and Z is ReadyForQuery.
/// </remarks>
[Trait("Set", "Full")]
[Collection(PostgresInTest.Collection)]
public sealed class WireProtocolTests(PostgresInTest server)
{
    [Fact]
    public async Task A_portal_is_suspended_at_its_row_limit_and_an_error_skips_all_until_Sync()
    {
        using var client = await ConnectAsync();
        client.Out.Begin('P').Text("").Text("SELECT id FROM orders").Int16(0).End();
        client.Out.Begin('B').Text("").Text("").Int16(0).Int16(0).Int16(0).End();
        client.Out.Begin('E').Text("").Int32(2).End();
        client.Out.Begin('E').Text("").Int32(2).End();
        client.Out.Begin('E').Text("none").Int32(0).End();
        client.Out.Begin('P').Text("").Text("SELECT 1").Int16(0).End();
        client.Out.Send('S');
        Assert.Equal("1 2 D D s D C 34000 Z", await client.ReadResponsesAsync());
    }

    [Fact]
    public async Task Wrong_messages_are_refused_and_one_that_is_too_long_ends_the_connection()
    {
        using var client = await ConnectAsync();

        // Invalid UTF-8.
        client.Out.Begin('Q').Byte(0xFF).Byte(0).End();
        Assert.Equal("22021 Z", await client.ReadResponsesAsync());

        // A truncated Bind message.
        client.Out.Begin('B').Text("").End();
        client.Out.Send('S');
        Assert.Equal("08P01 Z", await client.ReadResponsesAsync());

        // A binary int parameter that has only one byte.
        client.Out.Begin('P').Text("").Text("SELECT $1::int").Int16(0).End();
        client.Out.Begin('B').Text("").Text("").Int16(1).Int16(1).Int16(1).Int32(1).Byte(7).Int16(0).End();
        client.Out.Send('S');
        Assert.Equal("1 22P03 Z", await client.ReadResponsesAsync());

        // A parameter placeholder inside a quoted identifier.
        client.Out.Begin('P').Text("").Text("SELECT id AS `$1` FROM orders EMIT CHANGES").Int16(0).End();
        client.Out.Send('S');
        Assert.Equal("42601 Z", await client.ReadResponsesAsync());

        // A message length just above 16 MiB.
        await client.Stream.WriteAsync(new byte[] { (byte)'Q', 1, 0, 0, 5 });
        Assert.Equal("08P01 end", await client.ReadResponsesAsync());
    }

    [Fact]
    public async Task A_push_query_ends_when_its_client_leaves()
    {
        using (var client = await ConnectAsync())
        {
            client.Out.Begin('Q').Text("SELECT id FROM orders EMIT CHANGES").End();
            await client.Out.FlushAsync();
            await server.Sql.WhenAsync(CountAsync, queries => queries == 1);
        }

        await server.Sql.WhenAsync(CountAsync, queries => queries == 0);

        async Task<int> CountAsync() => (await server.Sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]!.AsArray().Count;
    }

    [Fact]
    public async Task Sessions_share_one_memory_budget_and_release_their_part_when_they_end()
    {
        var memory = new ServiceMemory(maxBytes: 100);
        ClientSession Open() =>
            new(null!, new UserPermissions(null), 1, "alice", new Dictionary<string, string>(), memory);
        await using var second = Open();
        await using (var first = Open())
        {
            Prepare(first, "a");
            Assert.Equal("53200", Assert.Throws<SqlException>(() => Prepare(second, "a")).State);
        }

        Prepare(second, "a");
        second.Deallocate("a");
        Prepare(second, "b");

        void Prepare(ClientSession session, string name)
        {
            using var budget = StatementBudget.Begin(memory, CancellationToken.None);
            budget.Add(60);
            session.AddPreparedStatement(name, new Prepared(new PgStatement.Empty(), [], null, Length: 60));
        }
    }

    private async Task<RawClient> ConnectAsync()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, server.Port);
        var client = new RawClient(new NetworkStream(socket, ownsSocket: true));
        // The startup message requests protocol 3.2. The server downgrades to 3.0 (v), then sends AuthenticationOk (R),
        // BackendKeyData (K) and its parameters (S).
        await client.Stream.WriteAsync("\0\0\0\u0010\0\u0003\0\u0002user\0a\0\0"u8.ToArray());
        Assert.Matches("^v R K (S )+Z$", await client.ReadResponsesAsync());
        return client;
    }

    private sealed class RawClient(Stream stream) : IDisposable
    {
        public Stream Stream => stream;

        public Output Out { get; } = new(stream, CancellationToken.None);

        /// <summary>The types of the messages up to ReadyForQuery, with the SQLSTATE for an error.</summary>
        public async Task<string> ReadResponsesAsync()
        {
            await Out.FlushAsync();
            var deadline = Wait.Token();
            var responses = new List<string>();
            try
            {
                while (responses is not [.., "Z"])
                {
                    var message = await Message.ReadAsync(stream, int.MaxValue, deadline);
                    responses.Add(
                        message.Type == 'E'
                            ? Encoding.UTF8.GetString(message.ReadRemainingBytes().Span).Split('\0')[2][1..]
                            : message.Type.ToString());
                }
            }
            catch (EndOfStreamException)
            {
                responses.Add("end");
            }

            return string.Join(' ', responses);
        }

        public void Dispose() => stream.Dispose();
    }
}
