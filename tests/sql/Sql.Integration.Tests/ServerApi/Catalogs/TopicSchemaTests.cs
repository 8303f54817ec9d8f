using System.Text;
using Milena.Client;
using Milena.Http;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Server.Postgres.Catalogs;
using Milena.Sql.Server.Running;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Catalogs;

/// <summary>Tests the SQL schema <c>topics</c>, which exposes each topic as a view with inferred columns.</summary>
[Trait("Set", "Full")]
[Collection(CatalogInTest.Collection)]
public sealed class TopicSchemaTests(CatalogInTest catalog)
{
    private MilenaClient Client => catalog.Server.Sql.Client;

    [Fact]
    public async Task Every_record_is_a_row_and_new_fields_become_columns()
    {
        await Client.Admin.CreateTopicAsync("web.clicks", partitions: 2);
        Assert.Empty(await catalog.QueryAsync("""SELECT * FROM topics."web.clicks" """));
        await WriteAsync("web.clicks", 0, """{"page": "/", "ms": 12, "by": {"name": "Ann"}}""", null, "not JSON");
        await WriteAsync("web.clicks", 1, """{"page": "/cart", "ms": 0.25}""");
        Assert.Equal(
            ["0|0|/|12|Ann|f", "0|1||||t", "0|2||||f", "1|0|/cart|0.25||f"],
            await catalog.QueryAsync(
                """SELECT _partition, _offset, page, ms, "by"->>'name', _value IS NULL FROM topics."web.clicks" ORDER BY 1, 2"""));
        await WriteAsync("web.clicks", 1, """{"isNew": true}""");
        Assert.Equal(
            ["1|1"],
            await catalog.QueryAsync("""SELECT _partition, _offset FROM topics."web.clicks" WHERE "isNew" """));
    }

    [Fact]
    public async Task An_unsampled_value_of_another_type_fails_one_query_and_widens_the_column_for_the_next()
    {
        await Client.Admin.CreateTopicAsync("prices", partitions: 1);
        var integerPrices = Enumerable.Repeat("""{"price": 1}""", TopicSampler.Records).ToList();
        await WriteAsync("prices", 0, [.. integerPrices, """{"price": 0.5}""", .. integerPrices]);
        Assert.Equal(["201"], await catalog.QueryAsync("SELECT count(*) FROM topics.prices"));
        var error = await Assert.ThrowsAsync<PostgresException>(
            () => catalog.QueryAsync("SELECT sum(price) FROM topics.prices"));
        Assert.Equal(PostgresErrorCodes.DatatypeMismatch, error.SqlState);
        Assert.Equal(["200.5"], await catalog.QueryAsync("SELECT sum(price) FROM topics.prices"));
    }

    [Theory]
    [InlineData("topics.missing")]
    [InlineData("topics.\"no such topic!\"")]
    [InlineData("topics.__consumer_offsets")]
    [InlineData("topics._schemas")]
    [InlineData("public.pg_class")]
    public async Task Missing_and_internal_topics_do_not_exist(string name) => Assert.Equal(
        PostgresErrorCodes.UndefinedTable,
        (await Assert.ThrowsAsync<PostgresException>(() => catalog.QueryAsync($"SELECT * FROM {name}"))).SqlState);

    [Fact]
    public async Task The_search_path_decides_between_a_table_and_its_topic() => Assert.Equal(
        ["users|public.users|0"],
        await catalog.QueryAsync("""
            SET search_path = topics, public;
            SELECT 'topics.users'::regclass::text, 'public.users'::regclass::text, _offset FROM users
            """));

    [Fact]
    public async Task Fields_are_shown_only_to_users_who_may_read_the_topic()
    {
        var sampler = new TopicSampler(Client, null);
        UserTopics TopicsOf(params Operation[] onUsers) => new(
            sampler,
            new UserPermissions(new HttpCaller(Principal.User("bob"), "127.0.0.1", new OnUsers(onUsers))),
            new SqlSettings(),
            default);
        static async Task<string?> FirstColumnAsync(ICatalogHost host) =>
            (await host.GuessAsync(["users"])).GetValueOrDefault("users")?.ToColumns("users").Columns[0].Name;

        Assert.Equal("name", await FirstColumnAsync(TopicsOf(Operation.Describe, Operation.Read)));
        Assert.Equal("_key", await FirstColumnAsync(TopicsOf(Operation.Describe)));
        Assert.Null(await FirstColumnAsync(TopicsOf()));
        Assert.Equal(["users"], await TopicsOf(Operation.Describe).ListTopicsAsync());
        Assert.Empty(await TopicsOf().ListTopicsAsync());
    }

    private async Task WriteAsync(string topic, int partition, params string?[] values)
    {
        foreach (var value in values)
        {
            await Client.Producer.PostAsync(
                topic, null, value is null ? null : Encoding.UTF8.GetBytes(value), partition: partition);
        }

        await Client.Producer.FlushAsync();
    }

    /// <summary>Allows these operations on the topic users, and nothing else.</summary>
    private sealed class OnUsers(Operation[] allowed) : IAuthorizer
    {
        public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource) =>
            resource == Resource.Topic("users") && allowed.Contains(operation);

        public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) =>
            allowed.Contains(operation);
    }
}
