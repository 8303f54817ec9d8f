using System.Text;
using Confluent.Kafka;
using Google.Protobuf;
using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Telemetry;
using Milena.Host.Metrics;
using Milena.Metadata.Configs;
using Milena.Metrics;
using Milena.Model;
using Milena.Node;
using Milena.Protocol;
using Milena.Support;
using Milena.Support.Nodes;
using ErrorCode = Milena.Model.ErrorCode;

namespace Milena.MultiNode.Tests.Monitoring;

/// <summary>Clients push their metrics to a node, which shows them among its own (KIP-714).</summary>
public sealed class ClientMetricsTests
{
    private const sbyte ClientMetricsType = 16;
    private static readonly AskedMetrics Everything = new(["*"], 60_000);

    [Fact]
    public async Task Matching_clients_push_metrics_and_the_telemetry_apis_are_advertised_only_with_a_subscription()
    {
        await using var cluster = await InProcessCluster.StartedAsync(
            NodeModules.All, 1, "--metrics-listen", "127.0.0.1:0", "--set", "telemetry.max.bytes=10000");
        Assert.False(IsAdvertised());
        AlterSubscription(
            "native",
            ("metrics", "org.apache.kafka.producer."),
            ("interval.ms", "100"),
            ("match", "client_id=shop-.*"));
        AlterSubscription(
            "wire",
            ("metrics", "app."),
            ("interval.ms", "3600000"),
            ("match", @"client_software_name=unknown,client_source_port=\d+"));
        Assert.True(IsAdvertised());
        var describe = new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = ClientMetricsType, ResourceName = "native" }],
        };
        var described = cluster.Ask<DescribeConfigsResponse>(1, ApiKey.DescribeConfigs, 4, describe).Results[0].Configs;
        Assert.Equal(("interval.ms", "100", 7), (described[0].Name, described[0].Value, described[0].ConfigSource));

        var config = new ProducerConfig { BootstrapServers = cluster.BootstrapServers, ClientId = "shop-1" };
        using (var producer = new ProducerBuilder<Null, string>(config).Build())
        {
            await producer.ProduceAsync("orders", new() { Value = "one" });
            await Wait.UntilAsync(
                () => ReadMetricsPage()
                    .Contains(
                        "kafka_client_producer_connection_creation_total{client_id=\"shop-1\"",
                        StringComparison.Ordinal),
                () => "librdkafka has pushed its metrics");
        }

        using var wire = new WireClient("127.0.0.1", cluster[1].Bound[0].Port);
        var reported = (GetTelemetrySubscriptionsResponse)wire.Ask(
            ApiKey.GetTelemetrySubscriptions, 0, new GetTelemetrySubscriptionsRequest())!;
        Assert.Equal(
            ("app.", 3_600_000, 10_000),
            (Assert.Single(reported.RequestedMetrics), reported.PushIntervalMs, reported.TelemetryMaxBytes));
        Assert.Equal(ErrorCode.None, Push(wire, EncodeMetrics(Gauge("app.size", 7), Gauge("other", 1))));
        Assert.Equal(ErrorCode.ThrottlingQuotaExceeded, Push(wire, EncodeMetrics(Gauge("app.size", 8))));
        Assert.Matches("\nkafka_client_app_size{.*} 7\n", ReadMetricsPage());
        Assert.DoesNotContain("kafka_client_other", ReadMetricsPage());
        Assert.Equal(ErrorCode.None, Push(wire, EncodeMetrics(Gauge("app.size", 9)), terminating: true));
        Assert.Equal(ErrorCode.InvalidRequest, Push(wire, [], terminating: true));

        // The subscription id is also valid on other connections. Codec 4 is Zstd, and codec 9 does not exist.
        using var packed = new PooledBytes(100);
        Compression.Compress(CompressionCodec.Zstd, 3, new byte[10_001], packed);
        Assert.Equal(ErrorCode.TelemetryTooLarge, PushOnNewConnection(packed.Span.ToArray(), codec: 4));
        Assert.Equal(ErrorCode.TelemetryTooLarge, PushOnNewConnection(new byte[10_001]));
        Assert.Equal(ErrorCode.UnsupportedCompressionType, PushOnNewConnection([1], codec: 9));
        Assert.Equal(ErrorCode.InvalidRecord, PushOnNewConnection([0x0A, 0x7F]));
        Assert.Matches("\nkafka_client_app_size{.*} 9\n", ReadMetricsPage());

        AlterSubscription("native", ("metrics", null), ("interval.ms", null), ("match", null));
        AlterSubscription("wire", ("metrics", null), ("interval.ms", null), ("match", null));
        Assert.False(IsAdvertised());
        Assert.Equal(ErrorCode.UnknownSubscriptionId, PushOnNewConnection([]));

        string ReadMetricsPage() =>
            Encoding.UTF8.GetString(
                cluster[1].Metrics!.WriteAsync(CancellationToken.None).GetAwaiter().GetResult().Span);

        bool IsAdvertised() => cluster.Ask<ApiVersionsResponse>(1, ApiKey.ApiVersions, 0, new ApiVersionsRequest())
            .ApiKeys.Exists(api => (ApiKey)api.ApiKey is ApiKey.GetTelemetrySubscriptions or ApiKey.PushTelemetry);

        ErrorCode PushOnNewConnection(byte[] metrics, sbyte codec = 0)
        {
            using var another = new WireClient("127.0.0.1", cluster[1].Bound[0].Port);
            return Push(another, metrics, codec);
        }

        ErrorCode Push(WireClient client, byte[] metrics, sbyte codec = 0, bool terminating = false) =>
            ((PushTelemetryResponse)client.Ask(ApiKey.PushTelemetry, 0, new PushTelemetryRequest
            {
                ClientInstanceId = reported.ClientInstanceId,
                SubscriptionId = reported.SubscriptionId,
                Terminating = terminating,
                CompressionType = codec,
                Metrics = metrics,
            })!).ErrorCode;

        void AlterSubscription(string name, params (string Name, string? Value)[] changes)
        {
            var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource
            {
                ResourceType = ClientMetricsType,
                ResourceName = name,
            };
            resource.Configs.AddRange(changes.Select(change => new IncrementalAlterConfigsRequest.AlterableConfig
            {
                Name = change.Name,
                Value = change.Value,
                ConfigOperation = (sbyte)(change.Value is null ? 1 : 0),
            }));
            var request = new IncrementalAlterConfigsRequest { Resources = [resource] };
            var response = cluster.Ask<IncrementalAlterConfigsResponse>(1, ApiKey.IncrementalAlterConfigs, 1, request);
            Assert.Equal(ErrorCode.None, response.Responses[0].ErrorCode);
        }
    }

    [Fact]
    public void Client_metric_names_and_labels_are_sanitized_and_values_expire()
    {
        var time = new FakeTimeProvider();
        var metrics = new ClientMetrics(time);
        Assert.Empty(RenderMetrics(metrics));
        var data = EncodeMetrics(
            Gauge("org.apache.kafka.A b\n", 1.5, ("1st", "\"\n"), ("client-id", "forged")),
            Gauge("long", 1, ("x", new('x', 1024))));
        Assert.True(metrics.TryReceive(Client("i"), Everything, data));
        Assert.Contains(
            """kafka_client_a_b_{client_id="c",client_instance_id="i",client_software_name="s",client_software_version="v",key_1st="\"\n"} 1.5""",
            RenderMetrics(metrics));
        Assert.Contains("\nmilena_client_metrics_dropped_total 1\n", RenderMetrics(metrics));
        time.Advance(TimeSpan.FromMinutes(3));
        Assert.Contains("kafka_client_a_b_", RenderMetrics(metrics));
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.DoesNotContain("kafka_client_", RenderMetrics(metrics));
    }

    [Fact]
    public void The_numbers_of_client_metric_names_and_series_are_limited()
    {
        var metrics = new ClientMetrics(new FakeTimeProvider());
        metrics.TryReceive(
            Client("names"),
            Everything,
            EncodeMetrics([.. Enumerable.Range(0, ClientMetrics.MaxNames + 1).Select(i => Gauge($"m{i}", 1))]));
        Assert.Equal(ClientMetrics.MaxNames, CountSeries());
        var many = EncodeMetrics(
            [.. Enumerable.Range(0, ClientMetrics.MaxSeriesOfClient + 1).Select(i => Gauge("m0", 1, ("n", $"{i}")))]);
        metrics.TryReceive(Client("0"), Everything, many);
        Assert.Equal(ClientMetrics.MaxNames + ClientMetrics.MaxSeriesOfClient, CountSeries());
        for (var i = 1; i < ClientMetrics.MaxSeries / ClientMetrics.MaxSeriesOfClient; i++)
        {
            metrics.TryReceive(Client($"{i}"), Everything, many);
        }

        Assert.Equal(ClientMetrics.MaxSeries, CountSeries());

        int CountSeries() =>
            RenderMetrics(metrics)
                .Split('\n')
                .Count(line => line.StartsWith("kafka_client_", StringComparison.Ordinal));
    }

    private static MetricsClient Client(string instanceId) => new(instanceId, "c", "s", "v", "127.0.0.1", null);

    private static string RenderMetrics(ClientMetrics metrics)
    {
        var text = new MetricsText();
        metrics.Write(text);
        return Encoding.UTF8.GetString(text.Written.Span);
    }

    /// <summary>Encodes an OTLP MetricsData message. The numbers here and below are Protobuf field numbers.</summary>
    private static byte[] EncodeMetrics(params byte[][] metrics) =>
        Field(1, Field(2, [.. metrics.SelectMany(metric => Field(2, metric))]));

    private static byte[] Gauge(string name, double value, params (string Name, string Value)[] attributes)
    {
        const byte AsDouble = (4 << 3) | 1;
        var pairs = attributes.SelectMany(
            attribute => Field(7, [.. Field(1, attribute.Name), .. Field(2, Field(1, attribute.Value))]));
        return [.. Field(1, name), .. Field(5, Field(1, [AsDouble, .. BitConverter.GetBytes(value), .. pairs]))];
    }

    private static byte[] Field(int number, string text) => Field(number, Encoding.UTF8.GetBytes(text));

    private static byte[] Field(int number, byte[] bytes)
    {
        var field = new byte[1 + CodedOutputStream.ComputeLengthSize(bytes.Length) + bytes.Length];
        using var output = new CodedOutputStream(field);
        output.WriteTag(number, WireFormat.WireType.LengthDelimited);
        output.WriteBytes(ByteString.CopyFrom(bytes));
        return field;
    }
}
