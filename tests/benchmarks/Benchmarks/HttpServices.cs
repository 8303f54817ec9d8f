using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Milena.Client;
using Milena.Support;

namespace Milena.Benchmarks;

/// <summary>
/// Loads a node's schema registry and REST proxy, and an endpoint of the same web server that does nothing.
/// </summary>
/// <remarks>
/// Each server has its own process. The rows take turns, so that a change in the machine's speed affects all of them.
/// </remarks>
internal static class HttpServices
{
    public const string Name = "http-services";

    public const string EmptyEndpoint = "empty-endpoint";

    private const string Json = "application/json";
    private const int Turns = 7;

    /// <param name="arguments">
    /// In order: the seconds to measure each row (the warm-up is equally long), the number of connections, and a
    /// substring that selects rows by name.
    /// </param>
    public static async Task RunAsync(string[] arguments)
    {
        var time = TimeSpan.FromSeconds(
            double.Parse(arguments.ElementAtOrDefault(0) ?? "4", CultureInfo.InvariantCulture));
        var connections = int.Parse(arguments.ElementAtOrDefault(1) ?? "32", CultureInfo.InvariantCulture);
        var emptyEndpointPort = FreePorts.One();
        var registry = FreePorts.One();
        var proxy = FreePorts.One();
        using var empty = new RunningProgram(
            new ProcessStartInfo(
                "dotnet", [typeof(HttpServices).Assembly.Location, EmptyEndpoint, $"{emptyEndpointPort}"])
            {
                // As in a node. Spinning threads would count as the endpoint's CPU time, and take a core from the load.
                Environment = { ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0", ["DOTNET_TieredPGO"] = "1" },
            });
        using var node = new NodeProcess();
        node.Start("--registry-listen", $"127.0.0.1:{registry}", "--rest-listen", $"127.0.0.1:{proxy}");
        empty.AwaitOutput(EmptyEndpoint);
        await using var client = MilenaClient.Connect(node.Address);
        await client.Admin.CreateTopicAsync("records", 1);
        var cluster = (await client.Admin.DescribeClusterAsync()).Id;
        var value = new string('x', 100);
        var schemas = 0;
        Row[] all =
        [
            new("registry: schema by id", registry, RepeatRequest("/schemas/ids/1?fetchMaxId=false&subject=s0")),
            new("registry: known schema", registry, RepeatRequest("/subjects/s0/versions", Schema(0))),
            new("registry: lookup", registry, RepeatRequest("/subjects/s0", Schema(0))),
            new("registry: latest version", registry, RepeatRequest("/subjects/s0/versions/latest")),
            new("proxy: one record, v2", proxy,
                RepeatRequest(
                    "/topics/records",
                    $$"""{"records":[{"value":"{{value}}"}]}""",
                    "application/vnd.kafka.json.v2+json")),
            new("proxy: one record, v3", proxy,
                RepeatRequest(
                    $"/v3/clusters/{cluster}/topics/records/records",
                    $$$"""{"value":{"type":"JSON","data":"{{{value}}}"}}""")),
            new("registry: new schema", registry, () => Registration(++schemas)),
        ];
        using var first = new HttpLoad(registry, connections: 1, () => Registration(0));
        first.Run(TimeSpan.Zero);
        var baseline = new Row("empty endpoint", emptyEndpointPort, RepeatRequest("/"));
        List<Row> rows = [baseline, .. all.Where(row => row.Name.Contains(arguments.ElementAtOrDefault(2) ?? ""))];
        // The empty endpoint needs an extra warm-up: only one row exercises it, while all others exercise the node.
        baseline.Measure(empty.Id, connections, time);
        for (var turn = 0; turn < 2 * Turns; turn++)
        {
            rows.ForEach(row => row.Measure(row == baseline ? empty.Id : node.ProcessId, connections, time / Turns));
        }

        Console.WriteLine($"{"",-26}{"requests/s",12}{"of empty",10}{"server's CPU µs",17}");
        foreach (var row in rows)
        {
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{row.Name,-26}{row.Rate,12:N0}{row.Rate / baseline.Rate,10:F2}{row.CpuMicroseconds,17:F1}"));
        }
    }

    public static async Task ServeEmptyAsync(string port)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore()
            .ConfigureKestrel(
                options => options.Listen(IPAddress.Loopback, int.Parse(port, CultureInfo.InvariantCulture)));
        await using var empty = builder.Build();
        empty.Run(context =>
        {
            context.Response.ContentLength = 2;
            return context.Response.WriteAsync("{}");
        });
        await empty.StartAsync();
        Console.WriteLine(EmptyEndpoint);
        await empty.WaitForShutdownAsync();
    }

    private static Func<byte[]> RepeatRequest(string path, string? body = null, string type = Json)
    {
        var request = EncodeRequest(path, body, type);
        return () => request;
    }

    private static byte[] Registration(int number) =>
        EncodeRequest($"/subjects/s{number}/versions", Schema(number), Json);

    private static string Schema(int number)
    {
        var schema = $$"""{"type":"record","name":"R{{number}}","fields":[{"name":"id","type":"long"},{"name":"name","type":"string"}]}""";
        return $$"""{"schema":"{{JsonEncodedText.Encode(schema)}}"}""";
    }

    private static byte[] EncodeRequest(string path, string? body, string type)
    {
        var method = body is null ? "GET" : "POST";
        var head = $"{method} {path} HTTP/1.1\r\nHost: localhost\r\nAccept: {Json}\r\n";
        var content = body is null ? "\r\n" : $"Content-Type: {type}\r\nContent-Length: {body.Length}\r\n\r\n{body}";
        return Encoding.ASCII.GetBytes(head + content);
    }

    /// <summary>A kind of request, with the medians of its last turns.</summary>
    private sealed class Row(string name, int port, Func<byte[]> request)
    {
        private readonly List<double> _rates = [];
        private readonly List<double> _cpuMicroseconds = [];

        public string Name => name;

        public double Rate => Median(_rates);

        public double CpuMicroseconds => Median(_cpuMicroseconds);

        public void Measure(int processId, int connections, TimeSpan time)
        {
            using var server = Process.GetProcessById(processId);
            using var load = new HttpLoad(port, connections, request);
            var cpu = server.TotalProcessorTime;
            var began = Stopwatch.GetTimestamp();
            var count = load.Run(time);
            _rates.Add(count / Stopwatch.GetElapsedTime(began).TotalSeconds);
            server.Refresh();
            _cpuMicroseconds.Add((server.TotalProcessorTime - cpu).TotalMicroseconds / count);
        }

        private static double Median(List<double> turns) => turns.TakeLast(Turns).Order().ElementAt(Turns / 2);
    }
}
