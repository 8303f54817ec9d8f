using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Milena.Connect.Api;
using Milena.Connectors.Http;
using Milena.Connectors.Salesforce;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.Outages;

/// <summary>Outage tests for the sinks that run against mock servers.</summary>
[Trait("Set", "Full")]
public sealed class ServiceOutageTests
{
    public static IEnumerable<object[]> Cases =>
        OutageScenario.Cases.Select(test => new object[] { test.Outage, test.Seed });

    [Theory]
    [MemberData(nameof(Cases))]
    public Task The_HTTP_sink_neither_loses_nor_duplicates_valid_records(Outage outage, int seed) =>
        RunAsync(new Http(), outage, seed);

    [Theory]
    [MemberData(nameof(Cases))]
    public Task The_Salesforce_sink_neither_loses_nor_duplicates_valid_records(Outage outage, int seed) =>
        RunAsync(new Salesforce(), outage, seed);

    private static async Task RunAsync(Target target, Outage outage, int seed)
    {
        await using var service = await TestService.StartAsync(target.Respond);
        using var link = new FaultyLink(service.Address.Port);
        target.Link = link;
        await OutageScenario.RunAsync(target, outage, seed);
    }

    private abstract class Target : SinkTarget
    {
        public FaultyLink Link { get; set; } = null!;

        protected string Url => $"http://127.0.0.1:{Link.Port}";

        protected ConcurrentQueue<int> Ids { get; } = [];

        protected Outage? Current { get; private set; }

        protected abstract (string, string)[] ShortTimeouts { get; }

        public abstract TestResponse Respond(TestRequest request);

        public override Task<ActiveOutage> BeginAsync(Outage outage)
        {
            if (outage is Outage.Slow or Outage.Gone)
            {
                return Task.FromResult(Link.Begin(outage, outage == Outage.Slow ? ShortTimeouts : null));
            }

            Current = outage;
            return Task.FromResult(ActiveOutage.Until(() => Current = null));
        }

        public override Task<IEnumerable<int>> ReadIdsAsync(int last) => Task.FromResult<IEnumerable<int>>(Ids);
    }

    private sealed class Http : Target
    {
        public override SinkConnector Connector => new HttpSinkConnector();

        public override IEnumerable<(string Name, string Value)> Settings =>
            [("http.url", $"{Url}/${{topic}}"), ("batching.enabled", "true"), ("http.timeout", "600")];

        protected override (string, string)[] ShortTimeouts =>
            [("http.request.timeout.ms", "100"), ("http.connect.timeout.ms", "100")];

        public override TestResponse Respond(TestRequest request)
        {
            var status = Current switch
            {
                Outage.ReadOnly => 405,
                Outage.Full => 507,
                Outage.Unknown => 418,
                _ => request.Body.Contains("n/a", StringComparison.Ordinal) ? 422 : 200,
            };
            foreach (var line in status == 200 ? request.Body.Split('\n')[..^1] : [])
            {
                Ids.Enqueue((int)JsonNode.Parse(line)!["id"]!);
            }

            return new TestResponse("", status);
        }
    }

    private sealed class Salesforce : Target
    {
        private const string Lead = """
            {"name": "Lead", "fields": [
              {"name": "Code__c", "type": "int", "createable": true, "updateable": true},
              {"name": "Status", "type": "picklist", "createable": true, "updateable": true}]}
            """;

        public override SinkConnector Connector => new SalesforceSObjectSinkConnector();

        public override IEnumerable<(string Name, string Value)> Settings =>
        [
            ("salesforce.instance", Url),
            ("salesforce.object", "Lead"),
            ("salesforce.version", "65.0"),
            ("salesforce.consumer.key", "app"),
            ("salesforce.consumer.secret", "secret"),
            ("connection.timeout", "600000"),
        ];

        protected override (string, string)[] ShortTimeouts => [("connection.timeout", "100")];

        /// <remarks>Every other bad record fails the whole request.</remarks>
        public override SinkRecord Record(int id, bool isBad)
        {
            var badStatus = id % 2 == 0 ? "unknown" : "unreadable";
            return base.Record(id, isBad) with
            {
                Value = new Dictionary<object, object?>
                {
                    ["_EventType"] = "created",
                    ["Code__c"] = (long)id,
                    ["Status"] = isBad ? badStatus : "open",
                },
            };
        }

        public override TestResponse Respond(TestRequest request) => request.Path.Split('/')[^1] switch
        {
            "token" => new TestResponse($$"""{"access_token": "session", "instance_url": "{{Url}}"}"""),
            "describe" => new TestResponse(Lead),
            _ when request.Body.Contains("unreadable", StringComparison.Ordinal) =>
                new TestResponse(
                    """[{"errorCode": "JSON_PARSER_ERROR", "message": "A value has another type."}]""", 400),
            _ => new TestResponse(
                $"[{string.Join(',', JsonNode.Parse(request.Body)!["records"]!.AsArray().Select(Save))}]"),
        };

        private string Save(JsonNode? record)
        {
            var code = Current switch
            {
                Outage.ReadOnly => "INSUFFICIENT_ACCESS_OR_READONLY",
                Outage.Full => "STORAGE_LIMIT_EXCEEDED",
                Outage.Unknown => "UNKNOWN_EXCEPTION",
                _ => (string?)record!["Status"] == "open" ? null : "INVALID_OR_NULL_FOR_RESTRICTED_PICKLIST",
            };
            if (code is not null)
            {
                return $$"""{"success": false, "errors": [{"statusCode": "{{code}}", "message": "Not saved."}]}""";
            }

            Ids.Enqueue((int)record!["Code__c"]!);
            return """{"success": true}""";
        }
    }
}
