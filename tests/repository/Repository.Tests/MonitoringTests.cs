using System.Diagnostics;
using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// The alerts and the dashboard in <c>deploy/monitoring</c>, with a real Prometheus that collects the metrics of a real
/// node.
/// </summary>
[Trait("Set", "Full")]
public sealed partial class MonitoringTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-monitoring-");
    private readonly HttpClient _http = new();
    private Process? _prometheus;

    [SkippableFact]
    public async Task Every_alert_and_dashboard_expression_is_valid_and_uses_existing_metrics()
    {
        Clients.Require("prometheus", "apt-get install --no-install-recommends prometheus");
        using var node = new NodeProcess();
        var metrics = FreePorts.One();
        node.Start(["--metrics-listen", $"127.0.0.1:{metrics}", .. NodeProcess.SmallCoordinators]);
        Clients.Kcat("a\nb\nc\n"u8.ToArray(), "-b", node.Address, "-t", "orders", "-P");
        Clients.Kcat(
            null, "-b", node.Address, "-G", "billing", "-q", "-c", "2", "-X", "auto.offset.reset=earliest", "orders");

        string[] reported =
        [
            "kafka_server_brokertopicmetrics_messagesin_total{topic=\"orders\"} 3\n",
            "kafka_consumergroup_lag{consumergroup=\"billing\",topic=\"orders\",partition=\"0\"} 1\n"
        ];
        var page = "";
        await Wait.UntilAsync(
            async () =>
            {
                page = await _http.GetStringAsync(new Uri($"http://127.0.0.1:{metrics}/metrics"));
                return reported.All(line => page.Contains(line, StringComparison.Ordinal));
            },
            () => page);
        var names = Begun().Matches(page).Select(match => match.Groups["name"].Value).ToList();
        Assert.Equal(names.Distinct(), names);

        var port = await StartPrometheusAsync(metrics);
        foreach (var expression in ReadExpressions())
        {
            // The pattern skips "up" and dashboard variables, which do not come from the node.
            Assert.All(Name().Matches(expression).Select(match => match.Value), name => Assert.Contains(name, names));
            var response =
                await RequestAsync(port, expression.Replace("$__rate_interval", "1m", StringComparison.Ordinal));
            Assert.True(response.GetProperty("status").GetString() == "success", $"{expression}: {response}");
        }

        // Verify that Prometheus actually scrapes the metrics.
        Wait.Until(
            () => RequestAsync(port, "kafka_topic_partition_current_offset{topic=\"orders\"}")
                .GetAwaiter()
                .GetResult()
                .GetProperty("data")
                .GetProperty("result").GetArrayLength() == 1,
            () => "the metrics are collected");
    }

    public void Dispose()
    {
        if (_prometheus is not null)
        {
            _prometheus.Kill();
            _prometheus.WaitForExit();
            _prometheus.Dispose();
        }

        _http.Dispose();
        _folder.Delete(recursive: true);
    }

    private static IEnumerable<string> ReadExpressions()
    {
        var folder = Path.Combine(AppContext.BaseDirectory, "deploy", "monitoring");
        foreach (Match rule in Rule().Matches(File.ReadAllText(Path.Combine(folder, "alerts.yml"))))
        {
            yield return rule.Groups["expression"].Value;
        }

        using var dashboard = JsonDocument.Parse(File.ReadAllText(Path.Combine(folder, "dashboard.json")));
        foreach (var panel in dashboard.RootElement.GetProperty("panels").EnumerateArray())
        {
            foreach (var target in panel.GetProperty("targets").EnumerateArray())
            {
                yield return target.GetProperty("expr").GetString()!;
            }
        }
    }

    /// <summary>
    /// Starts Prometheus with the repository's configuration, changed to scrape one node every second. Returns its
    /// port.
    /// </summary>
    private async Task<int> StartPrometheusAsync(int metrics)
    {
        var source = Path.Combine(AppContext.BaseDirectory, "deploy", "monitoring");
        var configuration = (await File.ReadAllTextAsync(Path.Combine(source, "prometheus.yml")))
            .Replace("scrape_interval: 15s", "scrape_interval: 1s", StringComparison.Ordinal)
            .Replace(
                "[\"127.0.0.1:9404\", \"127.0.0.1:9405\", \"127.0.0.1:9406\"]",
                $"[\"127.0.0.1:{metrics}\"]",
                StringComparison.Ordinal);
        Assert.Contains($"{metrics}", configuration, StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "prometheus.yml"), configuration);
        File.Copy(Path.Combine(source, "alerts.yml"), Path.Combine(_folder.FullName, "alerts.yml"));
        var port = FreePorts.One();
        _prometheus = Process.Start(new ProcessStartInfo(
            "prometheus",
            [
                $"--config.file={Path.Combine(_folder.FullName, "prometheus.yml")}",
                $"--storage.tsdb.path={Path.Combine(_folder.FullName, "data")}",
                $"--web.listen-address=127.0.0.1:{port}",
                "--log.level=error",
            ]));
        Wait.Until(() => IsReady(port), () => "Prometheus runs");
        return port;
    }

    private bool IsReady(int port)
    {
        Assert.False(_prometheus!.HasExited, "Prometheus refuses the configuration.");
        try
        {
            using var ready = _http.GetAsync(new Uri($"http://127.0.0.1:{port}/-/ready")).GetAwaiter().GetResult();
            return ready.StatusCode == HttpStatusCode.OK;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private async Task<JsonElement> RequestAsync(int port, string expression)
    {
        using var response = await _http.GetAsync(
            new Uri($"http://127.0.0.1:{port}/api/v1/query?query={Uri.EscapeDataString(expression)}"));
        return JsonDocument.Parse(await response.Content.ReadAsStringAsync()).RootElement;
    }

    [GeneratedRegex("^# TYPE (?<name>[a-z_0-9]+) ", RegexOptions.Multiline)]
    private static partial Regex Begun();

    [GeneratedRegex("^ +expr: (?<expression>.+)$", RegexOptions.Multiline)]
    private static partial Regex Rule();

    [GeneratedRegex("\\b(kafka|milena|process|dotnet)_[a-z_0-9]+")]
    private static partial Regex Name();
}
