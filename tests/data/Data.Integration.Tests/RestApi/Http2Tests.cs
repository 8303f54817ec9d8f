using System.IO.Pipelines;
using System.Net;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Time.Testing;
using Milena.Client;
using Milena.Data.Integration.Tests.RestApi.V3;
using Milena.RestProxy;
using Milena.Support;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.RestApi;

public sealed class Http2Tests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    [Fact]
    public async Task Each_record_of_a_stream_is_acknowledged_before_the_next_is_sent()
    {
        await using var cluster = await ClusterInTest.StartAsync(milena.Broker);
        var topic = await cluster.CreateTopicAsync();
        var record = """{"value": {"type": "STRING", "data": "a"}}"""u8.ToArray();
        var body = new Pipe();
        using var request = Post($"{cluster.Path}/topics/{topic}/records", new DuplexContent(body.Reader));
        await body.Writer.WriteAsync(record);

        using var response = await cluster.Rest.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var responses = new StreamReader(await response.Content.ReadAsStreamAsync());
        var first = await responses.ReadLineAsync().InTime();
        await body.Writer.WriteAsync(record);
        await body.Writer.CompleteAsync();
        var second = await responses.ReadToEndAsync().InTime();

        Assert.Equal(HttpVersion.Version20, response.Version);
        Assert.Equal((0, 1), ((int)JsonNode.Parse(first!)!["offset"]!, (int)JsonNode.Parse(second)!["offset"]!));
    }

    [Fact]
    public async Task An_open_stream_reports_a_deleted_topic_as_a_new_request_does()
    {
        var time = new FakeTimeProvider();
        var options = new RestOptions { Time = time };
        await using var admin = await ClusterInTest.StartAsync(milena.Broker);
        await using var rest = await RestInTest.StartAsync(
            milena.Broker, options, milena.Broker.CreateClient(new ClientOptions { AllowTopicCreation = false }));
        var topic = await admin.CreateTopicAsync();
        var record = "{}"u8.ToArray();
        var body = new Pipe();
        using var request = Post($"{admin.Path}/topics/{topic}/records", new DuplexContent(body.Reader));
        await body.Writer.WriteAsync(record);
        using var response = await rest.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var responses = new StreamReader(await response.Content.ReadAsStreamAsync());
        await responses.ReadLineAsync().InTime();
        (await admin.DeleteAsync($"/topics/{topic}")).Expect(204);
        await milena.Broker.WaitForMetadataAsync();
        await body.Writer.WriteAsync(record);
        await responses.ReadLineAsync().InTime();

        await body.Writer.WriteAsync(record);
        await body.Writer.CompleteAsync();
        var last = responses.ReadToEndAsync();
        await Wait.UntilAsync(() =>
        {
            time.Advance(options.CreationTimeout);
            return last.IsCompleted;
        });

        Assert.Equal(40401, (int?)JsonNode.Parse(await last)!["error_code"]);
    }

    [Fact]
    public async Task The_address_of_a_consumer_instance_has_the_scheme_that_the_client_used()
    {
        await using var rest = await RestInTest.StartAsync(milena.Broker);
        using var request = Post(
            "/consumers/two", new StringContent("""{"name": "one"}""", Encoding.UTF8, "application/vnd.kafka.v2+json"));

        using var response = await rest.Http.SendAsync(request);

        Assert.Equal(
            $"{rest.Url}/consumers/two/instances/one",
            (string?)(await response.Content.ReadFromJsonAsync<JsonNode>())!["base_uri"]);
    }

    private static HttpRequestMessage Post(string path, HttpContent content) =>
        new(HttpMethod.Post, new Uri(path, UriKind.Relative))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = content,
        };

    /// <summary>
    /// Request content that flushes each chunk immediately, so the response can be read concurrently.
    /// </summary>
    private sealed class DuplexContent : HttpContent
    {
        private readonly PipeReader _pieces;

        public DuplexContent(PipeReader pieces)
        {
            _pieces = pieces;
            Headers.ContentType = new("application/json");
        }

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await using var source = _pieces.AsStream();
            var piece = new byte[1024];
            while (true)
            {
                var count = await source.ReadAsync(piece);
                if (count <= 0)
                {
                    break;
                }

                await stream.WriteAsync(piece.AsMemory(0, count));
                await stream.FlushAsync();
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
