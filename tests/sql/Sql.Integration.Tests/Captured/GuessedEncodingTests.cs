using Milena.Client;
using Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

namespace Milena.Sql.Integration.Tests.Captured;

/// <summary>Tests what readers learn when a database may have changed a column that JSON does not describe.</summary>
[Trait("Set", "Full")]
[Collection(WritesInTest.Collection)]
public sealed class GuessedEncodingTests(WritesInTest servers)
{
    [Fact]
    public async Task Milliseconds_get_no_encoding_unless_a_user_names_it()
    {
        const string Topic = "shop.public.logins";
        await servers.Client.Admin.CreateTopicAsync(Topic, 1);
        await servers.SendAsync(Topic, """{"id":1}""", """{"seen":1772359200000}""");
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.RunAsync(
            $"CREATE STREAM plain_logins (seen TIMESTAMP) WITH (KAFKA_TOPIC='{Topic}', VALUE_FORMAT='JSON')");

        // A check of units would take this number for days.
        await servers.SendAsync(Topic, """{"id":2}""", """{"seen":5000}""");

        session.Warnings.Clear();
        await session.AssertAsync("[1970-01-01 00:00:05 2026-03-01 10:00:00]", "TABLE plain_logins");
        Assert.Empty(session.Warnings);
    }

    [Fact]
    public async Task Microseconds_after_named_milliseconds_drop_their_row_with_a_warning()
    {
        const string Topic = "shop.public.visits";
        await servers.Client.Admin.CreateTopicAsync(Topic, 1);
        await servers.SendAsync(Topic, """{"id":1}""", """{"seen":1772359200000}""");
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.RunAsync(
            $"CREATE STREAM visits (seen TIMESTAMP) WITH (KAFKA_TOPIC='{Topic}', VALUE_FORMAT='JSON', "
                + "VALUE_ENCODINGS='seen milliseconds')");

        await servers.SendAsync(Topic, """{"id":2}""", """{"seen":1772359200000000}""");

        session.Warnings.Clear();
        await session.AssertAsync("[2026-03-01 10:00:00]", "TABLE visits");
        Assert.Contains("another unit", Assert.Single(session.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_guessed_scale_warns_all_readers_until_a_user_names_it()
    {
        const string Topic = "shop.public.fares";
        const string Stream = $"STREAM fares (fare DECIMAL(8,2)) WITH (KAFKA_TOPIC='{Topic}', VALUE_FORMAT='JSON'";
        const string Guess = "FARES guesses the scale or unit of FARE";
        await servers.Client.Admin.CreateTopicAsync(Topic, 1);
        await servers.SendAsync(Topic, """{"id":1}""", """{"fare":"BNI="}""");
        await using var session = await TestSession.OpenAsync(servers.FirstPort);
        await session.RunAsync($"CREATE {Stream})");
        var created = await servers.First.RunAsync("CREATE STREAM copied_fares AS SELECT * FROM fares;");
        await servers.First.RunAsync($"PAUSE {created[0]!["commandStatus"]!["queryId"]};");

        Assert.Contains(Guess, await ReadWarningsAsync("fares"), StringComparison.Ordinal);
        Assert.Contains(Guess, await ReadWarningsAsync("copied_fares"), StringComparison.Ordinal);
        Assert.Empty(await ReadWarningsAsync($"topics.\"{Topic}\""));

        await session.RunAsync($"CREATE OR REPLACE {Stream}, VALUE_ENCODINGS='fare base64(2)')");
        Assert.Empty(await ReadWarningsAsync("fares, copied_fares"));

        async Task<string> ReadWarningsAsync(string sources)
        {
            session.Warnings.Clear();
            Assert.StartsWith("[", await session.RunAsync($"SELECT * FROM {sources}"), StringComparison.Ordinal);
            return string.Concat(session.Warnings);
        }
    }
}
