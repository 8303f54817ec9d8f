using System.Text;
using System.Text.RegularExpressions;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Tests a node's metrics for certificates and HTTP services.</summary>
[Trait("Set", "Full")]
public sealed class NodeMetricsTests
{
    [Fact]
    public async Task Certificates_schemas_and_HTTP_requests_are_measured()
    {
        using var certificates = new TestCertificates();
        var keys = certificates.IssueFile("node.pem", "CN=localhost", DateTimeOffset.UtcNow.AddDays(10).AddYears(-1));
        var plain = FreePorts.One();
        var tls = FreePorts.One();
        var metrics = FreePorts.One();
        var registry = FreePorts.One();
        using var node = new NodeProcess().Start(
            "--metrics-listen", $"127.0.0.1:{metrics}", "--registry-listen", $"127.0.0.1:{registry}",
            "--set", $"listeners=PLAINTEXT://127.0.0.1:{plain},SSL://127.0.0.1:{tls}", "--set",
            "ssl.keystore.type=PEM", "--set",
            $"ssl.keystore.location={keys}");
        using var http = new HttpClient();
        using var schema = new StringContent("""{"schema":"\"int\""}""", Encoding.UTF8, "application/json");
        using var registered =
            await http.PostAsync(new Uri($"http://127.0.0.1:{registry}/subjects/numbers/versions"), schema);
        Assert.True(registered.IsSuccessStatusCode);
        using var missing = await http.GetAsync(new Uri($"http://127.0.0.1:{registry}/subjects/letters/versions"));

        // Poll, because a request is counted only after its response has been sent.
        var page = "";
        Wait.Until(
            () =>
            {
                page = http.GetStringAsync(new Uri($"http://127.0.0.1:{metrics}/metrics")).GetAwaiter().GetResult();
                return Regex.Count(
                    page, "(?m)^http_server_request_duration_seconds_count.*api=\"schema registry\".* 1$")
                    == 2;
            },
            () => page);
        Assert.Matches(
            "(?m)^http_server_request_duration_seconds_count.*http_response_status_code=\"404\",http_route=\"/?subjects/[^\"]*/versions\".* 1$",
            page);
        Assert.Contains(
            "\nkafka_schema_registry_master_slave_role 1\nkafka_schema_registry_registered_count 1\nmilena_schema_registry_subjects 1\n",
            Regex.Replace(page, "(?m)^#.*\n", ""),
            StringComparison.Ordinal);
        // The certificate expires in 10 days, or one day earlier if that date is 29 February.
        Assert.Matches("(?m)^milena_certificate_days_left{listener=\"SSL\"} ([89](\\.\\d+)?|10)$", page);
    }
}
