using System.Net;
using Microsoft.Extensions.Time.Testing;
using Milena.Http;
using Milena.RestProxy.Records;
using Milena.Schemas.Serdes;
using Milena.Support;

namespace Milena.Data.Integration.Tests.RestApi.Records;

public sealed class RemoteRegistryTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData("\"int\"", null, null)]
    [InlineData(null, 1, null)]
    [InlineData(null, null, 1)]
    [InlineData(null, null, null)]
    public async Task A_cached_id_is_used_during_an_outage_and_dropped_once_deleted(string? text, int? id, int? version)
    {
        var time = new FakeTimeProvider();
        using var server = new Registry();
        using var client = new SchemaRegistryClient(
            "http://127.0.0.1",
            new SchemaRegistryOptions { Handler = server, Time = time, Retries = 0, RevalidateAfter = Second });
        var codecs = new RecordCodecs(client);
        var choice = new SchemaChoice { Format = EmbeddedFormat.Avro, Text = text, Id = id, Version = version };
        Assert.Equal(1, await FindIdAsync());

        // While the registry is down, the cached ID is used.
        server.Reached = Task.FromException(new HttpRequestException("Connection refused."));
        time.Advance(TimeSpan.FromHours(1));
        Assert.Equal(1, await FindIdAsync());

        // The registry recovers. ID 1 is deleted, and the schema now has ID 2.
        server.Reached = Task.CompletedTask;
        server.Id = 2;
        time.Advance(Second);
        if (id is not null)
        {
            await Assert.ThrowsAsync<RejectedException>(FindIdAsync);
            choice = choice with { Id = 2 };
        }

        Assert.Equal(2, await FindIdAsync());

        // A registry that hangs delays only the writes of the first second.
        server.Reached = new TaskCompletionSource().Task;
        time.Advance(Second);
        var delayed = FindIdAsync();
        time.Advance(Second);
        Assert.Equal(2, await delayed);
        Assert.Equal(2, await FindIdAsync());

        async Task<int> FindIdAsync() =>
            (await codecs.FindWriterAsync("users", KeyOrValue.Value, choice).AsTask().InTime()).Schema!.Id;
    }

    /// <summary>A mock registry with one schema. It returns 404 for every other ID.</summary>
    private sealed class Registry : HttpMessageHandler
    {
        public int Id { get; set; } = 1;

        /// <summary>Awaited by each request, so a faulted or pending task simulates an outage.</summary>
        public Task Reached { get; set; } = Task.CompletedTask;

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await Reached.WaitAsync(cancellationToken);
            return request.RequestUri!.Segments is [.., "ids/", var id] && id != $"{Id}"
                ? new(HttpStatusCode.NotFound)
                {
                    Content = new StringContent("""{"error_code":40403,"message":"Schema not found"}"""),
                }
                : new()
                {
                    Content = new StringContent(
                        $$"""{"subject":"users-value","version":1,"id":{{Id}},"schema":"\"int\""}"""),
                };
        }
    }
}
